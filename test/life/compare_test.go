package life

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

// patience limits every wait. It is generous because tests share few cores, and is not a performance target.
const patience = 3 * time.Minute

// await repeats a check while it returns errPending. Any other error fails the test at once.
func (w *world) await(what string, check func() error) {
	w.t.Helper()
	deadline := time.Now().Add(patience)
	for err := check(); err != nil; err = check() {
		if !errors.Is(err, errPending) || time.Now().After(deadline) {
			w.t.Fatalf("%s: %v", what, err)
		}
		time.Sleep(250 * time.Millisecond)
	}
}

// compare compares all topics with the model. The traffic must be paused.
func (w *world) compare() {
	w.t.Helper()
	w.resolveDoubts(w.model.topics()...)
	for _, t := range w.model.topics() {
		w.compareTopic(t)
	}
}

// resolveDoubts reads the logs of some topics if they have doubtful records, and decides those.
func (w *world) resolveDoubts(topics ...*topic) {
	doubts := false
	for _, t := range topics {
		t.eachRecord(func(r *record) { doubts = doubts || r.doubtful })
	}
	if !doubts {
		return
	}

	logs := map[*partition][]row{}
	for _, t := range topics {
		for i, p := range t.partitions {
			w.await(fmt.Sprintf("the log of %s-%d", t.name, i), func() (err error) {
				logs[p], err = w.readLog(t, i)
				return err
			})
		}
	}
	resolve(topics, logs)
}

func (w *world) compareTopic(t *topic) {
	w.t.Helper()
	w.await("topic "+t.name, func() error {
		if err := w.adoptStarts(t); err != nil {
			return err
		}
		before := t.logStarts()

		differences := []error{w.compareLog(t)}
		if t.tiered {
			differences = append(differences, w.compareTable(t, liveNamespace), w.compareTable(t, tableNamespace))
			differences = append(differences, w.compareSQL(t))
		}
		if t.compacted() {
			differences = append(differences, w.compareLookups(t))
		}

		// Expired records may leave between two reads, and the comparison has then used an outdated start.
		if err := w.adoptStarts(t); err != nil {
			return err
		}
		if !slices.Equal(before, t.logStarts()) {
			return pending("the log start is moving")
		}
		return worst(differences)
	})
	t.settle()
}

func (t *topic) logStarts() (starts []int64) {
	for _, p := range t.partitions {
		starts = append(starts, p.logStart)
	}
	return starts
}

// worst returns the failures, or else the errors that are pending, so that waiting never hides a failure.
func worst(errs []error) error {
	failures := slices.DeleteFunc(slices.Clone(errs), func(err error) bool { return errors.Is(err, errPending) })
	if err := errors.Join(failures...); err != nil {
		return err
	}
	return errors.Join(errs...)
}

func (w *world) adoptStarts(t *topic) error {
	starts, err := w.listOffsets(t, w.admin.ListStartOffsets)
	if err != nil {
		return err
	}

	for i, p := range t.partitions {
		if err := t.adoptStart(p, starts[i]); err != nil {
			return fmt.Errorf("partition %d: %w", i, err)
		}
	}
	return nil
}

func (w *world) compareLog(t *topic) error {
	var differences []error
	for i, p := range t.partitions {
		got, err := w.readLog(t, i)
		if err == nil {
			err = compareRows(t.expectLog(p), got)
		}
		if err != nil {
			differences = append(differences, fmt.Errorf("the log, partition %d: %w", i, err))
		}
	}
	return worst(differences)
}

func (w *world) compareTable(t *topic, namespace string) error {
	// A live table ends where a consumer with read_committed does, which is before a commit's markers are written.
	if _, err := w.stableEnds(t); err != nil {
		return err
	}

	loaded, err := w.loadTable(t, namespace)
	if err != nil {
		return fmt.Errorf("%s.%s: %w", namespace, t.name, err)
	}
	rows, err := loaded.rows(t)
	if err != nil {
		return fmt.Errorf("%s.%s: %w", namespace, t.name, err)
	}

	var differences []error
	for i, p := range t.partitions {
		want := t.expectRows(p, loaded.end(i))
		if namespace == liveNamespace {
			want = t.expectLive(p)
		}
		if err := compareRows(want, rows[i]); err != nil {
			differences = append(differences, fmt.Errorf("%s.%s, partition %d: %w", namespace, t.name, i, err))
		}
	}
	return worst(differences)
}

// awaitCopied waits until a topic's table, if it has one, has been copied past every record of the model.
func (w *world) awaitCopied(t *topic) {
	w.t.Helper()
	if !t.tiered {
		return
	}

	w.awaitTable(t, "the copy", func(loaded *loadedTable) error {
		for i, p := range t.partitions {
			if p.end() > max(loaded.end(i), p.logStart) {
				return pending("partition %d is copied to %d of %d", i, loaded.end(i), p.end())
			}
		}
		return nil
	})
}

// verifyTables lets korvet check its tables too.
func (w *world) verifyTables() {
	for _, t := range w.model.topics() {
		if t.tiered {
			w.operate("tables", "verify", t.name)
		}
	}
}
