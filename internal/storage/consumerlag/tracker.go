// Package consumerlag finds the consumers that have no record left to read, although their offset is below the log's end.
// Most commit the offset after their last record, and so never pass the transaction marker that follows it.
package consumerlag

import (
	"context"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/internal/storage/partition"
)

const (
	// maxReads bounds the reads of one check. Few of them go to new positions, since a busy consumer has another one
	// at every check.
	maxReads    = 1024
	maxNewReads = 32
	concurrency = 8
	// startWindow is the time in which a check starts reads.
	startWindow = 250 * time.Millisecond
	// recordLifetime is how long a record is assumed to stay. Compaction or a DELETE may remove it.
	recordLifetime = 5 * time.Minute
)

// Position is the next offset that a consumer would read.
type Position struct {
	partition.Ref
	Offset int64
}

// Tracker remembers what follows the positions of its last check. It is safe for concurrent use.
type Tracker struct {
	// Measure is partition.Manager.MeasureGap.
	Measure func(ctx context.Context, ref partition.Ref, from int64) (partition.Gap, error)
	Now     func() time.Time

	mu    sync.Mutex
	known map[Position]*finding
}

// finding is what is known to follow a position.
type finding struct {
	partition.Gap
	ref partition.Ref
	due time.Time // of the next read; the earliest goes first
}

// Check takes positions with the ends of their logs, and reports which are known to have no record left. Those that it
// has no time for come first in the next check.
func (t *Tracker) Check(ctx context.Context, ends map[Position]int64) map[Position]bool {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.read(ctx, t.plan(ends))

	caughtUp := make(map[Position]bool, len(ends))
	for position, end := range ends {
		caughtUp[position] = t.known[position].End >= end
	}
	return caughtUp
}

// plan forgets the positions that consumers have left, and returns the findings to extend, in order.
func (t *Tracker) plan(ends map[Position]int64) []*finding {
	now := t.Now()
	previous := t.known
	t.known = make(map[Position]*finding, len(ends))

	var waiting, added []*finding
	for position, end := range ends {
		f := previous[position]
		switch {
		case f == nil || f.End > end: // A log that has lost its end reuses offsets.
			f = &finding{Gap: partition.Gap{End: position.Offset}, ref: position.Ref, due: now}
			added = append(added, f)
		case f.End < end && !f.due.After(now):
			waiting = append(waiting, f)
		}
		t.known[position] = f
	}

	slices.SortFunc(waiting, func(a, b *finding) int { return a.due.Compare(b.due) })
	all := slices.Concat(waiting, added[:min(len(added), maxNewReads)])
	return all[:min(len(all), maxReads)]
}

func (t *Tracker) read(ctx context.Context, findings []*finding) {
	lastStart := t.Now().Add(startWindow)
	var reads errgroup.Group
	reads.SetLimit(concurrency)

	for _, f := range findings {
		if ctx.Err() != nil || t.Now().After(lastStart) {
			break
		}
		reads.Go(func() error {
			t.extend(ctx, f)
			return nil
		})
	}
	_ = reads.Wait() // None fails.
}

func (t *Tracker) extend(ctx context.Context, f *finding) {
	f.Gap, _ = t.Measure(ctx, f.ref, f.End) // What cannot be read counts as lag, and the next check tries again.

	f.due = t.Now()
	if f.RecordFollows {
		f.due = f.due.Add(recordLifetime)
	}
}
