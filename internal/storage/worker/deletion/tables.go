package deletion

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/metadata"
)

// lateWriteWindow is how long a dropped table is cleared again and again. A paused storage worker may still write to
// it, up to ten minutes after it read the table.
const lateWriteWindow = 15 * time.Minute

// orphanGrace is how long a table's topic must be missing before the table is dropped. A restore may bring back the
// table before its topic.
const orphanGrace = time.Minute

// TableList is the registry of the remote tier's tables. Its methods are safe for concurrent use.
type TableList interface {
	TableOf(topic uuid.UUID) (metadata.Table, bool)
	// FindTable is TableOf without the cache.
	FindTable(ctx context.Context, topic uuid.UUID) (metadata.Table, bool, error)
	Tables() []metadata.Table
	// TopicGone reports whether a table's topic no longer exists and has no pending deletion. In doubt it returns
	// false.
	TopicGone(ctx context.Context, t metadata.Table) (bool, error)
	// TopicDeleted reports whether the deletion of a topic is on record.
	TopicDeleted(ctx context.Context, topic uuid.UUID) (bool, error)
	// DropTable detaches a table from its topic and adds it to DroppedTables. It is idempotent.
	DropTable(ctx context.Context, t metadata.Table) error
	DroppedTables() []metadata.Table
	// ForgetTable removes a table from DroppedTables. It is idempotent.
	ForgetTable(ctx context.Context, t metadata.Table) error
}

// Objects deletes the files of dropped tables. Clear is idempotent, and several processes may call it concurrently.
type Objects interface {
	Clear(ctx context.Context, t metadata.Table) error
}

// tableCleanup is the state for deleting tables that no longer have a topic.
type tableCleanup struct {
	list          TableList
	objects       Objects              // nil without a remote tier: another process deletes the files
	orphanedSince map[string]time.Time // by table location: when its topic was first found missing
	now           func() time.Time
	failing       bool // the last deletion of files failed, which was logged
	warnedNoTier  bool // the missing remote tier was logged
}

// dropTableOf drops the table of a topic that is being deleted.
func (f *Finisher) dropTableOf(ctx context.Context, topic uuid.UUID) error {
	if f.tables.list == nil {
		return nil
	}
	t, ok, err := f.tables.list.FindTable(ctx, topic)
	if err != nil || !ok {
		return err
	}
	return f.tables.list.DropTable(ctx, t)
}

// FinishTables deletes the files of tables that no longer have a topic. It logs failures of the object store, and
// returns all others.
func (f *Finisher) FinishTables(ctx context.Context) error {
	d := &f.tables
	if d.list == nil {
		return nil
	}
	errs := []error{f.dropOrphans(ctx)}
	if d.objects == nil {
		if all := d.list.Tables(); len(all) > 0 && !d.warnedNoTier {
			d.warnedNoTier = true
			f.log.Warn("topics have remote storage and korvet.storage.remote.path is not set here: "+
				"this process cannot read or write their tables; give it the same path as the other brokers",
				"tables", len(all), "topic", all[0].Topic)
		}
		return errors.Join(errs...)
	}
	var failed []error
	for _, t := range d.list.DroppedTables() {
		if f.Hold.Active(ctx) {
			break
		}
		if err := d.objects.Clear(ctx, t); err != nil {
			failed = append(failed, err)
			continue
		}
		if d.now().Sub(time.UnixMilli(t.DroppedMs)) < lateWriteWindow {
			continue
		}
		if err := d.list.ForgetTable(ctx, t); err != nil {
			errs = append(errs, err)
			continue
		}
		f.log.Info("table is deleted", "table", t.Name, "topic", t.Topic, "location", t.Location)
	}
	f.logStoreFailure(ctx, errors.Join(failed...))
	return errors.Join(errs...)
}

// logStoreFailure logs only when deletions start or stop failing, since an outage can last long.
func (f *Finisher) logStoreFailure(ctx context.Context, err error) {
	if failing := err != nil && ctx.Err() == nil; failing != f.tables.failing {
		f.tables.failing = failing
		if failing {
			f.log.Warn("cannot delete the files of dropped tables: trying again at each tick", "error", err)
		} else {
			f.log.Info("deleting the files of dropped tables works again")
		}
	}
}

// dropOrphans drops tables that were reserved while their topic was being deleted, so that the deletion missed them. A
// topic that is merely missing keeps its table, because Redis may have lost its entry.
func (f *Finisher) dropOrphans(ctx context.Context) error {
	d := &f.tables
	before := d.orphanedSince
	d.orphanedSince = map[string]time.Time{}
	var errs []error
	for _, t := range d.list.Tables() {
		gone, err := d.list.TopicGone(ctx, t)
		if err != nil {
			errs = append(errs, err)
		}
		if !gone {
			continue
		}
		deleted, err := d.list.TopicDeleted(ctx, t.TopicID)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		since, known := before[t.Location]
		if !known && !deleted {
			f.log.Warn("a table's topic is missing and no deletion is on record: "+
				"the table is kept, and korvet recover restores the topic",
				"topic", t.Topic, "id", t.TopicID, "location", t.Location)
		}
		if !known {
			since = d.now()
		}
		d.orphanedSince[t.Location] = since
		if !deleted || d.now().Sub(since) < orphanGrace {
			continue
		}
		if err := d.list.DropTable(ctx, t); err != nil {
			errs = append(errs, fmt.Errorf("drop table of deleted topic %s, id %s: %w", t.Topic, t.TopicID, err))
		}
	}
	return errors.Join(errs...)
}
