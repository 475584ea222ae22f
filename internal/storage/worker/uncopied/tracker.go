// Package uncopied tracks the age of each tiered topic's oldest record that is not yet in its table. It runs beside the
// storage worker, so that the ages stay true while the worker is slow or stuck. See
// docs/adr/storage-worker.md#the-age-of-uncopied-records.
package uncopied

import (
	"context"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/activity"
)

// Sources connect a Tracker to a storage worker. Only the functions with a context may block.
type Sources struct {
	Namespace string
	Topics    func() []*metadata.Topic
	// Owns reports whether the worker takes a topic for its own. A stuck worker still does after its lease has expired.
	Owns func(topic string) bool
	// Leased reports whether the worker's lease on a topic is still valid.
	Leased func(topic string) bool
	// Activity is the Poll method of a feed that has no other reader.
	Activity     func(ctx context.Context) (active []activity.ID, complete bool)
	ReadStatuses func(ctx context.Context, keys []redisstream.Keys) ([]redisstream.PartitionStatus, error)
	Now          func() time.Time
}

// Age describes the oldest uncopied record of a topic. Both durations are 0 if there is none.
type Age struct {
	Topic   string
	Age     time.Duration // since the append, whatever timestamp the producer gave the record
	Overdue time.Duration // the part of Age beyond what the topic's settings allow
}

// Tracker holds the append time of each partition's oldest uncopied record. It is safe for concurrent use.
type Tracker struct {
	sources Sources

	mu         sync.Mutex
	partitions map[partition.Ref]state
	// unreportedUntil is the time until which any partition may get records without a report.
	unreportedUntil time.Time
}

// state is what is known of a partition. All times are by this process's clock.
type state struct {
	oldest      time.Time // zero if all records are copied
	readAt      time.Time // when the last successful read began; zero before the first
	changedAt   time.Time // when the worker last changed the partition
	activeUntil time.Time // until when a broker may append without another report
}

// NewTracker returns a tracker. It sends no request.
func NewTracker(s Sources) *Tracker {
	return &Tracker{sources: s, partitions: map[partition.Ref]state{}}
}

// StatusRead takes the outcome of a read that has just ended. After a failure, the last known record keeps aging.
func (t *Tracker) StatusRead(ref partition.Ref, status *redisstream.PartitionStatus, began time.Time) {
	if status.Err != nil {
		return
	}

	var oldest time.Time
	if status.TopicID == ref.TopicID() && hasUncopied(status) {
		oldest = t.sources.Now().Add(-status.Backlog(status.TieredEnd).Age)
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.partitions[ref]
	if began.Before(s.readAt) {
		return
	}
	s.oldest = oldest
	s.readAt = began
	t.partitions[ref] = s
}

// hasUncopied reports whether Redis has entries beyond the table's end. Offsets alone do not show that, because a log
// can end in a gap, which is never copied.
func hasUncopied(status *redisstream.PartitionStatus) bool {
	from := max(status.TieredEnd, status.LogStart)
	hasEntries := status.Length > 0 || len(status.SegmentsFrom(from)) > 0
	return hasEntries && redisstream.EndOffset(status.LastSeq) > from
}

// StatusChanged records that the worker may have copied or removed records of a partition.
func (t *Tracker) StatusChanged(ref partition.Ref) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if s, tracked := t.partitions[ref]; tracked {
		s.changedAt = t.sources.Now()
		t.partitions[ref] = s
	}
}

// Ages describes the worker's tiered topics, except those of which no partition has been read. It sends no request.
func (t *Tracker) Ages() (ages []Age) {
	for _, topic := range t.topics() {
		if age, known := t.ageOf(topic); known {
			ages = append(ages, Age{Topic: topic.Name, Age: age, Overdue: overdue(&topic.Config, age)})
		}
	}
	return ages
}

func (t *Tracker) ageOf(topic *metadata.Topic) (age time.Duration, known bool) {
	now := t.sources.Now()

	t.mu.Lock()
	defer t.mu.Unlock()
	for p := range topic.Partitions {
		s := t.partitions[partition.Ref{Topic: topic.Name, ID: topic.ID, Partition: p}]
		known = known || !s.readAt.IsZero()
		if !s.oldest.IsZero() {
			age = max(age, now.Sub(s.oldest))
		}
	}
	return age, known
}

// topics lists the worker's tiered topics.
func (t *Tracker) topics() (tiered []*metadata.Topic) {
	for _, topic := range t.sources.Topics() {
		if topic.Config.RemoteStorage && t.sources.Owns(topic.Name) {
			tiered = append(tiered, topic)
		}
	}
	return tiered
}

// overdue returns how long ago a record of some age should have been copied, or 0 if the settings give no deadline.
func overdue(c *topicconfig.Effective, age time.Duration) time.Duration {
	if c.RemoteCopyDisable || c.RemoteCopyLagMs < 0 {
		return 0
	}

	var sinceSealMs int64
	if c.SegmentMs >= 0 {
		sinceSealMs = max(sinceSealMs, age.Milliseconds()-c.SegmentMs)
	}
	if c.RemoteTargetLagMs > 0 {
		sinceSealMs = max(sinceSealMs, age.Milliseconds()-c.RemoteTargetLagMs)
	}
	return time.Duration(max(0, sinceSealMs-c.RemoteCopyLagMs)) * time.Millisecond
}
