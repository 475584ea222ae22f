package api

import (
	"cmp"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/coordinator/group"
	"github.com/korvet-io/korvet/internal/util/pointer"
)

// ShareGroupHeartbeat (key 76), version 1 (KIP-932). A null field means unchanged. A joining member gets its assignment
// at once, where Kafka first has to initialize the partitions.

func (h *shareGroupHandler) shareGroupHeartbeat(
	c *call, req *kmsg.ShareGroupHeartbeatRequest, respond func(kmsg.Response),
) {
	done := func(r group.HeartbeatResponse) { respond(h.shareHeartbeatResponse(c, r)) }
	size := len(pointer.OrZero(req.RackID))
	for _, name := range req.SubscribedTopicNames {
		size += topicCost + len(name)
	}
	err := checkShareMember(c, &req.GroupID, &req.MemberID)
	if err == nil {
		err = cmp.Or(c.authorizeTopics(req.SubscribedTopicNames), checkShareHeartbeat(req),
			checkMemberSize(size, h.maxMemberMetadataBytes))
	}
	if err != nil {
		done(group.HeartbeatResponse{Err: err})
		return
	}
	heartbeat := group.HeartbeatRequest{
		MemberID: req.MemberID, Epoch: req.MemberEpoch, Rack: req.RackID, Client: clientOf(c),
	}
	if req.SubscribedTopicNames != nil {
		heartbeat.Topics = &req.SubscribedTopicNames
	}
	h.shares.Heartbeat(req.GroupID, heartbeat, done)
}

func checkShareHeartbeat(req *kmsg.ShareGroupHeartbeatRequest) error {
	switch {
	case isEmpty(req.RackID):
		return refuse(kerr.InvalidRequest, "RackId can't be empty.")
	case req.MemberEpoch == joiningEpoch && len(req.SubscribedTopicNames) == 0:
		return refuse(kerr.InvalidRequest, "SubscribedTopicNames must be set in first request.")
	case req.MemberEpoch < leavingEpoch:
		return refuse(kerr.InvalidRequest, "MemberEpoch is invalid.")
	}
	return nil
}

func (h *shareGroupHandler) shareHeartbeatResponse(c *call, r group.HeartbeatResponse) kmsg.Response {
	resp := kmsg.NewPtrShareGroupHeartbeatResponse()
	if r.Err != nil {
		h.failures.groupFailed(c, "share_group_heartbeat", r.Err)
		resp.ErrorCode, resp.ErrorMessage = groupErrorCode(r.Err), errorMessage(r.Err)
		return resp
	}
	resp.MemberID, resp.MemberEpoch = &r.MemberID, r.Epoch
	resp.HeartbeatIntervalMillis = int32(r.Interval.Milliseconds())
	if r.Assignment != nil {
		resp.Assignment = &kmsg.ShareGroupHeartbeatResponseAssignment{}
		for _, t := range *r.Assignment {
			resp.Assignment.TopicPartitions = append(resp.Assignment.TopicPartitions,
				kmsg.ShareGroupHeartbeatResponseAssignmentTopicPartition{TopicID: t.Topic, Partitions: t.Partitions})
		}
	}
	return resp
}
