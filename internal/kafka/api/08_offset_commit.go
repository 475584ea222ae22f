package api

import (
	"errors"
	"math"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/coordinator/group"
	"github.com/korvet-io/korvet/internal/coordinator/groupcoord"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/util/pointer"
)

// OffsetCommit (key 8), versions 2 to 10.
//
// v2 to v4 may set a retention time, which KIP-211 replaced with a broker setting. v6 adds leader epochs (KIP-320), v7
// static members (KIP-345), v9 member epochs and v10 topic ids (both KIP-848). Offsets of existing partitions are
// stored atomically. Other partitions get their own error, as in Kafka.

// commitCall is the state of one OffsetCommit or TxnOffsetCommit request.
type commitCall struct {
	handler     *offsetHandler
	call        *call
	resp        *kmsg.OffsetCommitResponse
	commit      groupcoord.CommitRequest
	denied      error // the group's authorization error
	now         int64 // ms
	retentionMs int64 // requested retention; -1 for the broker's default

	operation          string // for metrics
	byID, leaderEpochs bool   // features of the request version
	// pending lists the partitions whose result depends on the coordinator. oversized is the subset whose metadata is
	// too large.
	pending, oversized []*kmsg.OffsetCommitResponseTopicPartition
}

func (h *offsetHandler) offsetCommit(c *call, req *kmsg.OffsetCommitRequest, respond func(kmsg.Response)) {
	o := &commitCall{
		handler: h, call: c, resp: kmsg.NewPtrOffsetCommitResponse(), now: h.now().UnixMilli(),
		retentionMs: req.RetentionTimeMillis,
	}
	o.operation = "offset_commit"
	o.byID = c.version() >= 10
	o.leaderEpochs = c.version() >= 6
	o.commit.Member = group.MemberRef{
		MemberID: req.MemberID, InstanceID: pointer.OrZero(req.InstanceID), Generation: req.Generation,
	}
	o.commit.MemberEpochs = c.version() >= 9
	o.commit.Connected = c.req.Conn.Opened
	o.denied = c.authorize(acl.Group, req.Group)
	o.preallocate(req)
	o.resp.Topics = make([]kmsg.OffsetCommitResponseTopic, len(req.Topics))
	for i := range req.Topics {
		o.topic(&req.Topics[i], &o.resp.Topics[i])
	}
	if len(o.pending) == 0 {
		respond(o.resp)
		return
	}
	h.offsets.Commit(req.Group, o.commit, func(err error) {
		if errors.Is(err, groupcoord.ErrOldConnection) {
			c.req.Conn.Drain()
		}
		o.finish(err)
		respond(o.resp)
	})
}

// preallocate sizes the slices for all partitions of the request.
func (o *commitCall) preallocate(req *kmsg.OffsetCommitRequest) {
	n := 0
	for i := range req.Topics {
		n += len(req.Topics[i].Partitions)
	}
	o.pending = make([]*kmsg.OffsetCommitResponseTopicPartition, 0, n)
	o.commit.Offsets = make([]groupcoord.Offset, 0, n)
}

// topic validates one topic's offsets and adds them to the commit.
func (o *commitCall) topic(in *kmsg.OffsetCommitRequestTopic, out *kmsg.OffsetCommitResponseTopic) {
	out.Topic, out.TopicID = in.Topic, in.TopicID
	out.Partitions = make([]kmsg.OffsetCommitResponseTopicPartition, len(in.Partitions))
	var t *metadata.Topic
	err := o.denied
	if err == nil {
		t, err = o.handler.lookup.authorizedTopic(o.call, o.byID, in.Topic, in.TopicID)
	}
	for i := range in.Partitions {
		p := &in.Partitions[i]
		to := &out.Partitions[i]
		to.Partition = p.Partition
		switch {
		case err != nil:
			o.handler.failures.groupFailed(o.call, o.operation, err)
			to.ErrorCode = groupErrorCode(err)
		case p.Partition < 0 || p.Partition >= t.Partitions:
			to.ErrorCode = kerr.UnknownTopicOrPartition.Code
		default:
			o.partition(t, p, to)
		}
	}
}

func (o *commitCall) partition(
	t *metadata.Topic, in *kmsg.OffsetCommitRequestTopicPartition, out *kmsg.OffsetCommitResponseTopicPartition,
) {
	o.pending = append(o.pending, out)
	offsetMetadata := pointer.OrZero(in.Metadata)
	if longerThan(offsetMetadata, o.handler.offsetMetadataMax) {
		o.oversized = append(o.oversized, out)
		return
	}
	offset := groupcoord.Offset{
		TopicPartition: groupcoord.TopicPartition{Topic: t.Name, Partition: in.Partition},
		TopicID:        t.ID,
		Offset:         in.Offset,
		LeaderEpoch:    in.LeaderEpoch,
		Metadata:       offsetMetadata,
		CommitMs:       o.now,
	}
	if !o.leaderEpochs {
		offset.LeaderEpoch = -1
	}
	if o.retentionMs >= 0 {
		offset.ExpireMs = o.now + min(o.retentionMs, math.MaxInt64-o.now)
	}
	o.commit.Offsets = append(o.commit.Offsets, offset)
}

// finish sets the result of every pending partition. A group-level error applies to all of them.
func (o *commitCall) finish(err error) {
	if err != nil {
		o.handler.failures.groupFailed(o.call, o.operation, err)
	}
	code := groupErrorCode(err)
	for _, p := range o.pending {
		p.ErrorCode = code
	}
	if err == nil {
		for _, p := range o.oversized {
			p.ErrorCode = kerr.OffsetMetadataTooLarge.Code
		}
	}
}

// longerThan reports whether s has more than n characters, counted in UTF-16 units as in Kafka.
func longerThan(s string, n int) bool {
	if len(s) <= n {
		return false
	}
	for _, r := range s {
		n--
		if r > 0xffff {
			n--
		}
		if n < 0 {
			return true
		}
	}
	return false
}
