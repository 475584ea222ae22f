// Package tick defines what the worker's tasks share: a partition's status at a tick, and the errors that end a tick.
package tick

import (
	"context"
	"errors"
	"fmt"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/leases"
)

// Parallelism is how many partitions get commands at the same time where round trips to Redis would add up.
const Parallelism = 8

// Target is one partition with its status at a tick. The worker decides which work is due from the target alone.
type Target struct {
	Ref     partition.Ref
	Keys    redisstream.Keys
	TopicID string // as Redis knows it, 32 hex digits
	Config  *topicconfig.Effective
	Status  redisstream.PartitionStatus
	Fence   int64 // number of the lease on the topic's bucket
	// Verified means that the partition's table was verified to hold the same log as Redis.
	Verified bool
	// Identity is that of the partition's Redis shard before Status was read.
	Identity redisio.Identity
	// Idle means that no change of the partition is known since it was last read. Status may then come from memory.
	Idle bool
	// Throttled means that producers are held back because the shard is short of memory. It is set for compaction only.
	Throttled bool
	// Expired is the log start that retention requires of the records in Redis. It is set only if the table keeps
	// history, in which case table maintenance applies it.
	Expired int64
}

// End is the offset after the log's last record.
func (t *Target) End() int64 { return redisstream.EndOffset(t.Status.LastSeq) }

// Readable reports whether the partition could be read and belongs to this incarnation of its topic.
func (t *Target) Readable() bool {
	return t.Status.Err == nil && t.Status.Exists && t.Status.TopicID == t.TopicID
}

// Wrap adds the topic and partition to an error.
func (t *Target) Wrap(err error) error {
	return fmt.Errorf("topic %s partition %d: %w", t.Ref.Topic, t.Ref.Partition, err)
}

// Claim returns the topic ID and fencing number that every write to the partition carries.
func (t *Target) Claim() redisstream.Claim {
	return redisstream.Claim{TopicID: t.TopicID, Fence: t.Fence}
}

// Cutoff returns the append time, in ms, before which retention.ms expires records. ok is false if none can expire.
func (t *Target) Cutoff() (ms uint64, ok bool) {
	c := t.Config
	if !c.Delete || c.RetentionMs < 0 || t.Status.Now < uint64(c.RetentionMs) {
		return 0, false
	}
	return t.Status.Now - uint64(c.RetentionMs), true
}

// TableCutoff is Cutoff for the table's rows.
func (t *Target) TableCutoff() (ms uint64, ok bool) {
	c := t.Config
	if !c.KeepsHistory {
		return t.Cutoff()
	}
	if c.TableRetentionMs < 0 || t.Status.Now < uint64(c.TableRetentionMs) {
		return 0, false
	}
	return t.Status.Now - uint64(c.TableRetentionMs), true
}

// SealedEnd returns the offset from which no record is in a sealed segment.
func (t *Target) SealedEnd() int64 {
	end := t.Status.LocalStart
	if n := len(t.Status.Segments); n > 0 {
		end = max(end, t.Status.Segments[n-1].Last+1)
	}
	return end
}

// BytesInLog estimates how many of a sealed segment's bytes lie at or above the log start.
func (t *Target) BytesInLog(seg redisstream.Segment, bytes int64) int64 {
	return BytesFrom(seg, bytes, t.Status.LogStart)
}

// BytesFrom estimates how many of a segment's bytes belong to the records at or above an offset.
func BytesFrom(seg redisstream.Segment, bytes, offset int64) int64 {
	below := min(max(offset-seg.Base, 0), seg.Last-seg.Base+1)
	return bytes - int64(float64(below)/float64(seg.Last-seg.Base+1)*float64(bytes))
}

// Uncopied lists the sealed segments that the remote tier does not hold completely.
func (t *Target) Uncopied() []redisstream.Segment {
	list := t.Status.Segments
	for len(list) > 0 && list[0].Last < t.Status.TieredEnd {
		list = list[1:]
	}
	return list
}

// VerifiedCopies lists the sealed segments that the table is known to hold.
func (t *Target) VerifiedCopies() []redisstream.Segment {
	if !t.Verified {
		return nil
	}
	return t.Status.Segments[:len(t.Status.Segments)-len(t.Uncopied())]
}

// AwaitsCopy reports whether some sealed segment has no verified copy yet.
func (t *Target) AwaitsCopy() bool { return len(t.VerifiedCopies()) < len(t.Status.Segments) }

// OpenReferences reports whether the open segment refers to L0 objects, or has inline batches.
func (t *Target) OpenReferences() bool { return t.Status.Length > 0 && t.Status.Referenced > 0 }

// HoldsErased reports whether a segment is copied and no longer served from its beginning, because an engine deleted
// rows from the table. It must leave Redis.
func (t *Target) HoldsErased(seg redisstream.Segment) bool {
	status := &t.Status
	unserved := max(seg.Base, status.LogStart) < status.LocalStart
	return unserved && seg.Last < status.TieredEnd && (t.Verified || seg.Last < status.LocalStart)
}

// ThroughReferences returns the segments up to the last one that refers to L0 objects.
func ThroughReferences(segments []redisstream.Segment) []redisstream.Segment {
	for len(segments) > 0 && segments[len(segments)-1].Referenced <= 0 {
		segments = segments[:len(segments)-1]
	}
	return segments
}

// Ends reports whether an error ends the tick, because no further work is possible or permitted.
func Ends(err error) bool {
	return errors.Is(err, redisstream.ErrFenced) || errors.Is(err, leases.ErrLost) ||
		errors.Is(err, redisio.ErrUnavailable) || errors.Is(err, context.Canceled) ||
		errors.Is(err, context.DeadlineExceeded)
}
