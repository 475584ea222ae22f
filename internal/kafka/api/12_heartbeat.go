package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/coordinator/group"
	"github.com/korvet-io/korvet/internal/util/pointer"
)

// Heartbeat (key 12), versions 0 to 4. v3 adds static members (KIP-345).

func (h *groupHandler) heartbeat(c *call, req *kmsg.HeartbeatRequest, respond func(kmsg.Response)) {
	done := func(err error) {
		resp := kmsg.NewPtrHeartbeatResponse()
		if err != nil {
			h.failures.groupFailed(c, "heartbeat", err)
			resp.ErrorCode = groupErrorCode(err)
		}
		respond(resp)
	}
	if err := c.authorizeMember(req.Group); err != nil {
		done(err)
		return
	}
	h.groups.Heartbeat(req.Group,
		group.MemberRef{MemberID: req.MemberID, InstanceID: pointer.OrZero(req.InstanceID), Generation: req.Generation}, done)
}
