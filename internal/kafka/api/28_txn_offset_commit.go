package api

import (
	"context"
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/coordinator/group"
	"github.com/korvet-io/korvet/internal/coordinator/groupcoord"
	"github.com/korvet-io/korvet/internal/coordinator/txn"
	"github.com/korvet-io/korvet/internal/coordinator/txncoord"
	"github.com/korvet-io/korvet/internal/util/pointer"
)

// TxnOffsetCommit (key 28), versions 0 to 6. Partitions are validated as in OffsetCommit.
//
// v2 adds leader epochs, v3 the member and its generation (KIP-447), and v4 TRANSACTION_ABORTABLE. v5 implicitly adds
// the group to the transaction (KIP-890). v6 adds topic ids, GROUP_ID_NOT_FOUND and STALE_MEMBER_EPOCH.

func (h *offsetHandler) txnOffsetCommit(c *call, req *kmsg.TxnOffsetCommitRequest) kmsg.Response {
	o := &commitCall{
		handler: h, call: c, operation: "txn_offset_commit", byID: c.version() >= 6, leaderEpochs: c.version() >= 2,
		retentionMs: -1,
	}
	o.denied = admitTxnGroup(c, req.TransactionalID, req.Group)
	results := make([]kmsg.OffsetCommitResponseTopic, len(req.Topics))
	for i, t := range req.Topics {
		plain := kmsg.OffsetCommitRequestTopic{Topic: t.Topic, TopicID: t.TopicID}
		for _, p := range t.Partitions {
			plain.Partitions = append(plain.Partitions, kmsg.OffsetCommitRequestTopicPartition{
				Partition: p.Partition, Offset: p.Offset, LeaderEpoch: p.LeaderEpoch,
				Metadata: new(strings.Clone(pointer.OrZero(p.Metadata))),
			})
		}
		o.topic(&plain, &results[i])
	}
	if len(o.pending) > 0 {
		o.finish(h.commitPending(c, req, o.commit.Offsets))
	}
	resp := kmsg.NewPtrTxnOffsetCommitResponse()
	for _, t := range results {
		topic := kmsg.TxnOffsetCommitResponseTopic{Topic: t.Topic, TopicID: t.TopicID}
		for _, p := range t.Partitions {
			topic.Partitions = append(topic.Partitions, kmsg.TxnOffsetCommitResponseTopicPartition(p))
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp
}

func (h *offsetHandler) commitPending(c *call, req *kmsg.TxnOffsetCommitRequest, offsets []groupcoord.Offset) error {
	name := strings.Clone(req.Group) // it outlives the request's frame
	add := txncoord.AddRequest{
		ID: txn.Name(req.TransactionalID), Producer: txn.Producer{ID: req.ProducerID, Epoch: req.ProducerEpoch},
		Participants: txn.Group(name), VerifyOnly: c.version() < 5,
	}
	err := h.txns.Offsets.CommitPending(c.ctx, name, groupcoord.TxnCommitRequest{
		Member: group.MemberRef{
			MemberID: req.MemberID, InstanceID: pointer.OrZero(req.InstanceID), Generation: req.Generation,
		},
		ProducerID: req.ProducerID,
		Offsets:    offsets,
		Enlist: func(ctx context.Context) (int64, error) {
			result, err := h.txns.Coordinator.Enlist(ctx, add)
			if err == nil && result.Missing.Len() > 0 {
				err = txn.ErrNotAdded
			}
			return result.Serial, err
		},
	})
	if c.version() < 6 && (errors.Is(err, group.ErrNotFound) || errors.Is(err, group.ErrStaleMemberEpoch)) {
		return group.ErrIllegalGeneration
	}
	return enlistError(err, kerr.CoordinatorNotAvailable, c.version() >= 4)
}
