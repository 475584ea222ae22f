package api

import (
	"bytes"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/coordinator/group"
	"github.com/korvet-io/korvet/internal/util/pointer"
)

// JoinGroup (key 11), versions 0 to 9.
//
// v1 adds a separate rebalance timeout (KIP-62). From v4 on, a new member gets an id and must rejoin with it (KIP-394).
// v5 adds static members (KIP-345), v7 the protocol type in the response (KIP-559), v8 the reason (KIP-800) and v9
// skip_assignment for the leader (KIP-814).

func (h *groupHandler) joinGroup(c *call, req *kmsg.JoinGroupRequest, respond func(kmsg.Response)) {
	done := orDraining(c, group.JoinResponse{Err: group.ErrCoordinatorUnavailable, MemberID: req.MemberID},
		func(r group.JoinResponse) { respond(h.joinResponse(c, r)) })
	err := c.authorizeMember(req.Group)
	if err == nil {
		err = h.checkMemberMetadata(req)
	}
	if err != nil {
		done(group.JoinResponse{Err: err, MemberID: req.MemberID})
		return
	}
	h.groups.Join(req.Group, joinRequest(c, req), done)
}

// protocolCost is the overhead in bytes of storing one of a member's protocols, excluding its name and metadata.
const protocolCost = 64

// checkMemberMetadata enforces MaxMemberMetadataBytes on the protocols of a JoinGroup request.
func (h *groupHandler) checkMemberMetadata(req *kmsg.JoinGroupRequest) error {
	size := 0
	for i := range req.Protocols {
		size += protocolCost + len(req.Protocols[i].Name) + len(req.Protocols[i].Metadata)
	}
	return checkMemberSize(size, h.maxMemberMetadataBytes)
}

// joinRequest converts the request, copying the bytes that the group retains.
func joinRequest(c *call, req *kmsg.JoinGroupRequest) group.JoinRequest {
	join := group.JoinRequest{
		MemberID:        req.MemberID,
		InstanceID:      pointer.OrZero(req.InstanceID),
		Client:          clientOf(c),
		Session:         time.Duration(req.SessionTimeoutMillis) * time.Millisecond,
		Rebalance:       time.Duration(req.RebalanceTimeoutMillis) * time.Millisecond,
		Type:            req.ProtocolType,
		Protocols:       make([]group.Protocol, len(req.Protocols)),
		Reason:          pointer.OrZero(req.Reason),
		RequireMemberID: c.version() >= 4 && req.InstanceID == nil,
		SkipAssignment:  c.version() >= 9,
	}
	if c.version() == 0 {
		join.Rebalance = join.Session
	}
	for i := range req.Protocols {
		join.Protocols[i] = group.Protocol{
			Name: req.Protocols[i].Name, Metadata: bytes.Clone(req.Protocols[i].Metadata),
		}
	}
	return join
}

func (h *groupHandler) joinResponse(c *call, r group.JoinResponse) kmsg.Response {
	resp := kmsg.NewPtrJoinGroupResponse()
	resp.MemberID = r.MemberID
	if r.Err != nil {
		h.failures.groupFailed(c, "join_group", r.Err)
		resp.ErrorCode = groupErrorCode(r.Err)
		resp.Generation = -1
		return resp
	}
	resp.Generation = r.Generation
	resp.LeaderID = r.Leader
	resp.SkipAssignment = r.SkipAssignment
	resp.ProtocolType, resp.Protocol = nullIfEmpty(r.ProtocolType), nullIfEmpty(r.Protocol)
	resp.Members = make([]kmsg.JoinGroupResponseMember, len(r.Members))
	for i := range r.Members {
		m := &r.Members[i]
		resp.Members[i] = kmsg.JoinGroupResponseMember{
			MemberID: m.MemberID, InstanceID: nullIfEmpty(m.InstanceID), ProtocolMetadata: m.Metadata,
		}
	}
	return resp
}
