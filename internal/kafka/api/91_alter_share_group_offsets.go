package api

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/share/delivery"
	"github.com/korvet-io/korvet/internal/share/offsets"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// AlterShareGroupOffsets (key 91), version 0 (KIP-932), sets start offsets of a share group without members, and
// creates the group if necessary. Offset -1 makes share.auto.offset.reset apply again.

func (h *shareGroupHandler) alterShareGroupOffsets(c *call, req *kmsg.AlterShareGroupOffsetsRequest) kmsg.Response {
	resp := kmsg.NewPtrAlterShareGroupOffsetsResponse()
	err := c.authorizeMember(req.GroupID)
	if err == nil {
		err = checkGroupResource(req.GroupID)
	}
	if err == nil {
		resp.Topics, err = h.resetShareOffsets(c, req)
	}
	if err != nil {
		h.failures.groupFailed(c, "alter_share_group_offsets", err)
		resp.Topics = nil
		resp.ErrorCode, resp.ErrorMessage = groupErrorCode(err), errorMessage(err)
	}
	return resp
}

func (h *shareGroupHandler) resetShareOffsets(
	c *call, req *kmsg.AlterShareGroupOffsetsRequest,
) ([]kmsg.AlterShareGroupOffsetsResponseTopic, error) {
	topics := make([]kmsg.AlterShareGroupOffsetsResponseTopic, len(req.Topics))
	var starts []offsets.Start
	var pending []*kmsg.AlterShareGroupOffsetsResponseTopicPartition
	for i, t := range req.Topics {
		out := &topics[i]
		out.Topic = t.Topic
		out.Partitions = make([]kmsg.AlterShareGroupOffsetsResponseTopicPartition, len(t.Partitions))
		view, topicErr := h.lookup.viewByName(c, t.Topic)
		if topicErr == nil {
			out.TopicID = view.ID
		}
		for j, p := range t.Partitions {
			r := &out.Partitions[j]
			err := topicErr
			switch {
			case err != nil:
			case !view.has(p.Partition):
				err = partition.ErrUnknownPartition
			case p.StartOffset != -1 && !delivery.ValidStart(p.StartOffset):
				err = refuse(kerr.InvalidRequest, "The start offset %d is invalid.", p.StartOffset)
			default:
				starts = append(starts, offsets.Start{Ref: view.ref(p.Partition), Offset: p.StartOffset})
				pending = append(pending, r)
			}
			r.Partition = p.Partition
			r.ErrorCode, r.ErrorMessage = groupErrorCode(err), errorMessage(err)
		}
	}
	results, err := h.shares.Offsets.Reset(c.ctx, req.GroupID, starts)
	for i, err := range results {
		pending[i].ErrorCode, pending[i].ErrorMessage = groupErrorCode(err), errorMessage(err)
	}
	return topics, err
}
