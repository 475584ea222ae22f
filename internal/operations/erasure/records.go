package erasure

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/expunge"
	"github.com/korvet-io/korvet/internal/record/epoch"
	"github.com/korvet-io/korvet/internal/storage/dictionary"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/tick"
	"github.com/korvet-io/korvet/internal/storage/worker/upkeep"
)

// localLog removes a topic's records from Redis, up to the erasure's ends. All of them go: Redis also holds trimmed,
// superseded and aborted records, which no DELETE can name.
type localLog struct {
	namespace    string
	redis        *redisstream.Store
	dictionaries dictionary.RedisStore
	clockIDs     bool
	job          *upkeep.Job
	erasure      *expunge.Erasure

	partitions []tick.Target // the existing ones, as last read
}

func (r *run) newLog() *localLog {
	w := r.worker
	return &localLog{
		namespace: w.Namespace, redis: w.Redis, dictionaries: dictionary.RedisStore{Local: w.Redis},
		clockIDs: w.ClockIDs, job: r.job, erasure: &r.erasure,
	}
}

func (l *localLog) topicID() string { return partition.Ref{ID: l.job.Topic.ID}.TopicID() }

func (l *localLog) partitionKeys() []redisstream.Keys {
	keys := make([]redisstream.Keys, l.job.Topic.Partitions)
	for p := range keys {
		keys[p] = redisstream.NewKeys(l.namespace, l.job.Topic.Name, int32(p))
	}
	return keys
}

// read gets the status of all partitions from Redis, because the job omits those whose shard has failed.
func (l *localLog) read(ctx context.Context) error {
	topic := l.job.Topic
	keys := l.partitionKeys()
	statuses, err := l.redis.ReadStatuses(ctx, keys)
	if err != nil {
		return err
	}

	l.partitions = nil
	for p, status := range statuses {
		t := tick.Target{
			Ref: partition.Ref{Topic: topic.Name, ID: topic.ID, Partition: int32(p)}, Keys: keys[p],
			TopicID: l.topicID(), Config: &topic.Config, Status: status, Fence: l.job.Fence,
		}
		if status.Err != nil {
			return t.Wrap(status.Err)
		}
		if t.Readable() {
			l.partitions = append(l.partitions, t)
		}
	}
	return nil
}

// recordEnds sets the erasure's ends to those of the logs.
func (l *localLog) recordEnds(ctx context.Context) error {
	if err := l.read(ctx); err != nil {
		return err
	}
	l.erasure.Ends = map[int32]int64{}
	for i := range l.partitions {
		l.erasure.Ends[l.partitions[i].Ref.Partition] = l.partitions[i].End()
	}
	return nil
}

// clear returns nil once Redis has no record below the ends, and no dictionary from their time.
func (l *localLog) clear(ctx context.Context) error {
	if err := l.read(ctx); err != nil {
		return err
	}

	var first error
	for i := range l.partitions {
		t := &l.partitions[i]
		err := l.clearRecords(ctx, t)
		if err == nil {
			err = l.clearDictionaries(ctx, t)
		}
		if err != nil && l.job.Changed != nil {
			l.job.Changed(t.Ref)
		}
		if tick.Ends(err) {
			return err
		}
		first = cmp.Or(first, err)
	}

	if first != nil {
		return first
	}
	return l.forgetDictionaries(ctx)
}

// lastHeld returns the last sealed segment that must leave Redis.
func (l *localLog) lastHeld(t *tick.Target) (redisstream.Segment, bool) {
	for _, seg := range slices.Backward(t.Status.Segments) {
		if seg.Base < l.erasure.Ends[t.Ref.Partition] {
			return seg, true
		}
	}
	return redisstream.Segment{}, false
}

// clearRecords seals the open segment if it must leave. The worker's ticks copy it, and drop it after its eviction.
func (l *localLog) clearRecords(ctx context.Context, t *tick.Target) error {
	const leaving = waiting("the records are being copied, and then leave Redis")
	if t.Status.Length > 0 && t.Status.FirstOffset < l.erasure.Ends[t.Ref.Partition] {
		_, _, err := l.redis.Roll(ctx, t.Keys, t.Claim(), t.Status.Open)
		if err != nil && !errors.Is(err, redisstream.ErrNotOpen) {
			return t.Wrap(err)
		}
		return leaving
	}

	seg, held := l.lastHeld(t)
	c := t.Config
	stable, known := t.Status.LastStable()
	switch {
	case !held:
		return nil
	case seg.Last < t.Status.TieredEnd:
		return leaving
	case !c.RemoteStorage || c.RemoteCopyDisable:
		return waiting("records cannot leave Redis while copying is turned off for the topic")
	case c.RemoteCopyLagMs != 0 && c.RemoteCopyLagBytes != 0: // If either is 0, a sealed segment is copied at once.
		return waiting("remote.copy.lag.ms or remote.copy.lag.bytes holds back records that must leave Redis")
	case known && stable <= seg.Last:
		return waiting(fmt.Sprintf("an open transaction in partition %d holds back its records", t.Ref.Partition))
	}
	return leaving
}

// evictions returns the offsets below which consumers are to be served from the table, once it has their segments.
func (l *localLog) evictions(s *tables.State) map[int32]int64 {
	offsets := map[int32]int64{}
	for i := range l.partitions {
		t := &l.partitions[i]
		p := t.Ref.Partition

		// A segment may leave Redis only if the table has the same records. After a rewind, the table can hold other
		// records at those offsets, which only the leader epochs show.
		common := epoch.Fork(t.Status.Epochs, t.End(), s.Epochs[p], s.Ends[p])
		seg, held := l.lastHeld(t)
		if held && seg.Last < common {
			offsets[p] = seg.Last + 1
		}
	}
	return offsets
}
