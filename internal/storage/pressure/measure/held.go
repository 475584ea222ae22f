package measure

import (
	"context"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/storage/pressure"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// Transaction is an open transaction.
type Transaction struct {
	pressure.Transaction
	ID       string // the transactional id
	Began    time.Time
	Timeout  time.Duration
	Includes func(topic uuid.UUID, partition int32) bool
}

// oldestTransaction returns the oldest transaction that is open on the partitions, or nil.
func (f *footprint) oldestTransaction(open []Transaction) (oldest *Transaction) {
	for i := range open {
		candidate := &open[i]
		includes := func(p int32) bool { return candidate.Includes(f.topic.ID, p) }
		older := oldest == nil || candidate.Began.Before(oldest.Began)
		if older && slices.ContainsFunc(f.partitions, includes) {
			oldest = candidate
		}
	}
	return oldest
}

// divide finds how much of a topic waits for a transaction, and how much can leave Redis without that or an operator.
func (s Source) divide(ctx context.Context, t *pressure.Topic, f *footprint, open []Transaction) {
	c := &f.topic.Config
	if oldest := f.oldestTransaction(open); oldest != nil {
		t.Holder = oldest.Transaction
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
}

// measureHeld returns the bytes from the partitions' last stable offsets on, or 0 if they cannot be read.
func (s Source) measureHeld(ctx context.Context, f *footprint, copied bool) (held int64) {
	statuses, err := s.Redis.ReadStatuses(ctx, f.keys)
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
func heldBytes(status *redisstream.PartitionStatus, bytes int64, copied bool) (held int64) {
	stable, known := status.LastStable()
	if status.Err != nil || !known {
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
	for _, seg := range status.Segments {
		if seg.Bytes < 0 { // an earlier release has sealed it without its size
			return 0
		}
		held += share(seg.Bytes, seg.Base, seg.Last+1)
		open -= seg.Bytes
	}
	if status.Length > 0 {
		held += share(max(0, open), status.FirstOffset, redisstream.EndOffset(status.LastSeq))
	}
	return min(held, bytes)
}
