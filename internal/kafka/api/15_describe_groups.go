package api

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/coordinator/group"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// DescribeGroups (key 15), versions 0 to 6, for groups of the classic protocol.
//
// v3 adds authorized operations (KIP-430) and v4 static members (KIP-345). An unknown group is reported with the state
// Dead, and from v6 on also with an error (KIP-1043). Duplicate names get one entry.

func (h *groupHandler) describeGroups(c *call, req *kmsg.DescribeGroupsRequest) kmsg.Response {
	resp := kmsg.NewPtrDescribeGroupsResponse()
	names := distinct(req.Groups)
	resp.Groups = make([]kmsg.DescribeGroupsResponseGroup, len(names))
	eachInParallel(names, func(i int, name string) {
		resp.Groups[i] = h.describeGroup(c, name)
		if req.IncludeAuthorizedOperations && resp.Groups[i].ErrorCode == 0 {
			resp.Groups[i].AuthorizedOperations = c.access.Operations(acl.Group, name)
		}
	})
	return resp
}

func (h *groupHandler) describeGroup(c *call, name string) kmsg.DescribeGroupsResponseGroup {
	r := kmsg.NewDescribeGroupsResponseGroup()
	r.Group = name
	d, err := authorizedGroup(c, h.groupAdmin, name)
	if err == nil && d.Type != group.Classic {
		err = fmt.Errorf("group %q is not a classic group: %w", name, group.ErrNotFound)
	}
	switch {
	case errors.Is(err, group.ErrNotFound):
		r.State = string(group.Dead)
		if c.version() >= 6 {
			r.ErrorCode, r.ErrorMessage = groupErrorCode(err), errorMessage(err)
		}
		return r
	case err != nil:
		h.failures.groupFailed(c, "describe_groups", err)
		r.ErrorCode, r.ErrorMessage = groupErrorCode(err), errorMessage(err)
		return r
	}
	r.State = string(d.State)
	r.ProtocolType, r.Protocol = d.ProtocolType, d.Protocol
	r.Members = make([]kmsg.DescribeGroupsResponseGroupMember, len(d.Members))
	for i := range d.Members {
		m := &d.Members[i]
		r.Members[i] = kmsg.DescribeGroupsResponseGroupMember{
			MemberID: m.MemberID, InstanceID: nullIfEmpty(m.InstanceID),
			ClientID: m.Client.ID, ClientHost: m.Client.Host,
			ProtocolMetadata: m.Metadata, MemberAssignment: m.Assignment,
		}
	}
	return r
}
