package api

import (
	"cmp"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/coordinator/group"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/util/pointer"
)

// ConsumerGroupHeartbeat (key 68), versions 0 and 1 (KIP-848). In v0 the broker may generate the member id. In v1 the
// client generates it (KIP-1082), and may subscribe with a regular expression. A null or -1 field means unchanged.

// Special member epochs.
const (
	joiningEpoch       = 0
	leavingEpoch       = -1
	leavingStaticEpoch = -2
)

func (h *groupHandler) consumerGroupHeartbeat(
	c *call, req *kmsg.ConsumerGroupHeartbeatRequest, respond func(kmsg.Response),
) {
	done := func(r group.HeartbeatResponse) { respond(h.consumerHeartbeatResponse(c, r)) }
	err := c.authorize(acl.Group, req.Group)
	if err == nil {
		err = cmp.Or(c.authorizeTopics(req.SubscribedTopicNames), checkConsumerHeartbeat(c.version(), req),
			checkMemberSize(subscriptionSize(req), h.maxMemberMetadataBytes))
	}
	if err != nil {
		done(group.HeartbeatResponse{Err: err})
		return
	}
	h.groups.ConsumerHeartbeat(req.Group, consumerHeartbeatRequest(c, req), done)
}

// checkConsumerHeartbeat performs the checks that do not depend on the group's state.
func checkConsumerHeartbeat(version int16, req *kmsg.ConsumerGroupHeartbeatRequest) error {
	epoch := req.MemberEpoch
	if req.MemberID == "" && (version >= 1 || epoch > 0 || epoch == leavingEpoch) {
		return refuse(kerr.InvalidRequest, "MemberId can't be empty.")
	}
	if err := checkHeartbeatIDs(req.Group, req.InstanceID, req.RackID, epoch); err != nil || epoch != joiningEpoch {
		return err
	}
	return checkConsumerJoin(req)
}

// checkHeartbeatIDs validates the fields that the heartbeats of consumer groups and of streams groups share.
func checkHeartbeatIDs(name string, instance, rack *string, epoch int32) error {
	switch {
	case name == "":
		return refuse(kerr.InvalidRequest, "GroupId can't be empty.")
	case isEmpty(instance):
		return refuse(kerr.InvalidRequest, "InstanceId can't be empty.")
	case isEmpty(rack):
		return refuse(kerr.InvalidRequest, "RackId can't be empty.")
	case epoch < leavingStaticEpoch:
		return refuse(kerr.InvalidRequest, "MemberEpoch %d is invalid.", epoch)
	case epoch == leavingStaticEpoch && instance == nil:
		return refuse(kerr.InvalidRequest, "InstanceId can't be null.")
	}
	return nil
}

func checkConsumerJoin(req *kmsg.ConsumerGroupHeartbeatRequest) error {
	switch {
	case req.RebalanceTimeoutMillis == -1:
		return refuse(kerr.InvalidRequest, "RebalanceTimeoutMs must be provided in first request.")
	case req.Topics == nil || len(req.Topics) > 0:
		return refuse(kerr.InvalidRequest, "TopicPartitions must be empty when (re-)joining.")
	case req.SubscribedTopicNames == nil && req.SubscribedTopicRegex == nil:
		return refuse(kerr.InvalidRequest,
			"Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.")
	}
	return nil
}

func isEmpty(s *string) bool { return s != nil && *s == "" }

// topicCost is the overhead in bytes of storing one topic name of a subscription.
const topicCost = 16

// subscriptionSize estimates the bytes needed to store a member's subscription.
func subscriptionSize(req *kmsg.ConsumerGroupHeartbeatRequest) int {
	size := len(pointer.OrZero(req.SubscribedTopicRegex))
	for _, name := range req.SubscribedTopicNames {
		size += topicCost + len(name)
	}
	return size
}

func consumerHeartbeatRequest(c *call, req *kmsg.ConsumerGroupHeartbeatRequest) group.HeartbeatRequest {
	heartbeat := group.HeartbeatRequest{
		MemberID:     req.MemberID,
		Epoch:        req.MemberEpoch,
		InstanceID:   pointer.OrZero(req.InstanceID),
		Rack:         req.RackID,
		Rebalance:    time.Duration(req.RebalanceTimeoutMillis) * time.Millisecond,
		Regexp:       req.SubscribedTopicRegex,
		Assignor:     req.ServerAssignor,
		Client:       clientOf(c),
		MintMemberID: c.version() == 0,
	}
	if !c.access.Unrestricted() {
		heartbeat.Filter = c.access
	}
	if req.SubscribedTopicNames != nil {
		heartbeat.Topics = &req.SubscribedTopicNames
	}
	if req.Topics != nil {
		owned := make([]group.TopicPartitions, len(req.Topics))
		for i := range req.Topics {
			owned[i] = group.TopicPartitions{Topic: req.Topics[i].TopicID, Partitions: req.Topics[i].Partitions}
		}
		heartbeat.Owned = &owned
	}
	return heartbeat
}

func (h *groupHandler) consumerHeartbeatResponse(c *call, r group.HeartbeatResponse) kmsg.Response {
	resp := kmsg.NewPtrConsumerGroupHeartbeatResponse()
	if r.Err != nil {
		h.failures.groupFailed(c, "consumer_group_heartbeat", r.Err)
		resp.ErrorCode, resp.ErrorMessage = groupErrorCode(r.Err), errorMessage(r.Err)
		return resp
	}
	resp.MemberID, resp.MemberEpoch = nullIfEmpty(r.MemberID), r.Epoch
	resp.HeartbeatIntervalMillis = int32(r.Interval.Milliseconds())
	if r.Assignment != nil {
		assigned := kmsg.NewConsumerGroupHeartbeatResponseAssignment()
		for _, t := range *r.Assignment {
			assigned.Topics = append(assigned.Topics, kmsg.ConsumerGroupHeartbeatResponseAssignmentTopic{
				TopicID: t.Topic, Partitions: t.Partitions,
			})
		}
		resp.Assignment = &assigned
	}
	return resp
}
