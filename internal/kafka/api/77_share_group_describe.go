package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/coordinator/group"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// ShareGroupDescribe (key 77), version 1 (KIP-932). Assignments include topic names, so deleted topics are omitted.
// Duplicate group names get one entry.

func (h *shareGroupHandler) shareGroupDescribe(c *call, req *kmsg.ShareGroupDescribeRequest) kmsg.Response {
	resp := kmsg.NewPtrShareGroupDescribeResponse()
	names := distinct(req.GroupIDs)
	resp.Groups = make([]kmsg.ShareGroupDescribeResponseGroup, len(names))
	eachInParallel(names, func(i int, name string) {
		r := &resp.Groups[i]
		if err := h.describeShareGroup(c, name, r); err != nil {
			h.failures.groupFailed(c, "share_group_describe", err)
			*r = kmsg.NewShareGroupDescribeResponseGroup()
			r.GroupID = name
			r.ErrorCode, r.ErrorMessage = groupErrorCode(err), errorMessage(err)
		} else if req.IncludeAuthorizedOperations {
			r.AuthorizedOperations = c.access.Operations(acl.Group, name)
		}
	})
	return resp
}

func (h *shareGroupHandler) describeShareGroup(c *call, name string, r *kmsg.ShareGroupDescribeResponseGroup) error {
	if err := c.authorizeMember(name); err != nil {
		return err
	}
	d, err := h.groupAdmin.Describe(c.ctx, name)
	if err != nil {
		return err
	}
	if d.Type != group.Share {
		return group.ErrNotShareGroup
	}
	r.Default()
	r.GroupID = name
	r.GroupState = string(d.State)
	r.Assignor = d.Protocol
	r.GroupEpoch, r.AssignmentEpoch = d.Epoch, d.AssignmentEpoch
	for _, m := range d.Members {
		member := kmsg.ShareGroupDescribeResponseGroupMember{
			MemberID: m.MemberID, RackID: nullIfEmpty(m.Rack), MemberEpoch: m.Epoch, ClientID: m.Client.ID,
			ClientHost: m.Client.Host, SubscribedTopicNames: m.Topics,
		}
		for _, t := range h.lookup.assignment(c, m.Assigned).TopicPartitions {
			if err := c.authorize(acl.Topic, t.Topic); err != nil {
				return err
			}
			member.Assignment.TopicPartitions = append(member.Assignment.TopicPartitions,
				kmsg.ShareGroupDescribeResponseGroupMemberAssignmentTopicPartition(t))
		}
		r.Members = append(r.Members, member)
	}
	return nil
}
