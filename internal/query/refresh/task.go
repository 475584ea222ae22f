package refresh

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/config/redact"
	"github.com/korvet-io/korvet/internal/metadata/views"
	"github.com/korvet-io/korvet/internal/metrics"
	"github.com/korvet-io/korvet/internal/query/engine"
)

// task is this broker's work on one view. Its goroutine runs the rounds that Run starts, one at a time.
type task struct {
	*Refresher
	name   string
	rounds chan round
	stop   context.CancelFunc

	// These belong to the goroutine.
	plan   *plan
	writer *writer // nil until the transactional id is taken
	memory *memory // nil if the next refresh must compute everything

	guard    sync.Mutex
	isBusy   bool
	revision string // of the view in the last round
	isFilled bool   // a round of that revision has succeeded
	dueAt    time.Time
	lookAt   time.Time
	mark     string // of the last round; empty if it has failed, or if the view is volatile
	failures int    // in a row
	status   views.Status
	gauges   []metrics.ViewValue
}

// round is one occasion to refresh a view.
type round struct {
	began    time.Time
	mark     string // see inputs.mark; it was read after began
	view     *views.View
	requests []views.Request
}

// newTask goes on from the view's last report, so that a view which fails keeps its age.
func (r *Refresher) newTask(ctx context.Context, name string) *task {
	t := &task{Refresher: r, name: name, rounds: make(chan round, 1), status: r.reports.Load().Statuses[name]}
	t.status.Broker = r.Cluster.Self().ID
	t.status.LateRecords = 0

	ctx, t.stop = context.WithCancel(ctx)
	r.running.Go(func() {
		defer t.forget()
		for {
			select {
			case <-ctx.Done():
				return
			case next := <-t.rounds:
				t.run(ctx, next)
			}
		}
	})
	return t
}

func (t *task) isDue(v *views.View, isRequested bool, now time.Time) bool {
	t.guard.Lock()
	defer t.guard.Unlock()

	isRetrying := t.failures > 0 && t.failures <= quickRetries && t.dueAt.Sub(now) <= time.Second
	return !t.isBusy && (!now.Before(t.dueAt) || v.Revision != t.revision || (isRequested && !isRetrying))
}

// isUnchanged reports whether the last refresh has read what a mark describes.
func (t *task) isUnchanged(mark string, now time.Time) bool {
	t.guard.Lock()
	defer t.guard.Unlock()
	return mark == t.mark && now.Before(t.lookAt)
}

// skip notes that the view is current without a refresh.
func (t *task) skip(v *views.View, now time.Time) {
	t.guard.Lock()
	defer t.guard.Unlock()
	t.status.CurrentAt = now
	t.dueAt = nextDue(v.Materialization.Interval(), now, now)
}

func (t *task) start(next round) {
	t.guard.Lock()
	defer t.guard.Unlock()
	if next.view.Revision != t.revision {
		t.failures = 0
		t.isFilled = false
	}
	t.isBusy = true
	t.revision = next.view.Revision
	t.rounds <- next
}

func (t *task) run(ctx context.Context, current round) {
	err := t.refresh(ctx, current.began)
	if errors.Is(err, errTakenOver) {
		err = t.refresh(ctx, current.began)
	}
	if ctx.Err() != nil { // The view's next refresher answers the requests.
		return
	}
	if err != nil {
		t.forget()
	}

	isFinal, isNews := t.noteOutcome(current, err)
	if isNews || (isFinal && len(current.requests) > 0) {
		_ = t.report(ctx) // Run repeats it.
	}
	if isFinal {
		_ = t.Store.Answer(ctx, current.requests, describe(err)) // The requests stay open, and start another round.
	}

	t.guard.Lock()
	defer t.guard.Unlock()
	t.isBusy = false
}

// noteOutcome plans the next round. isFinal is false for a failure that is about to be tried again, and isNews is true if the
// view has begun or ceased to fail.
func (t *task) noteOutcome(current round, err error) (isFinal, isNews bool) {
	t.guard.Lock()
	defer t.guard.Unlock()

	now := t.now()
	interval := current.view.Materialization.Interval()
	before := t.status.Error
	t.mark = ""
	if err == nil {
		t.failures = 0
		t.status.Error = ""
		t.dueAt = nextDue(interval, current.began, now)
		if !t.isFilled { // The first refresh computes everything, so its length says nothing about the next one's.
			t.dueAt = nextDue(interval, current.began, current.began)
		}
		t.isFilled = true
		t.lookAt = now.Add(lookInterval)
		if t.HasExternalCatalog {
			t.lookAt = now.Add(externalLookInterval)
		}
		if !t.plan.isVolatile {
			t.mark = current.mark
		}
		return true, before != ""
	}

	t.failures++
	t.dueAt = now.Add(max(retryPause(interval, t.failures, mayPass(err)), now.Sub(current.began)))
	if mayPass(err) && t.failures <= quickRetries {
		return false, false
	}

	t.status.Error = describe(err).Error()
	if before == "" { // DuckDB's messages quote values, so the log does not get them.
		t.Log.Warn("cannot refresh a materialized view: see why with SHOW VIEWS", "view", t.name)
	}
	return true, before == ""
}

// forget drops all that the task knows of its topic and its sources.
func (t *task) forget() {
	if t.writer != nil {
		t.writer.close()
	}
	t.writer = nil
	t.memory = nil
}

// mayPass reports whether a failure may end without a change of the view, of its sources or of a setting.
func mayPass(err error) bool {
	failed, isWorded := errors.AsType[*engine.Error](err)
	return !isWorded || failed.Kind == engine.Unavailable || failed.Kind == engine.Busy || failed.Kind == engine.Failed
}

// describe returns an error as users may see it, or nil.
func describe(err error) error {
	if err == nil {
		return nil
	}
	return errors.New(redact.Text(err.Error()))
}
