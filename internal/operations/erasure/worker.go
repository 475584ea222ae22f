package erasure

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/expunge"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/storage/dictionary"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/upkeep"
)

// A stage that waits is checked again after a tenth of its age, within these bounds.
const minPause, maxPause = time.Second, 30 * time.Second

// Worker continues the erasures of one process's topics. It is not safe for concurrent use.
type Worker struct {
	Namespace string
	Redis     *redisstream.Store
	Table     func(topic uuid.UUID) *tables.Table // returns nil if the topic has no table
	ClockIDs  bool                                // see dictionary.Settings
	Log       *slog.Logger
	// MinGrace is how long brokers may serve consumers from a cached version of a table.
	MinGrace time.Duration
	Hold     metadata.FileHold

	wake    *time.Timer                // asks for the next tick
	checked map[uuid.UUID]checkedStage // by topic, while its erasure runs
}

// checkedStage is the stage of an erasure in which a table was last found to have all its records.
type checkedStage struct {
	fence, requestedMs int64
	stage              expunge.Stage
}

// waiting is why a stage cannot end yet, although nothing has failed. It is stored, so its text must not keep changing.
type waiting string

func (w waiting) Error() string { return string(w) }

// Continue takes a topic's erasure as far as it can go now, and asks for a tick if it must wait.
func (w *Worker) Continue(ctx context.Context, job *upkeep.Job, settings upkeep.Settings) error {
	table := w.Table(job.Topic.ID)
	if table == nil {
		return nil
	}

	s, err := table.State(ctx)
	if err != nil {
		return err
	}

	r := &run{
		worker: w, job: job, settings: settings, steps: expunge.Steps{Table: table}, erasure: expunge.ErasureOf(s),
	}
	if !r.erasure.Running() {
		return nil
	}

	for r.erasure.Running() && err == nil {
		err = r.advance(ctx)
	}
	_, waits := errors.AsType[waiting](err)
	switch {
	case err == nil:
		delete(w.checked, job.Topic.ID)
		w.Log.Info("erased the deleted rows of a table", "topic", job.Topic.Name,
			"files_rewritten", r.erasure.Rewritten, "files_deleted", r.erasure.Deleted)
		return nil
	case errors.Is(err, expunge.ErrReplaced):
		w.wakeAfter(job, minPause)
		return nil
	case waits:
		err = nil
	}

	age := time.Since(time.UnixMilli(r.erasure.StageMs))
	w.wakeAfter(job, min(max(age/10, minPause), maxPause))
	return err
}

// wakeAfter asks for a tick. A tick continues all erasures, so the latest request serves them all.
func (w *Worker) wakeAfter(job *upkeep.Job, pause time.Duration) {
	if w.wake != nil {
		w.wake.Stop()
	}
	if wake := job.Wake; wake != nil {
		w.wake = time.AfterFunc(pause, func() { wake() })
	}
}

// run is one call of Continue.
type run struct {
	worker   *Worker
	job      *upkeep.Job
	settings upkeep.Settings
	steps    expunge.Steps
	erasure  expunge.Erasure
}

// advance works on the current stage, and stores the next one or else the reason why it has not ended.
func (r *run) advance(ctx context.Context) error {
	e := &r.erasure
	log := r.newLog()
	next, err := r.work(ctx, log)
	e.Waiting = ""
	if err != nil {
		e.Waiting = err.Error()
	} else {
		e.Stage = next
		e.StageMs = time.Now().UnixMilli()
	}

	// Save fails if the table has a newer request, or a commit by a later worker. Otherwise this progress could replace
	// a request for rows that were deleted after these stages ran. An external catalog cannot make that check atomic,
	// so Client.follow repeats a request that was overwritten.
	if saveErr := r.steps.Save(ctx, r.job.Fence, e, log.evictions); saveErr != nil {
		return saveErr
	}
	return err
}

// work carries out the current stage. It returns the next one, which counts only if there is no error.
func (r *run) work(ctx context.Context, log *localLog) (expunge.Stage, error) {
	if err := r.checkMayDelete(ctx); err != nil {
		return "", err
	}

	e := &r.erasure
	switch e.Stage {
	case expunge.StageRequested:
		// Dictionaries come first. A dictionary must stay while any record in Redis needs it, so it could never be
		// removed if brokers went on using it above the noted ends.
		hadDictionary, err := log.retireDictionaries(ctx)
		if err != nil || hadDictionary {
			return expunge.StageDictionaries, err
		}
		return expunge.StageRedis, log.recordEnds(ctx)
	case expunge.StageDictionaries:
		if time.Since(time.UnixMilli(e.StageMs)) < dictionary.AdoptedWithin {
			return "", waiting("brokers are giving up the topic's zstd dictionaries")
		}
		return expunge.StageRedis, log.recordEnds(ctx)
	}

	// Every later stage checks Redis again, because a failover to a lagging replica can bring back records and
	// dictionaries that had left. The erasure would then be reported as done while Redis holds them.
	lost, err := log.retirementLost(ctx)
	if lost || err != nil {
		return expunge.StageRequested, err
	}
	if err := log.clear(ctx); err != nil {
		return "", err
	}

	switch e.Stage {
	case expunge.StageRedis:
		// The table now has every record that has left Redis, so no later copy can add a row that must be erased.
		// BeginRewrites fixes the set of files here, which lets the next stage end on a table that keeps growing.
		return expunge.StageFiles, r.steps.BeginRewrites(ctx, r.job.Fence, e, r.settings.Merge)
	case expunge.StageFiles:
		return expunge.StageGrace, r.rewriteFiles(ctx)
	case expunge.StageGrace:
		return expunge.StageDone, r.deleteFiles(ctx)
	}
	return expunge.StageRequested, nil // A later release has stored an unknown stage, so start over.
}

// checkMayDelete keeps an erasure from removing more than the deleted rows. If the table lacks records, their only copy
// is in what the stages remove: Redis, earlier snapshots and orphans. The erasure then waits for a repair. A waiting
// stage is tried every few seconds, so a successful check counts for the whole stage.
func (r *run) checkMayDelete(ctx context.Context) error {
	e := &r.erasure
	deletesFiles := e.Stage == expunge.StageFiles || e.Stage == expunge.StageGrace
	if deletesFiles && r.settings.NoDelete {
		return errors.New("korvet.storage.remote.catalog.delete-files is false, so korvet deletes no files")
	}

	w := r.worker
	current := checkedStage{fence: r.job.Fence, requestedMs: e.RequestedMs, stage: e.Stage}
	if w.checked[r.job.Topic.ID] == current {
		return nil
	}
	if err := r.job.CheckWhole(ctx, r.steps.Table); err != nil {
		return err
	}

	if w.checked == nil {
		w.checked = map[uuid.UUID]checkedStage{}
	}
	w.checked[r.job.Topic.ID] = current
	return nil
}

// rewriteFiles rewrites the data files that have deleted rows, and then cuts the table's history.
func (r *run) rewriteFiles(ctx context.Context) error {
	rules := r.settings.Merge
	for {
		merged, err := r.steps.RewriteFiles(ctx, r.job.Fence, &r.erasure, rules)
		if err != nil {
			return err
		}
		if merged.Files == 0 {
			// Old snapshots keep the replaced files from being deleted, and old manifests hold their column bounds.
			return r.steps.CutHistory(ctx, r.job.Fence, &r.erasure)
		}
		r.erasure.Rewritten += merged.Files
		if rules.Yield != nil && rules.Yield() {
			return waiting("files with deleted rows are being rewritten")
		}
	}
}

// deleteFiles deletes the replaced files after the grace period. Without that wait, a query or a fetch that had planned
// its read before the history was cut would fail on a missing file.
func (r *run) deleteFiles(ctx context.Context) error {
	e := &r.erasure
	grace := max(time.Duration(e.GraceMs)*time.Millisecond, r.worker.MinGrace)
	if ends := time.UnixMilli(e.StageMs).Add(grace); time.Now().Before(ends) {
		return waiting("running queries and fetches may finish until " + ends.UTC().Format(time.RFC3339))
	}
	if r.worker.Hold.Active(ctx) {
		return waiting("a running backup needs the replaced files")
	}

	// The grace can last hours, so the check at the stage's beginning is too old for a step that cannot be undone.
	if err := r.job.CheckWhole(ctx, r.steps.Table); err != nil {
		return err
	}

	err := r.steps.DeleteFiles(ctx, r.job.Fence, e)
	if errors.Is(err, objstore.ErrNotFound) { // an engine has expired snapshots since the cut, so cut again
		e.Stage = expunge.StageFiles
	}
	return err
}
