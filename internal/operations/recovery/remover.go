package recovery

import (
	"context"
	"errors"
	"time"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
)

const (
	// dropLifetime is how long a drop record is kept at least. For an older snapshot of Redis, the recovery file suffices.
	dropLifetime = 24 * time.Hour
	// dropSettles is the time after which a drop counts as being on Redis's disk. It also spaces the pruning of records.
	dropSettles = 10 * time.Minute
)

// Comparison is the part of rewind.Watcher that a TableRemover uses.
type Comparison interface {
	Await(ctx context.Context) error
	Compared() bool
	Recheck()
}

// TableRemover deletes the files of dropped tables, so that CatchUp can repeat a drop that Redis forgets. It is not safe
// for concurrent use, but several processes may run one each.
type TableRemover struct {
	Live       *metadata.Store
	Archive    *recoveryfile.Archive
	Comparison Comparison
	// DeleteFiles is remote.Tier.Clear.
	DeleteFiles func(context.Context, metadata.Table) error

	recorded map[metadata.Table]bool // since pruned
	pruned   time.Time
}

// Clear records a table's drop in the store, and then deletes its files. It is idempotent.
func (r *TableRemover) Clear(ctx context.Context, t metadata.Table) error {
	// The caller's list of dropped tables may be from before a rewind.
	if inUse, err := r.inUse(ctx, t); inUse || err != nil {
		return err
	}

	// A store that refuses the record must not keep the files for ever, because it may be full.
	err := r.record(ctx, t)
	if err != nil && time.Since(time.UnixMilli(t.DroppedMs)) < dropSettles {
		return err
	}
	errFiles := r.DeleteFiles(ctx, t)

	// If Redis was rewound meanwhile, its comparison with the store may have found the table still intact.
	inUse, err := r.inUse(ctx, t)
	if inUse || err != nil {
		err = errors.Join(err, r.Comparison.Await(ctx))
		r.Comparison.Recheck()
	}
	return errors.Join(errFiles, err)
}

func (r *TableRemover) inUse(ctx context.Context, t metadata.Table) (bool, error) {
	current, _, err := r.Live.Tables.FindTable(ctx, t.TopicID)
	return current.Location == t.Location, err
}

func (r *TableRemover) record(ctx context.Context, t metadata.Table) error {
	if r.recorded[t] {
		return nil
	}
	r.prune(ctx)

	// Another process may have dropped the table, for a change that this one's cache still lacks.
	if err := r.Live.Topics.RefreshTopics(ctx); err != nil {
		return err
	}
	var drop recoveryfile.Drop
	switch topic, err := r.Live.Topics.TopicByID(ctx, t.TopicID); {
	case err == nil:
		drop.Topic = definitionOf(topic)
	case !errors.Is(err, metadata.ErrUnknownTopicID):
		return err
	}

	if err := r.Archive.RecordDrop(ctx, r.Live.Cluster.ID(), t, drop); err != nil {
		return err
	}
	if r.recorded == nil {
		r.recorded = map[metadata.Table]bool{}
	}
	r.recorded[t] = true
	return nil
}

// prune deletes old records, but none that a comparison has yet to read after a long outage.
func (r *TableRemover) prune(ctx context.Context) {
	if time.Since(r.pruned) < dropSettles || !r.Comparison.Compared() {
		return
	}

	r.pruned = time.Now()
	clear(r.recorded)
	_ = r.Archive.PruneDrops(ctx, r.Live.Cluster.ID(), r.pruned.Add(-dropLifetime)) // a later drop tries again
}

func definitionOf(t *metadata.Topic) *recoveryfile.Topic {
	configs, pins := topicconfig.SplitPins(t.Configs)
	return &recoveryfile.Topic{
		Name: t.Name, ID: t.ID, Configs: configs, Pinned: pins, Version: t.Version,
		Logs: make([]recoveryfile.Bounds, t.Partitions),
	}
}
