package api

import (
	"hash/maphash"
	"sync"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/util/lru"
)

// An administrator's OffsetCommit looks exactly like that of a consumer that assigns its partitions itself: neither has
// a generation. They differ in that the consumer goes on committing rising offsets on one connection. Such commits form
// a series, of which only the beginning and an hourly reminder are audited.
const (
	seriesAuditedCommits = 3
	seriesPause          = time.Minute // ends a series
	seriesReminder       = time.Hour

	seriesBytes    = 128     // with its share of the cache
	maxSeriesBytes = 8 << 20 // A series that is forgotten begins again.
)

// commitTracker follows the series of commits. It is safe for concurrent use.
type commitTracker struct {
	now  func() time.Time
	seed maphash.Seed

	mu     sync.Mutex
	series *lru.Cache[uint64, commitSeries] // by a hash of the seriesKey, whose names may be long
}

type seriesKey struct {
	connection   uint64
	group, topic string
	topicID      uuid.UUID
	partition    int32
}

// commitSeries is what one connection has committed for one partition.
type commitSeries struct {
	offset        int64
	commits       int
	last, audited int64 // Unix time in ms
}

func newCommitTracker(now func() time.Time) *commitTracker {
	return &commitTracker{
		now: now, seed: maphash.MakeSeed(),
		series: lru.New[uint64](lru.Options[commitSeries]{MaxBytes: maxSeriesBytes, Size: func(commitSeries) int64 { return seriesBytes }}),
	}
}

// committedOffsets records the commits of those who are not members of the group.
func (h *offsetHandler) committedOffsets(c *call, req *kmsg.OffsetCommitRequest, resp *kmsg.OffsetCommitResponse) {
	if req.Generation >= 0 {
		return
	}

	for i := range resp.Topics {
		in, out := &req.Topics[i], &resp.Topics[i]
		if h.commits.isRoutine(c, req.Group, in, out) {
			continue
		}

		outcomes := partitionOutcomes{}
		for j, p := range out.Partitions {
			outcomes.addOffset(p.Partition, in.Partitions[j].Offset, p.ErrorCode)
		}
		c.recordPartitions(c.change("set-offsets", "group", req.Group).With("topic", h.committedTopic(in)), "offsets", outcomes)
	}
}

// isRoutine notes a topic's commits, and reports whether all of them only continue their series.
func (t *commitTracker) isRoutine(
	c *call, group string, in *kmsg.OffsetCommitRequestTopic, out *kmsg.OffsetCommitResponseTopic,
) bool {
	key := seriesKey{connection: c.req.Conn.ID, group: group, topic: in.Topic, topicID: in.TopicID}
	now := t.now().UnixMilli()
	routine := true

	t.mu.Lock()
	defer t.mu.Unlock()
	for i, p := range in.Partitions {
		if out.Partitions[i].ErrorCode != 0 {
			routine = false
			continue
		}

		key.partition = p.Partition
		hash := maphash.Comparable(t.seed, key)
		series, _ := t.series.Get(hash)
		if series.add(p.Offset, now) {
			routine = false
		}
		t.series.Add(hash, series)
	}
	return routine
}

// add notes a commit, and reports whether it is to be audited.
func (s *commitSeries) add(offset, now int64) (audited bool) {
	if now-s.last > seriesPause.Milliseconds() {
		s.commits = 0
	}
	s.commits++

	audited = s.commits <= seriesAuditedCommits || offset < s.offset || now-s.audited >= seriesReminder.Milliseconds()
	if audited {
		s.audited = now
	}
	s.offset = offset
	s.last = now
	return audited
}

// committedTopic names a topic. It uses only the cache, because a commit's response is sent from the coordinator's goroutine.
func (h *offsetHandler) committedTopic(t *kmsg.OffsetCommitRequestTopic) string {
	if t.Topic != "" {
		return t.Topic
	}

	for _, known := range h.lookup.topics.All() {
		if known.ID == t.TopicID {
			return known.Name
		}
	}
	return uuid.UUID(t.TopicID).String()
}
