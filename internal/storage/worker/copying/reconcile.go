package copying

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/tick"
)

const (
	// downloadShare: downloads of L0 objects get a quarter of the copier's memory, or defaultDownloadBytes without a
	// bound.
	downloadShare        = 4
	defaultDownloadBytes = 32 << 20
	// stuckRank is added to the rank of a partition whose last copy failed. Its references are the oldest, and would
	// otherwise fill every window.
	stuckRank = 1 << 62
)

// Task is one topic's part in a round of Reconcile.
type Task struct {
	Context context.Context // ends this topic's part
	Job     *Job
	// More and Err are the results, with the same meaning as Copy's.
	More bool
	Err  error

	round *round
}

// Reconcile makes one round over topics whose logs refer to L0 objects. It is Copy for each of them, except that they
// share one download of each object. See docs/adr/reconciler.md.
func (c *Copier) Reconcile(ctx context.Context, tasks []*Task) {
	c.each(tasks, func(t *Task) {
		if t.round, t.Err = c.prepare(t.Context, t.Job); t.round != nil {
			t.round.state = nil // the metadata of all tables together may not fit in memory
		}
	})
	if tasks = slices.DeleteFunc(slices.Clone(tasks), func(t *Task) bool { return t.round == nil }); len(tasks) == 0 {
		return
	}
	s := c.Settings()
	memory := cmp.Or(s.MemoryBytes/downloadShare, defaultDownloadBytes)
	defer c.slots.reserve(memory)()
	spill, err := newSpill(ctx, c.Objects, c.selectObjects(tasks, s.SpillBytes), s.SpillDir, memory)
	if err != nil {
		c.each(tasks, func(t *Task) { t.Err = errors.Join(t.Err, c.failed(ctx, "copy", err)) })
		return
	}
	defer spill.close()
	c.each(tasks, func(t *Task) {
		var err error
		t.More, err = c.resume(t, spill)
		t.Err = errors.Join(t.Err, err)
	})
	if slices.ContainsFunc(tasks, func(t *Task) bool { return t.More }) {
		for _, t := range tasks {
			t.More = t.More || t.Err == nil // its references may all lie beyond the window
		}
	}
}

func (c *Copier) each(tasks []*Task, do func(*Task)) {
	var group errgroup.Group
	group.SetLimit(c.Settings().Topics())
	for _, t := range tasks {
		group.Go(func() error { do(t); return nil })
	}
	_ = group.Wait() // errors are in the tasks
}

// resume carries out a prepared round on the table's current state.
func (c *Copier) resume(t *Task, spill *spill) (more bool, err error) {
	r := *t.round
	if r.state, err = r.table.State(t.Context); err != nil {
		return false, c.failed(t.Context, "table", fmt.Errorf("read table: %w", err))
	}
	for p, plan := range r.plans {
		plan.spill = spill
		if r.plans[p] = plan; r.state.Ends[p] != r.ends[p] { // another worker has committed
			delete(r.plans, p)
		}
	}
	return c.execute(t.Context, t.Job, &r)
}

// selectObjects scans the planned references. A partition that cannot be scanned to its end is copied up to there.
func (c *Copier) selectObjects(tasks []*Task, limit int64) *window {
	w := newWindow(limit)
	var group errgroup.Group
	group.SetLimit(tick.Parallelism)
	for _, task := range tasks {
		for i := range task.Job.Targets {
			t := &task.Job.Targets[i]
			if plan, due := task.round.plans[t.Ref.Partition]; due {
				group.Go(func() error { return c.scanReferences(task.Context, t, plan, w) })
			}
		}
	}
	_ = group.Wait() // the copy reads the same entries, and reports a failure that lasts
	return w
}

// scanReferences adds a partition's references to a window, until that is full.
func (c *Copier) scanReferences(ctx context.Context, t *tick.Target, plan copyPlan, w *window) error {
	c.mu.Lock()
	stuck := c.stuck[t.Ref]
	c.mu.Unlock()
	var penalty uint64
	return plan.span(t).EachReference(ctx, c.Redis, func(e *redisstream.Entry) bool {
		fits := w.add(e.Ref, e.ID.Ms+penalty)
		if stuck { // the first reference keeps its rank, as a trial
			penalty = stuckRank
		}
		return fits
	})
}

// setStuck records whether a partition's last copy failed.
func (c *Copier) setStuck(ref partition.Ref, stuck bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stuck[ref] = true; !stuck {
		delete(c.stuck, ref)
	}
}
