package api

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/security/acl"
)

// ListGroups (key 16), versions 0 to 5, lists the groups that this broker coordinates. v4 filters by state (KIP-518)
// and v5 by type (KIP-848). Filters ignore case, and an unknown value matches no group.

func (h *groupHandler) listGroups(c *call, req *kmsg.ListGroupsRequest) kmsg.Response {
	resp := kmsg.NewPtrListGroupsResponse()
	all, err := h.groupAdmin.List(c.ctx)
	if err != nil {
		h.failures.groupFailed(c, "list_groups", err)
		resp.ErrorCode = groupErrorCode(err)
		return resp
	}
	seesAll := c.allowed(acl.Cluster, acl.ClusterName)
	for i := range all {
		d := &all[i]
		if !seesAll && !c.allowed(acl.Group, d.ID) {
			continue
		}
		if !matchesFilter(req.StatesFilter, string(d.State)) || !matchesFilter(req.TypesFilter, string(d.Type)) {
			continue
		}
		resp.Groups = append(resp.Groups, kmsg.ListGroupsResponseGroup{
			Group: d.ID, ProtocolType: d.ProtocolType, GroupState: string(d.State), GroupType: string(d.Type),
		})
	}
	return resp
}

// matchesFilter reports whether value is in filter, ignoring case. An empty filter matches everything.
func matchesFilter(filter []string, value string) bool {
	return len(filter) == 0 || slices.ContainsFunc(filter, func(f string) bool { return strings.EqualFold(f, value) })
}
