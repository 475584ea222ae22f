package occupancy

import (
	"context"
	"slices"

	"github.com/korvet-io/korvet/internal/coordinator/txn"
	"github.com/korvet-io/korvet/internal/storage/pressure"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// oldestTransaction returns the oldest transaction that is open on the partitions. id is empty if there is none.
func (f *footprint) oldestTransaction(open map[string]txn.State) (id string, oldest txn.State) {
	for candidate, state := range open {
		includes := func(p int32) bool { return state.Participants.HasPartition(f.topic.ID, p) }
		older := id == "" || state.StartMs < oldest.StartMs
		if older && slices.ContainsFunc(f.partitions, includes) {
			id, oldest = candidate, state
		}
	}
	return id, oldest
}

// divide finds how much of a topic waits for a transaction, and how much can leave Redis without that or an operator.
func (s Source) divide(ctx context.Context, f *footprint, open map[string]txn.State) (t pressure.Topic) {
	c := &f.topic.Config
	t.Copied = c.RemoteStorage && !c.RemoteCopyDisable
	if id, oldest := f.oldestTransaction(open); id != "" {
		t.Holder = pressure.Transaction{Producer: oldest.Producer.ID, Serial: oldest.Serial}
		t.Held = s.measureHeld(ctx, f, t.Copied)
	}
	switch {
	case t.Copied:
		t.Movable = f.Bytes - t.Held
	case c.MayOverflow:
		t.Movable = f.Bytes
	case c.Delete && c.RetentionBytes >= 0 && c.RetentionBytes < f.Bytes:
		t.Movable = max(0, f.Bytes-c.RetentionBytes*int64(len(f.partitions)))
	}
	return t
}

// measureHeld returns the bytes from the partitions' last stable offsets on, or 0 if they cannot be read.
func (s Source) measureHeld(ctx context.Context, f *footprint, copied bool) (held int64) {
	statuses, err := s.Messages.ReadStatuses(ctx, f.keys)
	if err != nil {
		return 0
	}
	for i := range statuses {
		held += heldBytes(&statuses[i], f.partitionBytes[i], copied)
	}
	return held
}

// heldBytes returns how many of a partition's bytes lie at or above its last stable offset. A segment with records on
// both sides is divided by offsets. If the topic is copied, it counts as nothing until the worker has trimmed it: records
// vary in size, and too high a result would fail a transaction that fits.
func heldBytes(v *redisstream.PartitionStatus, bytes int64, copied bool) (held int64) {
	stable, known := v.LastStable()
	if v.Err != nil || !known {
		return 0
	}
	share := func(bytes, first, end int64) int64 {
		switch {
		case first >= stable:
			return bytes
		case end <= stable || copied:
			return 0
		}
		return int64(float64(bytes) * float64(end-stable) / float64(end-first))
	}
	open := bytes
	for _, seg := range v.Segments {
		if seg.Bytes < 0 { // an earlier release has sealed it without its size
			return 0
		}
		held += share(seg.Bytes, seg.Base, seg.Last+1)
		open -= seg.Bytes
	}
	if v.Length > 0 {
		held += share(max(0, open), v.FirstOffset, redisstream.EndOffset(v.LastSeq))
	}
	return min(held, bytes)
}
