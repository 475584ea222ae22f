package api

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/security/acl"
)

// DescribeAcls (key 29), versions 1 to 3 (KIP-140, KIP-290).

// errNoAuthorizer is Kafka's error while ACLs are off.
var errNoAuthorizer = refuse(kerr.SecurityDisabled, "No Authorizer is configured on the broker")

func (h *securityHandler) describeACLs(c *call, req *kmsg.DescribeACLsRequest) kmsg.Response {
	if h.acls == nil {
		return failedWhole(req, errorCode(errNoAuthorizer), errorMessage(errNoAuthorizer))
	}
	found, err := h.acls.List(c.ctx, acl.Filter{
		ResourceType: req.ResourceType, ResourceName: req.ResourceName, ResourcePatternType: req.ResourcePatternType,
		Principal: req.Principal, Host: req.Host, Operation: req.Operation, PermissionType: req.PermissionType,
	})
	resp := &kmsg.DescribeACLsResponse{ErrorCode: errorCode(err), ErrorMessage: errorMessage(err)}
	for i, b := range found {
		if i == 0 || found[i-1].Pattern != b.Pattern {
			resp.Resources = append(resp.Resources, kmsg.DescribeACLsResponseResource{
				ResourceType: b.Resource, ResourceName: b.Name, ResourcePatternType: b.Type,
			})
		}
		r := &resp.Resources[len(resp.Resources)-1]
		r.ACLs = append(r.ACLs, kmsg.DescribeACLsResponseResourceACL{
			Principal: b.Principal, Host: b.Host, Operation: b.Operation, PermissionType: b.Permission,
		})
	}
	return resp
}
