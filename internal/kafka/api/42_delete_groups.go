package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/security/acl"
)

// DeleteGroups (key 42), versions 0 to 3 (KIP-229), deletes empty groups and their offsets. v3 adds error messages
// (KIP-1043).

func (h *groupHandler) deleteGroups(c *call, req *kmsg.DeleteGroupsRequest) kmsg.Response {
	resp := kmsg.NewPtrDeleteGroupsResponse()
	names := distinct(req.Groups)
	resp.Groups = make([]kmsg.DeleteGroupsResponseGroup, len(names))
	eachInParallel(names, func(i int, name string) {
		r := kmsg.NewDeleteGroupsResponseGroup()
		r.Group = name
		err := c.authorize(acl.Group, name)
		if err == nil {
			err = h.groupAdmin.Delete(c.ctx, name)
		}
		if err != nil {
			h.failures.groupFailed(c, "delete_groups", err)
			r.ErrorCode, r.ErrorMessage = groupErrorCode(err), errorMessage(err)
		} else {
			c.log().Info("deleted a group", "group", name)
		}
		resp.Groups[i] = r
	})
	return resp
}
