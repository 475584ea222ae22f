package api

import (
	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// DeleteShareGroupOffsets (key 92), version 0 (KIP-932), deletes the offsets that a share group without members has in
// whole topics.

func (h *shareGroupHandler) deleteShareGroupOffsets(c *call, req *kmsg.DeleteShareGroupOffsetsRequest) kmsg.Response {
	resp := kmsg.NewPtrDeleteShareGroupOffsetsResponse()
	err := c.authorizeMember(req.GroupID)
	if err == nil {
		resp.Topics, err = h.deleteShareTopics(c, req)
	}
	if err != nil {
		h.failures.groupFailed(c, "delete_share_group_offsets", err)
		resp.Topics = nil
		resp.ErrorCode, resp.ErrorMessage = groupErrorCode(err), errorMessage(err)
	}
	return resp
}

func (h *shareGroupHandler) deleteShareTopics(
	c *call, req *kmsg.DeleteShareGroupOffsetsRequest,
) ([]kmsg.DeleteShareGroupOffsetsResponseTopic, error) {
	names := make([]string, len(req.Topics))
	for i, t := range req.Topics {
		names[i] = t.Topic
	}
	names = distinct(names)
	topics := make([]kmsg.DeleteShareGroupOffsetsResponseTopic, len(names))
	var ids []uuid.UUID
	var pending []*kmsg.DeleteShareGroupOffsetsResponseTopic
	for i, name := range names {
		r := &topics[i]
		t, err := h.lookup.authorizedTopic(c, false, name, uuid.Nil)
		r.Topic = name
		r.ErrorCode, r.ErrorMessage = groupErrorCode(err), errorMessage(err)
		if err == nil {
			r.TopicID = t.ID
			ids = append(ids, t.ID)
			pending = append(pending, r)
		}
	}
	results, err := h.shares.Offsets.DeleteTopics(c.ctx, req.GroupID, ids)
	for i, err := range results {
		pending[i].ErrorCode, pending[i].ErrorMessage = groupErrorCode(err), errorMessage(err)
	}
	return topics, err
}
