package api

import (
	"cmp"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/security/acl"
)

// CreateAcls (key 30), versions 1 to 3. The valid ACLs of a request are stored together, and all brokers apply them
// before the response.

func (h *securityHandler) createACLs(c *call, req *kmsg.CreateACLsRequest) kmsg.Response {
	if h.acls == nil {
		return failedEntries(req, errorCode(errNoAuthorizer), errorMessage(errNoAuthorizer))
	}
	var valid []acl.Binding
	invalid := make([]error, len(req.Creations))
	for i, in := range req.Creations {
		b := acl.Binding{
			Pattern:   acl.Pattern{Resource: in.ResourceType, Type: in.ResourcePatternType, Name: in.ResourceName},
			Principal: in.Principal, Host: in.Host, Operation: in.Operation, Permission: in.PermissionType,
		}
		invalid[i] = b.Validate()
		if invalid[i] == nil {
			valid = append(valid, b)
		}
	}
	storeErr := h.acls.Create(c.ctx, valid)
	if storeErr == nil {
		h.aclsChanged(c, "created ACLs", valid)
	}
	resp := kmsg.NewPtrCreateACLsResponse()
	for _, err := range invalid {
		err = cmp.Or(err, storeErr)
		resp.Results = append(resp.Results, kmsg.CreateACLsResponseResult{
			ErrorCode: errorCode(err), ErrorMessage: errorMessage(err),
		})
	}
	return resp
}

// aclsChanged logs a change with its first ACLs and waits for the other brokers.
func (h *securityHandler) aclsChanged(c *call, message string, changed []acl.Binding) {
	const logged = 10
	if n := len(changed); n > 0 {
		c.log().Info(message, "principal", c.req.Conn.Caller.Principal.String(), "count", n,
			"acls", fmt.Sprint(changed[:min(n, logged)]))
		h.cluster.AwaitPropagation(c.ctx)
	}
}
