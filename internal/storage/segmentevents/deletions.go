package segmentevents

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/storage/worker/lifecycle"
)

const (
	// deletionCheckInterval is how often pending segment deletions are checked when the worker has reported none.
	// Engines delete objects too, and a worker may stop before it reports.
	deletionCheckInterval = time.Hour
	// maxDeletionChecks bounds the object store requests of one Sync.
	maxDeletionChecks = 1000
)

// finishDeletions announces the pending deletions of segments and partitions whose objects no longer exist.
func (a *Announcer) finishDeletions(ctx context.Context, topic *metadata.Topic, keys []OutboxKeys) error {
	list, err := a.Outbox.InProgress(ctx, keys)
	if err != nil {
		return err
	}
	due := a.checkDeletions.Swap(false) || a.Now().Sub(a.lastDeletionCheck) >= deletionCheckInterval
	left := maxDeletionChecks
	nonEmpty := map[string]bool{}
	for _, inProgress := range list {
		for _, text := range inProgress {
			if !due && !mayHaveState(text, DeletePartition) {
				continue
			}
			var e Event
			if err := json.Unmarshal([]byte(text), &e); err != nil || !a.owns(e.Topic) {
				continue
			}
			segmentDue := due && e.State == lifecycle.DeleteSegmentStarted
			if e.State != DeletePartition && !segmentDue {
				continue
			}
			left--
			if left < 0 {
				return nil // the next tick checks the rest
			}
			if nonEmpty[e.Table] && e.State == DeletePartition { // already checked for another partition of the table
				continue
			}
			exists, err := a.finishIfDeleted(ctx, topic, &e)
			if err != nil {
				return err
			}
			if exists && e.State == PartitionDeleted {
				nonEmpty[e.Table] = true
			}
		}
	}
	if due {
		a.lastDeletionCheck = a.Now()
	}
	return nil
}

// finishIfDeleted queues the final event of the deletion that e started, unless objects still exist. It changes
// e.State.
func (a *Announcer) finishIfDeleted(ctx context.Context, topic *metadata.Topic, e *Event) (exists bool, err error) {
	if e.State == DeletePartition {
		e.State = PartitionDeleted
		exists, err = a.hasAny(ctx, e.Table+"/")
	} else {
		e.State = lifecycle.DeleteSegmentFinished
		exists, err = a.hasObject(ctx, e.Location)
	}
	if err != nil || exists {
		return exists, err
	}
	if e.State == PartitionDeleted { // so its segments are deleted too
		a.checkDeletions.Store(true)
	}
	return false, a.queue(ctx, topic, Key(e.TopicID, e.Partition), Checkpoint{}, []*Event{e})
}

func (a *Announcer) hasObject(ctx context.Context, location string) (bool, error) {
	_, err := a.Objects.Size(ctx, location)
	if errors.Is(err, objstore.ErrNotFound) || errors.Is(err, objstore.ErrFormerStore) {
		return false, nil
	}
	return true, err
}

// hasAny reports whether a folder contains any object.
func (a *Announcer) hasAny(ctx context.Context, folder string) (bool, error) {
	found := errors.New("object found")
	err := a.Objects.List(ctx, folder, func(objstore.Object) error { return found })
	if errors.Is(err, found) {
		return true, nil
	}
	if errors.Is(err, objstore.ErrFormerStore) { // A move leaves behind what is being deleted.
		return false, nil
	}
	return false, err
}
