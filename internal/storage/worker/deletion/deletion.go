// Package deletion removes the data of deleted topics, including their tables in the remote tier.
//
// Every step is idempotent, so any number of processes may run it concurrently.
package deletion

import (
	"context"
	"log/slog"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// Deletions is the list of deleted topics that may still have data. Its methods are safe for concurrent use.
type Deletions interface {
	// Pending returns the list. With an error, it returns the entries that could be read.
	Pending(ctx context.Context) ([]*metadata.Topic, error)
	// CommitDeletion ensures that this incarnation of a topic is no longer listed as a topic, and returns it with its
	// final partition count.
	CommitDeletion(ctx context.Context, t *metadata.Topic) (*metadata.Topic, error)
	// DeletionDone removes a topic from the list. It is idempotent.
	DeletionDone(ctx context.Context, t *metadata.Topic) error
	// Deleted receives when a topic was added to the list.
	Deleted() <-chan struct{}
}

// Partitions removes partitions' data.
type Partitions interface {
	// DeletePartition removes one partition of one topic incarnation. It succeeds if the partition is already gone, or
	// a later topic of the same name has replaced it.
	DeletePartition(ctx context.Context, p partition.Ref) error
	// DeleteTopic removes a topic incarnation's remaining data, once its partitions are gone. It is idempotent.
	DeleteTopic(ctx context.Context, topic string, id uuid.UUID) error
}

// Finisher completes deletions. It logs failures and retries at the next tick.
type Finisher struct {
	// Hold keeps the files of dropped tables during a backup. It must be set before Run.
	Hold metadata.FileHold

	deletions  Deletions
	partitions Partitions
	tables     tableCleanup
	log        *slog.Logger
}

// New returns a Finisher that leaves tables alone.
func New(d Deletions, p Partitions, log *slog.Logger) *Finisher {
	return &Finisher{deletions: d, partitions: p, log: log}
}

// AfterTables makes the Finisher delete tables too. It must be called before Run. objects is nil in a process without a
// remote tier.
func (f *Finisher) AfterTables(t TableList, objects Objects) {
	f.tables = tableCleanup{list: t, objects: objects, now: time.Now}
}

// Run completes deletions at the start, whenever a topic is deleted and at every tick, until ctx ends.
func (f *Finisher) Run(ctx context.Context, tick time.Duration) {
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	for {
		if err := f.FinishDeletions(ctx); err != nil && ctx.Err() == nil {
			f.log.Warn("deletions are not finished: trying again at the next tick", "error", err)
		}
		if err := f.FinishTables(ctx); err != nil && ctx.Err() == nil {
			f.log.Warn("cannot drop the tables of deleted topics: trying again at the next tick", "error", err)
		}
		select {
		case <-ctx.Done():
			return
		case <-f.deletions.Deleted():
		case <-ticker.C:
		}
	}
}
