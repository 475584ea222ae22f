package uncopied

import (
	"context"
	"errors"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/activity"
)

// rig is a tracker of one partition, beside a worker that does nothing by itself.
type rig struct {
	*Tracker
	t      *testing.T
	ref    partition.Ref
	now    time.Time
	status redisstream.PartitionStatus
	active []activity.ID
	reads  int

	moved, expired, reportsLost bool
}

func newRig(t *testing.T) *rig {
	topic := &metadata.Topic{Name: "t", ID: uuid.New(), Partitions: 1}
	topic.Config = topicconfig.Effective{RemoteStorage: true, SegmentMs: -1}
	r := &rig{t: t, ref: partition.Ref{Topic: "t", ID: topic.ID}, now: time.Unix(1e9, 0)}
	r.status = redisstream.PartitionStatus{TopicID: r.ref.TopicID(), LastSeq: redisstream.BeforeFirst, Now: 5e12}

	r.Tracker = NewTracker(Sources{
		Topics: func() []*metadata.Topic { return []*metadata.Topic{topic} },
		Owns:   func(string) bool { return !r.moved },
		Leased: func(string) bool { return !r.expired },
		Now:    func() time.Time { return r.now },
		Activity: func(context.Context) ([]activity.ID, bool) {
			active := r.active
			r.active = nil
			return active, !r.reportsLost
		},
		ReadStatuses: func(context.Context, []redisstream.Keys) ([]redisstream.PartitionStatus, error) {
			r.reads++
			return []redisstream.PartitionStatus{r.status}, nil
		},
	})
	r.run(time.Minute)
	r.reads = 0
	return r
}

// run lets time pass on both clocks, with the refreshes that Run would make.
func (r *rig) run(d time.Duration) {
	for range d / refreshEvery {
		r.now = r.now.Add(refreshEvery)
		r.status.Now += uint64(refreshEvery.Milliseconds())
		r.Refresh(r.t.Context())
	}
}

func (r *rig) produce() {
	if r.status.Length == 0 {
		r.status.First.Ms = r.status.Now
	}
	r.status.Length++
	r.status.LastSeq++
	if !r.reportsLost {
		r.active = []activity.ID{activity.IDOf(r.ref)}
	}
}

func (r *rig) seal() {
	s := &r.status
	last := int64(s.LastSeq)
	segment := redisstream.Segment{Base: last + 1 - s.Length, Last: last, FirstMs: s.First.Ms, LastMs: s.Now}
	s.Segments = append(s.Segments, segment)
	s.Length = 0
}

func (r *rig) expect(age time.Duration) {
	r.t.Helper()
	if got := r.Ages(); !slices.Equal(got, []Age{{Topic: "t", Age: age}}) {
		r.t.Errorf("ages %v, want %v", got, age)
	}
}

func TestAgeFollowsTheOldestRecordUntilItIsCopied(t *testing.T) {
	r := newRig(t)
	r.expect(0)

	r.produce()
	r.run(time.Minute)
	r.expect(time.Minute)

	r.produce()
	r.seal()
	r.StatusChanged(r.ref)
	r.produce()
	r.run(time.Minute)
	r.expect(2 * time.Minute)

	r.status.TieredEnd = 2
	r.StatusChanged(r.ref)
	r.run(time.Minute)
	r.expect(2 * time.Minute)

	r.status.LogStart = 3
	r.StatusChanged(r.ref)
	r.run(time.Minute)
	r.expect(0)
}

func TestOnlyTheFirstUncopiedRecordCostsARead(t *testing.T) {
	r := newRig(t)
	r.run(time.Hour)
	for range 60 {
		r.produce()
		r.run(time.Minute)
	}

	r.expect(time.Hour)
	if r.reads != 1 {
		t.Errorf("%d reads", r.reads)
	}
}

func TestRecordKeepsAgingWhileItsPartitionIsUnreadable(t *testing.T) {
	r := newRig(t)
	r.produce()
	r.run(time.Minute)

	r.status = redisstream.PartitionStatus{Err: errors.New("shard is down")}
	r.StatusChanged(r.ref)
	r.run(time.Minute)
	r.expect(2 * time.Minute)
}

func TestRecordIsFoundWithoutAReport(t *testing.T) {
	r := newRig(t)
	r.reportsLost = true
	r.produce()
	r.run(pollEvery)
	r.expect(pollEvery)
}

func TestGapAtTheEndOfALogHasNoAge(t *testing.T) {
	r := newRig(t)
	r.status.LastSeq = 99
	r.StatusChanged(r.ref)
	r.run(time.Hour)
	r.expect(0)
}

func TestSlowReadDoesNotReplaceALaterOne(t *testing.T) {
	r := newRig(t)
	empty := r.status
	began := r.now
	r.produce()
	r.run(time.Minute)

	r.StatusRead(r.ref, &empty, began)
	r.expect(time.Minute)
}

func TestAgeMovesWithItsTopic(t *testing.T) {
	r := newRig(t)
	r.produce()
	r.run(time.Minute)

	r.moved = true
	if got := r.Ages(); got != nil {
		t.Errorf("another worker's topic has the ages %v", got)
	}
	r.run(time.Minute)

	r.moved = false
	r.run(time.Minute)
	r.expect(3 * time.Minute)
}

func TestStuckWorkerSeesTheCopiesOfItsSuccessor(t *testing.T) {
	r := newRig(t)
	r.expired = true
	r.produce()
	r.run(time.Hour)
	r.expect(time.Hour)

	r.seal()
	r.status.TieredEnd = 1
	r.run(pollEvery)
	r.expect(0)
}

func TestRecordIsOverdueOnlyBeyondItsTopicsSettings(t *testing.T) {
	const minute, day = 60_000, 86_400_000
	type config = topicconfig.Effective
	for name, c := range map[string]struct {
		config  config
		minutes time.Duration
	}{
		"default":        {config{RemoteTargetLagMs: 5 * minute, SegmentMs: day}, 55},
		"overflowed":     {config{RemoteTargetLagMs: -1, SegmentMs: day}, 0},
		"short segments": {config{RemoteTargetLagMs: 5 * minute, SegmentMs: minute}, 59},
		"sealed by size": {config{RemoteTargetLagMs: -1, SegmentMs: -1}, 0},
		"delayed":        {config{SegmentMs: minute, RemoteCopyLagMs: 30 * minute}, 29},
		"copied by size": {config{SegmentMs: minute, RemoteCopyLagMs: -1}, 0},
		"copying is off": {config{SegmentMs: minute, RemoteCopyDisable: true}, 0},
		"largest values": {config{SegmentMs: math.MaxInt64, RemoteCopyLagMs: math.MaxInt64}, 0},
	} {
		if got := overdue(&c.config, time.Hour); got != c.minutes*time.Minute {
			t.Errorf("%s: a record of an hour is overdue by %v", name, got)
		}
	}
}
