package api

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/security/acl"
)

// DeleteAcls (key 31), versions 1 to 3. An ACL that several filters match is reported for each, as in Kafka.

func (h *securityHandler) deleteACLs(c *call, req *kmsg.DeleteACLsRequest) kmsg.Response {
	if h.acls == nil {
		return failedEntries(req, errorCode(errNoAuthorizer), errorMessage(errNoAuthorizer))
	}
	filters := make([]acl.Filter, len(req.Filters))
	for i, f := range req.Filters {
		filters[i] = acl.Filter(f)
	}
	deleted, err := h.acls.Delete(c.ctx, filters)
	if err != nil {
		return failedEntries(req, errorCode(err), errorMessage(err))
	}
	h.aclsChanged(c, "deleted ACLs", slices.Concat(deleted...))
	resp := kmsg.NewPtrDeleteACLsResponse()
	for i := range filters {
		err := filters[i].Validate()
		result := kmsg.DeleteACLsResponseResult{ErrorCode: errorCode(err), ErrorMessage: errorMessage(err)}
		for _, b := range deleted[i] {
			result.MatchingACLs = append(result.MatchingACLs, kmsg.DeleteACLsResponseResultMatchingACL{
				ResourceType: b.Resource, ResourceName: b.Name, ResourcePatternType: b.Type,
				Principal: b.Principal, Host: b.Host, Operation: b.Operation, PermissionType: b.Permission,
			})
		}
		resp.Results = append(resp.Results, result)
	}
	return resp
}
