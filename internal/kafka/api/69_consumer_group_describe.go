package api

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/coordinator/group"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// ConsumerGroupDescribe (key 69), versions 0 and 1, for groups of the consumer protocol (KIP-848). v1 reports which
// members still use the classic protocol (KIP-1099). Assignments include topic names, so deleted topics are omitted.
// Duplicate group names get one entry.

// The member types.
const (
	classicMember  = 0
	consumerMember = 1
)

func (h *groupHandler) consumerGroupDescribe(c *call, req *kmsg.ConsumerGroupDescribeRequest) kmsg.Response {
	resp := kmsg.NewPtrConsumerGroupDescribeResponse()
	names := distinct(req.Groups)
	resp.Groups = make([]kmsg.ConsumerGroupDescribeResponseGroup, len(names))
	eachInParallel(names, func(i int, name string) {
		resp.Groups[i] = h.describeConsumerGroup(c, name)
		if req.IncludeAuthorizedOperations && resp.Groups[i].ErrorCode == 0 {
			resp.Groups[i].AuthorizedOperations = c.access.Operations(acl.Group, name)
		}
	})
	return resp
}

func (h *groupHandler) describeConsumerGroup(c *call, name string) kmsg.ConsumerGroupDescribeResponseGroup {
	r := kmsg.NewConsumerGroupDescribeResponseGroup()
	r.Group = name
	d, err := authorizedGroup(c, h.groupAdmin, name)
	if err == nil && d.Type != group.Consumer {
		err = fmt.Errorf("group %q is not a consumer group: %w", name, group.ErrNotFound)
	}
	if err != nil {
		h.failures.groupFailed(c, "consumer_group_describe", err)
		r.ErrorCode, r.ErrorMessage = groupErrorCode(err), errorMessage(err)
		return r
	}
	r.State = string(d.State)
	r.Epoch, r.AssignmentEpoch = d.Epoch, d.AssignmentEpoch
	r.AssignorName = d.Protocol
	r.Members = make([]kmsg.ConsumerGroupDescribeResponseGroupMember, len(d.Members))
	for i := range d.Members {
		r.Members[i] = h.describeConsumer(c, &d.Members[i])
		if err := authorizeAssignments(c, &r.Members[i]); err != nil {
			r = kmsg.NewConsumerGroupDescribeResponseGroup()
			r.Group = name
			r.ErrorCode, r.ErrorMessage = errorCode(err), errorMessage(err)
			break
		}
	}
	return r
}

// authorizeAssignments authorizes the topics in a member's current and target assignments.
func authorizeAssignments(c *call, m *kmsg.ConsumerGroupDescribeResponseGroupMember) error {
	var names []string
	for _, t := range slices.Concat(m.Assignment.TopicPartitions, m.TargetAssignment.TopicPartitions) {
		names = append(names, t.Topic)
	}
	return c.authorizeTopics(names)
}

func (h *groupHandler) describeConsumer(
	c *call, m *group.MemberDescription,
) kmsg.ConsumerGroupDescribeResponseGroupMember {
	r := kmsg.NewConsumerGroupDescribeResponseGroupMember()
	r.MemberID, r.MemberEpoch = m.MemberID, m.Epoch
	r.InstanceID, r.RackID = nullIfEmpty(m.InstanceID), nullIfEmpty(m.Rack)
	r.ClientID, r.ClientHost = m.Client.ID, m.Client.Host
	r.SubscribedTopics, r.SubscribedTopicRegex = m.Topics, nullIfEmpty(m.Regexp)
	r.Assignment, r.TargetAssignment = h.lookup.assignment(c, m.Assigned), h.lookup.assignment(c, m.Target)
	r.MemberType = consumerMember
	if m.Classic {
		r.MemberType = classicMember
	}
	return r
}
