package api

import (
	"bytes"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/coordinator/group"
	"github.com/korvet-io/korvet/internal/util/pointer"
)

// SyncGroup (key 14), versions 0 to 5. v3 adds static members (KIP-345). v5 requires the protocol type and name
// (KIP-559).

func (h *groupHandler) syncGroup(c *call, req *kmsg.SyncGroupRequest, respond func(kmsg.Response)) {
	done := orDraining(c, group.SyncResponse{Err: group.ErrCoordinatorUnavailable},
		func(r group.SyncResponse) { respond(h.syncResponse(c, r)) })
	err := c.authorizeMember(req.Group)
	if err == nil && c.version() >= 5 && (req.ProtocolType == nil || req.Protocol == nil) {
		err = fmt.Errorf("protocol type or name is null: %w", group.ErrInconsistentProtocol)
	}
	if err != nil {
		done(group.SyncResponse{Err: err})
		return
	}
	sync := group.SyncRequest{
		MemberRef: group.MemberRef{
			MemberID: req.MemberID, InstanceID: pointer.OrZero(req.InstanceID), Generation: req.Generation,
		},
		Type:        pointer.OrZero(req.ProtocolType),
		Protocol:    pointer.OrZero(req.Protocol),
		HasProtocol: c.version() >= 5,
		Assignments: make(map[string][]byte, len(req.GroupAssignment)),
	}
	for i := range req.GroupAssignment {
		sync.Assignments[req.GroupAssignment[i].MemberID] = bytes.Clone(req.GroupAssignment[i].MemberAssignment)
	}
	h.groups.Sync(req.Group, sync, done)
}

func (h *groupHandler) syncResponse(c *call, r group.SyncResponse) kmsg.Response {
	resp := kmsg.NewPtrSyncGroupResponse()
	if r.Err != nil {
		h.failures.groupFailed(c, "sync_group", r.Err)
		resp.ErrorCode = groupErrorCode(r.Err)
		return resp
	}
	resp.ProtocolType, resp.Protocol = nullIfEmpty(r.Type), nullIfEmpty(r.Protocol)
	resp.MemberAssignment = r.Assignment
	return resp
}
