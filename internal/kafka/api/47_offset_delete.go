package api

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/coordinator/groupcoord"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// OffsetDelete (key 47), version 0 (KIP-496), deletes a group's offsets for topics that no member subscribes to.

func (h *offsetHandler) offsetDelete(c *call, req *kmsg.OffsetDeleteRequest) kmsg.Response {
	resp := kmsg.NewPtrOffsetDeleteResponse()
	if err := c.authorize(acl.Group, req.Group); err != nil {
		resp.ErrorCode = errorCode(err)
		return resp
	}
	resp.Topics = make([]kmsg.OffsetDeleteResponseTopic, len(req.Topics))
	var partitions []groupcoord.TopicPartition
	var pending []*kmsg.OffsetDeleteResponseTopicPartition
	for i := range req.Topics {
		in, out := &req.Topics[i], &resp.Topics[i]
		out.Topic = in.Topic
		out.Partitions = make([]kmsg.OffsetDeleteResponseTopicPartition, len(in.Partitions))
		t, err := h.lookup.authorizedTopic(c, false, in.Topic, [16]byte{})
		for j := range in.Partitions {
			p, to := in.Partitions[j].Partition, &out.Partitions[j]
			to.Partition = p
			switch {
			case err != nil:
				h.failures.groupFailed(c, "offset_delete", err)
				to.ErrorCode = groupErrorCode(err)
			case p < 0 || p >= t.Partitions:
				to.ErrorCode = kerr.UnknownTopicOrPartition.Code
			default:
				partitions = append(partitions, groupcoord.TopicPartition{Topic: t.Name, Partition: p})
				pending = append(pending, to)
			}
		}
	}
	if err := h.deleteOffsets(c, req.Group, partitions, pending); err != nil {
		h.failures.groupFailed(c, "offset_delete", err)
		resp.Topics, resp.ErrorCode = nil, groupErrorCode(err)
	}
	return resp
}

// deleteOffsets deletes the partitions' offsets and stores each error code in the matching entry of pending.
func (h *offsetHandler) deleteOffsets(
	c *call, name string, partitions []groupcoord.TopicPartition, pending []*kmsg.OffsetDeleteResponseTopicPartition,
) error {
	if err := checkGroupID(name); err != nil {
		return err
	}

	// The coordinator is asked even without partitions, because an error of the group precedes those of its topics.
	results, err := h.offsets.DeleteOffsets(c.ctx, name, partitions)
	if err != nil {
		return err
	}
	for i, err := range results {
		if err != nil {
			h.failures.groupFailed(c, "offset_delete", err)
			pending[i].ErrorCode = groupErrorCode(err)
		}
	}
	return nil
}
