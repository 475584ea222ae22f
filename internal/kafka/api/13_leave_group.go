package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/coordinator/group"
	"github.com/korvet-io/korvet/internal/util/pointer"
)

// LeaveGroup (key 13), versions 0 to 5. v3 adds static members and several members per request, each with its own error
// (KIP-345); before v3 the member's error is the top-level error. v5 adds the reason (KIP-800).

func (h *groupHandler) leaveGroup(c *call, req *kmsg.LeaveGroupRequest, respond func(kmsg.Response)) {
	done := func(left []group.LeftMember, err error) { respond(h.leaveResponse(c, req, left, err)) }
	if err := c.authorizeMember(req.Group); err != nil {
		done(nil, err)
		return
	}
	if c.version() < 3 {
		h.groups.Leave(req.Group, []group.LeavingMember{{MemberID: req.MemberID}}, done)
		return
	}
	members := make([]group.LeavingMember, len(req.Members))
	for i := range req.Members {
		m := &req.Members[i]
		members[i] = group.LeavingMember{
			MemberID: m.MemberID, InstanceID: pointer.OrZero(m.InstanceID), Reason: pointer.OrZero(m.Reason),
		}
	}
	h.groups.Leave(req.Group, members, done)
}

func (h *groupHandler) leaveResponse(
	c *call, req *kmsg.LeaveGroupRequest, left []group.LeftMember, err error,
) kmsg.Response {
	resp := kmsg.NewPtrLeaveGroupResponse()
	if err == nil && c.version() < 3 && len(left) > 0 {
		err = left[0].Err
	}
	if err != nil {
		h.failures.groupFailed(c, "leave_group", err)
		resp.ErrorCode = groupErrorCode(err)
		return resp
	}
	if c.version() < 3 {
		return resp
	}
	for i := range left {
		m := kmsg.NewLeaveGroupResponseMember()
		m.MemberID, m.InstanceID = left[i].MemberID, nullIfEmpty(left[i].InstanceID)
		m.ErrorCode = groupErrorCode(left[i].Err)
		if i < len(req.Members) { // the outcomes are in the request's order
			m.MemberID, m.InstanceID = req.Members[i].MemberID, req.Members[i].InstanceID
		}
		if left[i].Err != nil {
			h.failures.groupFailed(c, "leave_group", left[i].Err)
		}
		resp.Members = append(resp.Members, m)
	}
	return resp
}
