package consumerlag

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/storage/partition"
)

// fakeLog has a character for each offset: r for a record, and - for anything else.
type fakeLog struct {
	offsets string
	now     time.Time
	reads   atomic.Int64
}

func (l *fakeLog) tracker() *Tracker {
	return &Tracker{Measure: l.measure, Now: func() time.Time { return l.now }}
}

func (l *fakeLog) measure(_ context.Context, _ partition.Ref, from int64) (partition.Gap, error) {
	l.reads.Add(1)
	gap, _, found := strings.Cut(l.offsets[from:], "r")
	return partition.Gap{End: from + int64(len(gap)), RecordFollows: found}, nil
}

func TestAConsumerIsCaughtUpWhileNoRecordFollows(t *testing.T) {
	var log fakeLog
	tracker := log.tracker()
	position := Position{Offset: 1}

	for _, step := range []struct {
		offsets  string
		after    time.Duration
		caughtUp bool
		reads    int64
	}{
		{"r-", 0, true, 1},
		{"r-", time.Hour, true, 0},
		{"r---", 0, true, 1},
		{"r---r-", 0, false, 1},
		{"r---r-", time.Minute, false, 0},
		{"r-----", recordLifetime, true, 1},
		{"rr", 0, false, 1},
	} {
		log.offsets = step.offsets
		log.now = log.now.Add(step.after)

		got := tracker.Check(t.Context(), map[Position]int64{position: int64(len(log.offsets))})
		reads := log.reads.Swap(0)
		if got[position] != step.caughtUp || reads != step.reads {
			t.Errorf("%+v: got %v after %d reads", step, got[position], reads)
		}
	}
}

func TestManyPositionsAreSpreadOverSeveralChecks(t *testing.T) {
	log := fakeLog{offsets: "-"}
	tracker := log.tracker()
	ends := map[Position]int64{}
	for i := range int32(maxNewReads + maxReads + 5) {
		ends[Position{Ref: partition.Ref{Partition: i}}] = 1
	}

	for _, want := range []int64{maxNewReads, maxReads, 5, 0} {
		tracker.Check(t.Context(), ends)
		reads := log.reads.Swap(0)
		if reads != want {
			t.Errorf("%d reads, want %d", reads, want)
		}
	}
}
