package recovery

import (
	"context"
	"errors"
	"path"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// This file repeats the drop of a table that Redis has forgotten. The table's files are gone, so a topic that still
// pointed at it could neither be read from its start nor be copied.

// wasDropped reports whether the table that Redis has for a topic was deleted on purpose, wholly or in part. A table
// that is merely missing does not count, because the store may be the one that has lost data.
func (a *attempt) wasDropped(ctx context.Context, v *versions) (bool, error) {
	if v.entry == nil {
		return false, nil
	}
	at, recorded := a.listing.Drops.Of(*v.entry)
	if !recorded && !a.isMarkedDeleting(v.entry) { // releases before 0.8.0 leave only the mark
		return false, nil
	}

	current, err := a.rereadTable(ctx, v.entry)
	if err != nil {
		return false, err
	}
	if a.isAbsent(v.entry, current) {
		return true, nil
	}

	// The deletion never began, or an operator has put the files back. The record must not pass a later loss of the table
	// off as a deletion. A recent one stays, because its process may be about to go on.
	if time.Since(at) > dropSettles {
		_ = a.Archive().WithdrawDrop(ctx, a.ClusterID, *v.entry) // a read-only store must not hold the topic back
	}
	return false, nil
}

func (a *attempt) isMarkedDeleting(entry *metadata.Table) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	f := a.tables[path.Base(entry.Location)]
	return f != nil && f.About.Deleting
}

// repeatDrop deletes a topic again, or else takes its dropped table away from it.
func (a *attempt) repeatDrop(ctx context.Context, v *versions) error {
	deleted, err := a.readDrop(ctx, v)
	if err != nil {
		return err
	}

	// A topic that has all its records in Redis stays: an operator may have restored a snapshot to get it back.
	successor := v.tableOf(v.have.ID)
	if deleted && successor == nil && (v.entry.MayHave(0) || a.isShared(v.have)) {
		done, err := a.deleteUnlessUsed(ctx, v)
		if done || err != nil {
			return err
		}
	}

	// A successor that the logs have diverged from is not attached, so its offsets say nothing about them.
	if successor != nil {
		fits, err := a.tableFits(ctx, v, successor)
		if err != nil {
			return err
		}
		if !fits {
			successor = nil
		}
	}

	// The table's entry is removed last, because it is what makes the next attempt repeat these steps.
	if err := a.detachLogs(ctx, v.have, v.entry.Location, successor); err != nil {
		return err
	}
	if err := a.updateTopic(ctx, v); err != nil {
		return err
	}
	if deleted {
		a.noteReturn(v)
	} else {
		a.note("check its settings with 'korvet topics describe "+v.name+"'",
			"the table of topic %s had been deleted, so the records that only that table held have left the log again", v.name)
	}

	// A topic whose tier is off is left to the storage worker, which also removes its references to L0 objects.
	if err := a.Live.Topics.RefreshTopics(ctx); err != nil {
		return err
	}
	restored, err := a.Live.Topics.TopicByID(ctx, v.have.ID)
	if err != nil || deletesTier(restored) {
		return err
	}
	return a.Live.Tables.DropTable(ctx, *v.entry)
}

// readDrop reports whether a table was dropped together with its topic. If not, the record's definition of the topic
// replaces an earlier one from the recovery file.
func (a *attempt) readDrop(ctx context.Context, v *versions) (deleted bool, _ error) {
	if _, recorded := a.listing.Drops.Of(*v.entry); !recorded {
		return false, nil
	}
	drop, err := a.Archive().ReadDrop(ctx, a.ClusterID, *v.entry)
	switch {
	case errors.Is(err, recoveryfile.ErrCorrupt):
		return false, nil
	case err != nil:
		return false, err
	case drop.Topic == nil:
		return true, nil
	}

	if v.saved != nil && v.saved.ID == drop.Topic.ID {
		if v.saved.Version >= drop.Topic.Version {
			return false, nil
		}
		copy(drop.Topic.Logs, v.saved.Logs)
	}
	v.saved = drop.Topic
	return false, nil
}

func (a *attempt) deleteUnlessUsed(ctx context.Context, v *versions) (deleted bool, _ error) {
	used, err := a.usedSinceDrop(ctx, v)
	if used || err != nil {
		return false, err
	}
	return true, a.deleteAgain(ctx, v)
}

// usedSinceDrop reports whether a topic has taken records after its deletion, as it can while the store is down. Such
// records were acknowledged, so the topic must stay. Leader epochs follow the clock, and a rewind begins a new one.
func (a *attempt) usedSinceDrop(ctx context.Context, v *versions) (bool, error) {
	at, recorded := a.listing.Drops.Of(*v.entry)
	if !recorded {
		return false, nil
	}

	logs, err := a.readLogs(ctx, v.have)
	return slices.ContainsFunc(logs, func(l claimedLog) bool {
		return endAt(&l.PartitionStatus, epochAt(at.UnixMilli())) < redisstream.EndOffset(l.LastSeq)
	}), err
}

// completeDrop is repeatDrop for a Cluster whose shard with the tables remembers a drop that other shards may have
// forgotten.
func (a *attempt) completeDrop(ctx context.Context, v *versions) error {
	deleted, err := a.Metadata.Deleted(ctx, v.have.ID)
	if err != nil {
		return err
	}
	if deleted {
		return a.deleteAgain(ctx, v)
	}

	if err := a.detachLogs(ctx, v.have, "", nil); err != nil {
		return err
	}
	return a.updateTopic(ctx, v)
}

func (c *CatchUp) isShared(t *metadata.Topic) bool {
	return c.Schema.Effective(t.Name, t.Configs).Layout == record.SharedLayout
}

// deletesTier reports whether a topic's settings ask for its remote data to be deleted.
func deletesTier(t *metadata.Topic) bool {
	return !t.Config.RemoteStorage && t.Config.RemoteDeleteOnDisable
}
