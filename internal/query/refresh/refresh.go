package refresh

import (
	"cmp"
	"context"
	"errors"
	"reflect"
	"time"

	"github.com/korvet-io/korvet/internal/metadata/views"
	"github.com/korvet-io/korvet/internal/query/viewcatalog"
)

// refresh makes the task's topic equal to its view's query, as of a moment after began.
func (t *task) refresh(ctx context.Context, began time.Time) error {
	set, err := t.Store.Current(ctx)
	if err != nil {
		return err
	}
	v := set[t.name]
	if v == nil || !v.IsMaterialized() {
		return errDropped
	}

	// The sources are read before the turn, so that views which are due together share that work.
	ctx = t.asOwner(ctx, v)
	j, pinned, err := t.newJob(ctx, set, v, viewcatalog.ToRun)
	if err != nil {
		return err
	}
	if err := t.turns.Acquire(ctx, 1); err != nil {
		return err
	}
	defer t.turns.Release(1)

	if err := t.adoptPlan(pinned, j); err != nil {
		return err
	}
	pinned, err = t.openTopic(pinned, j)
	if err != nil {
		return err
	}

	mayHaveChanged, err := t.update(pinned, j, began)
	if err != nil || !mayHaveChanged {
		return err
	}
	return t.updateGauges(ctx, j)
}

// adoptPlan gives a job its plan. With a new one, the task's memory no longer holds.
func (t *task) adoptPlan(ctx context.Context, j *job) (err error) {
	j.plan, err = j.makePlan(ctx, t.plan)
	if err != nil {
		return err
	}

	if j.plan != t.plan {
		t.plan = j.plan
		t.memory = nil
	}
	return j.checkFinalSources()
}

// errTakenOver ends a refresh that has just fenced the view's earlier refreshers. One of those may have committed newer rows
// since the sources were read, so the refresh begins again, and the topic never goes back in time.
var errTakenOver = errors.New("the view's topic has been replaced again")

// openTopic pins the view's table, if the task holds its transactional id. Otherwise it takes that, and returns errTakenOver.
func (t *task) openTopic(ctx context.Context, j *job) (context.Context, error) {
	topic, err := j.ensureTopic(ctx)
	if err != nil {
		return ctx, err
	}

	if t.writer == nil || !t.writer.suits(topic) {
		t.forget()
		t.writer, err = t.newWriter(ctx, topic)
		return ctx, cmp.Or(err, errTakenOver)
	}

	j.own, ctx, err = j.pin(ctx, t.name)
	if err == nil && j.own.id != topic.ID {
		err = errors.New("the table of an earlier topic of the same name is yet to be deleted")
	}
	return ctx, err
}

// update writes the differences, if anything has changed.
func (t *task) update(ctx context.Context, j *job, began time.Time) (mayHaveChanged bool, _ error) {
	isInShape := j.isInShape(t.writer.topic)
	if !isInShape {
		t.memory = nil
	}
	work, next, err := j.findScope(ctx, t.memory)
	if err != nil {
		return false, err
	}

	var counts tally
	if !work.isEmpty() {
		counts, err = t.write(ctx, j, work, isInShape)
		if err != nil {
			return false, err
		}
		next.noteWrite(work, counts, t.writer.end)
	}
	t.memory = next

	t.noteSuccess(j, work, counts, began)
	if !isInShape {
		// A query that finds the result complete must also find its age.
		if err := t.report(ctx); err != nil {
			return false, err
		}
	}

	result := j.result()
	result.FinalSources = nil
	if len(next.final) > 0 {
		result.FinalSources = j.driverIDs()
	}
	return work.isEverything || counts.changes() > 0, j.storeResult(ctx, result)
}

// write commits the differences in some periods.
func (t *task) write(ctx context.Context, j *job, work scope, isInShape bool) (tally, error) {
	counts, err := j.compare(ctx, work, func(c change) error { return t.writer.add(ctx, c) })
	if err == nil {
		err = t.writer.flush(ctx)
	}

	// The table gets other columns only once the new rows are ready, so that a view which fails keeps its last result.
	if err == nil && !isInShape {
		err = j.reshape(ctx, t.writer.topic)
	}
	if err != nil {
		return counts, err
	}
	return counts, t.writer.commit(ctx)
}

func (t *task) noteSuccess(j *job, work scope, counts tally, began time.Time) {
	now := t.now()
	t.updateStatus(func(s *views.Status) {
		s.CurrentAt = began
		s.Method = j.plan.method()
		s.Rows = t.memory.rows
		s.FinalPeriods = int64(len(t.memory.final))
		s.LateRecords += work.recordsIn(counts.final)
		if !work.isEmpty() {
			s.RefreshedAt = now
			s.TookMs = now.Sub(began).Milliseconds()
		}
	})
}

// storeResult records what the view's topic holds. It fails if the view has changed meanwhile.
func (j *job) storeResult(ctx context.Context, result *views.Result) error {
	if reflect.DeepEqual(result, j.view.Materialization.Result) {
		return nil
	}

	var changed *views.View
	err := j.Store.Update(ctx, func(set views.Set) error {
		stored := set[j.view.Name]
		if stored == nil || stored.Revision != j.view.Revision {
			return errors.New("the view was changed during its refresh")
		}

		changed = stored.Clone()
		changed.Materialization.Result = result
		set[changed.Name] = changed
		return nil
	})
	if err == nil {
		j.view = changed
	}
	return err
}
