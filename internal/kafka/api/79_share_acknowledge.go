package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/share/delivery"
	"github.com/korvet-io/korvet/internal/share/dispatch"
)

// ShareAcknowledge (key 79), versions 1 and 2 (KIP-932). v2 adds lock renewal (KIP-1222). A partition's
// acknowledgements apply together or not at all, and are stored before the response.

func (h *shareFetchHandler) shareAcknowledge(c *call, req *kmsg.ShareAcknowledgeRequest, respond func(kmsg.Response)) {
	begun, err := h.beginShareAcknowledge(c, req)
	if err != nil {
		h.failures.failed(c, "share_acknowledge", err)
		respond(&kmsg.ShareAcknowledgeResponse{ErrorCode: errorCode(err), ErrorMessage: errorMessage(err)})
		return
	}
	go func() {
		resp := kmsg.NewPtrShareAcknowledgeResponse()
		resp.AcquisitionLockTimeoutMillis = int32(begun.LockDuration().Milliseconds())
		for _, partitions := range byTopic(begun.Finish(c.ctx)) {
			t := kmsg.ShareAcknowledgeResponseTopic{TopicID: partitions[0].Topic}
			for _, r := range partitions {
				p := kmsg.ShareAcknowledgeResponseTopicPartition{
					Partition: r.Partition, ErrorCode: fetchErrorCode(r.AckErr), ErrorMessage: errorMessage(r.AckErr),
				}
				leader := h.reportShareResult(c, "share_acknowledge", &r)
				p.CurrentLeader.LeaderID, p.CurrentLeader.LeaderEpoch = leader, leader
				t.Partitions = append(t.Partitions, p)
			}
			resp.Topics = append(resp.Topics, t)
		}
		respond(resp)
	}()
}

func (h *shareFetchHandler) beginShareAcknowledge(c *call, req *kmsg.ShareAcknowledgeRequest) (*dispatch.Call, error) {
	if err := checkShareMember(c, req.GroupID, req.MemberID); err != nil {
		return nil, err
	}
	r := dispatch.Request{
		Group: *req.GroupID, Member: *req.MemberID, Epoch: req.ShareSessionEpoch, Renew: req.IsRenewAck,
		Locate: h.shareLocator(c),
	}
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			named := dispatch.PartitionRequest{Key: dispatch.Key{Topic: t.TopicID, Partition: p.Partition}}
			for _, b := range p.AcknowledgementBatches {
				named.Acks = append(named.Acks,
					delivery.Ack{First: b.FirstOffset, Last: b.LastOffset, Types: b.AcknowledgeTypes})
			}
			r.Partitions = append(r.Partitions, named)
		}
	}
	return h.shares.Dispatch.Begin(c.ctx, r)
}
