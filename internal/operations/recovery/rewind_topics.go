package recovery

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
	"github.com/korvet-io/korvet/internal/storage/remote"
)

const (
	// backupDelay is how long a new topic may be missing from a backup that is written after its creation.
	backupDelay = 3 * time.Second
	// appendLead is how far a leader's append times may be ahead of the clock.
	appendLead = time.Minute
)

// versions is what Redis and the store know of one topic name. Any part may be nil.
type versions struct {
	name   string
	have   *metadata.Topic     // the topic in Redis
	entry  *metadata.Table     // the table that Redis has registered for that topic
	saved  *recoveryfile.Topic // the topic in the backup, or in a later drop record
	tables []*remote.Found     // the tables in the store that are readable, and not being deleted

	returned bool // noteReturn has reported it
}

// restoreTopics settles every topic name. A failure of one does not hold up the others.
func (a *attempt) restoreTopics(ctx context.Context) error {
	// Changes go through the process's caches, and are refused if its last heartbeat failed.
	if err := a.Live.Heartbeat(ctx); err != nil {
		return err
	}

	all, blocked := a.groupByName()
	problems := make([]error, len(all))
	_ = inParallel(ctx, len(all), func(ctx context.Context, i int) error { // errors are in problems
		if !blocked[metadata.TableName(all[i].name)] {
			problems[i] = a.restoreTopic(ctx, all[i])
		}
		return nil
	})

	// Every name has now been examined, so only those that were blocked or have failed stay held back.
	a.examined = true
	clear(a.unsettled)
	maps.Copy(a.unsettled, blocked)
	for i, err := range problems {
		if err != nil {
			a.unsettled[metadata.TableName(all[i].name)] = true
			problems[i] = fmt.Errorf("restore topic %s: %w", all[i].name, err)
		}
	}
	return errors.Join(errors.Join(problems...), a.resumeTableDeletions(ctx))
}

// groupByName collects what Redis, the backup and the tables know of each topic name. It also returns the names that
// cannot be settled, because a table that Redis does not know is unreadable.
func (a *attempt) groupByName() (all []*versions, blocked map[string]bool) {
	byName := map[string]*versions{}
	named := func(name string) *versions {
		if byName[name] == nil {
			byName[name] = &versions{name: name}
		}
		return byName[name]
	}
	for name, t := range a.redis.Topics {
		named(name).have = t
	}
	for i, table := range a.redis.Tables {
		if v := named(table.Topic); v.have != nil && v.have.ID == table.TopicID {
			v.entry = &a.redis.Tables[i]
		}
	}
	if a.saved != nil {
		for i := range a.saved.Topics {
			named(a.saved.Topics[i].Name).saved = &a.saved.Topics[i]
		}
	}

	blocked = map[string]bool{}
	known := knownTables(a.redis)
	accounted := a.accountedFolders()
	for folder, f := range a.tables {
		switch {
		case f == nil:
		case mayBecomeReadable(f) && !known(folder):
			// This table may hold the topic's latest records. Going on without it could reuse their offsets.
			blocked[f.Name] = true
			a.unreadable = append(a.unreadable, fmt.Errorf("read the table at %s: %w", f.Location, f.Err))
		case f.Err != nil, f.About.Deleting:
		// Redis is deleting this table. Restoring it would undo a deletion that was asked for.
		case accounted[folder] && !named(f.Topic).owns(f):
		default:
			named(f.Topic).tables = append(named(f.Topic).tables, f)
		}
	}
	return slices.Collect(maps.Values(byName)), blocked
}

// owns reports whether Redis has a table as the topic's.
func (v *versions) owns(f *remote.Found) bool {
	return v.entry != nil && path.Base(v.entry.Location) == path.Base(f.Location)
}

// resumeTableDeletions has the worker finish the deletions of tables that Redis has never heard of.
func (a *attempt) resumeTableDeletions(ctx context.Context) error {
	known := knownTables(a.redis)
	for folder, f := range a.tables {
		if f == nil || f.Err != nil || !f.About.Deleting || known(folder) || a.listing.Shared {
			continue
		}
		if err := a.Metadata.DroppedTable(ctx, f.Table); err != nil {
			return err
		}
	}
	return nil
}

func (a *attempt) restoreTopic(ctx context.Context, v *versions) error {
	id, err := a.latestID(ctx, v)
	switch {
	case err != nil || id == uuid.Nil:
		return err
	case v.have == nil || v.have.ID != id:
		return a.createTopic(ctx, v, id)
	case a.redis.Deleting[id]:
		return nil
	case v.saved == nil && a.behindBackup() && !v.have.Internal():
		// The later backup lacks this topic, which may have been deleted. It is deleted again only if its table is gone
		// too. Otherwise it stays: an operator may have restored an old snapshot to get it back.
		gone, err := a.tableGone(ctx, v)
		if err != nil {
			return err
		}
		if gone && v.tableOf(id) == nil {
			done, err := a.deleteUnlessUsed(ctx, v)
			if done || err != nil {
				return err
			}
		}
		if time.UnixMilli(v.have.CreatedMs).Add(backupDelay).Before(a.saved.Time) {
			a.noteReturn(v)
		}
	}
	return a.keepTopic(ctx, v)
}

// keepTopic settles a name for which Redis has the latest topic.
func (a *attempt) keepTopic(ctx context.Context, v *versions) error {
	if err := a.restoreSharedStarts(ctx, v); err != nil {
		return err
	}

	dropped, err := a.wasDropped(ctx, v)
	lacksTable := topicconfig.Tiered(v.have.Configs) && v.entry == nil && v.tableOf(v.have.ID) == nil
	switch {
	case err != nil:
		return err
	case dropped:
		return a.repeatDrop(ctx, v)
	case lacksTable && a.listing.Drops.HasTopic(v.have.ID):
		return a.completeDrop(ctx, v)
	}
	return a.updateTopic(ctx, v)
}

func (a *attempt) noteReturn(v *versions) {
	if !v.returned {
		a.note("delete it again if it is not needed", "the deleted topic %s has returned", v.name)
	}
	v.returned = true
}

func (a *attempt) deleteAgain(ctx context.Context, v *versions) error {
	a.Log.Warn("Redis had forgotten the deletion of a topic: deleting it again", "topic", v.name, "id", v.have.ID)
	return a.deleteTopic(ctx, v.have)
}

// latestID returns the id of the name's latest topic that is not known to be deleted, or uuid.Nil.
func (a *attempt) latestID(ctx context.Context, v *versions) (latest uuid.UUID, err error) {
	if v.have != nil {
		latest = v.have.ID
	}

	// The backup's topic counts only if the backup, or the topic's id, is later than what Redis knows. An older backup
	// may still list a topic that has been deleted since.
	var candidates []uuid.UUID
	if v.saved != nil && (a.behindBackup() || v.saved.ID.String() > a.redis.LastID) {
		candidates = append(candidates, v.saved.ID)
	}
	for _, f := range v.tables {
		// If another cluster uses the same folder, the table may be that cluster's, and both would write to it.
		if !a.listing.Shared {
			candidates = append(candidates, f.TopicID)
		}
	}

	// Topic ids rise with time, so the highest one is the latest. A table outlives its topic for a while, and must not
	// bring back a topic whose deletion is on record.
	for _, id := range candidates {
		if id.String() <= latest.String() || a.redis.Deleting[id] {
			continue
		}
		deleted, err := a.Metadata.Deleted(ctx, id)
		if err != nil {
			return uuid.Nil, err
		}
		if !deleted {
			latest = id
		}
	}
	return latest, nil
}

// tableOf returns the table of a topic id: the one that Redis has, or else the one that was changed last, or nil.
func (v *versions) tableOf(id uuid.UUID) (found *remote.Found) {
	for _, f := range v.tables {
		switch {
		case f.TopicID != id:
		case v.owns(f):
			return f
		case found == nil || isNewer(f, found):
			found = f
		}
	}
	return found
}

func (a *attempt) deleteTopic(ctx context.Context, t *metadata.Topic) error {
	err := a.Live.Topics.DeleteAgain(ctx, t)
	if errors.Is(err, metadata.ErrUnknownTopic) {
		return nil
	}
	if err == nil {
		a.audit("delete", "topic", t.Name)
	}
	return err
}
