package recovery

import (
	"context"
	"errors"
	"slices"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
)

// holdTopicsIfDefaultsOutdated marks all topics as unsettled if the backup has later dynamic settings. These include
// the default retention, by which the storage worker would delete records if the attempt failed before restoring it.
func (a *attempt) holdTopicsIfDefaultsOutdated(ctx context.Context) error {
	revision, err := a.backupRedis().Revision(ctx, recoveryfile.Configs)
	if err != nil {
		return err
	}

	if metadata.RevisionFollows(a.saved.Revisions[recoveryfile.Configs], revision) {
		for name := range a.redis.Topics {
			a.unsettled[metadata.TableName(name)] = true
		}
	}
	return nil
}

// restoreHashes replaces the dynamic settings, ACLs, quotas, views and users of which the backup has a later revision.
// Merging them would bring revoked access back.
func (a *attempt) restoreHashes(ctx context.Context) error {
	if a.saved == nil {
		return nil
	}
	for _, name := range []string{recoveryfile.Configs, recoveryfile.ACLs, recoveryfile.Quotas, recoveryfile.Views, recoveryfile.Users} {
		err := a.restoreHash(ctx, name)

		// Usually another process has just restored the same hash, and the second try finds nothing left to do.
		if errors.Is(err, recoveryfile.ErrHashChanged) {
			err = a.restoreHash(ctx, name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (a *attempt) restoreHash(ctx context.Context, name string) error {
	redis := a.backupRedis()
	savedRevision := a.saved.Revisions[name]
	have, revision, err := redis.ReadHash(ctx, name)
	if err != nil || revision == savedRevision {
		return err
	}

	// The backup wins only if its revision includes Redis's last write. Otherwise Redis may have been changed after the
	// rewind, and replacing the hash could undo that change, such as the removal of an ACL.
	later := metadata.RevisionFollows(savedRevision, revision)
	saved := a.saved.Hashes[name]
	if name == recoveryfile.Users {
		saved, err = a.saved.OpenUsers(a.Key)
	}

	// Users are backed up only with an encryption key. Replacing them with an empty or unreadable list would delete
	// them all.
	unavailable := name == recoveryfile.Users && (err != nil || len(saved) == 0)
	switch {
	case unavailable && later:
		a.note("repeat the latest changes with 'korvet users', and give all brokers and workers the same "+
			"korvet.storage.remote.recovery-file.encryption-key", "the latest changes to users are lost")
	case unavailable:
	case later:
		if err := redis.ReplaceHash(ctx, name, have, revision, saved, savedRevision); err != nil {
			return err
		}
		a.Log.Warn("restored from the recovery file what Redis had forgotten", "hash", name)
	case a.behindBackup() && !slices.Equal(have, saved):
		a.note("check them; to add the recovery file's entries, stop the brokers and run 'korvet recover --recovery-file "+
			a.savedAt+"'", "the %s were kept although they differ from the recovery file, which may be older", name)
	}
	return nil
}

// restoreSchemas adds the schemas that only the store has, and takes the backup's subjects if they are later.
func (a *attempt) restoreSchemas(ctx context.Context) error {
	var index map[string]string
	var savedRevision string
	if a.saved != nil {
		revision, err := a.backupRedis().Revision(ctx, recoveryfile.Schemas)
		if err != nil {
			return err
		}
		savedRevision = a.saved.Revisions[recoveryfile.Schemas]
		if a.behindBackup() || metadata.RevisionFollows(savedRevision, revision) {
			index = fieldMap(a.saved.Hashes[recoveryfile.Schemas])
		}
	}

	// This runs without a backup too. Records name their schema by id, so an id that only the store knows must not be
	// given to another schema.
	restored, err := a.Schemas.CatchUp(ctx, index, savedRevision)
	if err != nil {
		return err
	}
	if restored.Schemas > 0 {
		a.Log.Warn("restored the schemas that Redis had forgotten", "schemas", restored.Schemas)
	}
	for _, location := range restored.Corrupt {
		a.note("import the schema again under its id", "the schema %s is corrupt, and was not restored", location)
	}
	return nil
}

// restoreFormat repeats an upgrade that Redis has forgotten, so that no earlier release misreads what is restored.
func (a *attempt) restoreFormat(ctx context.Context) error {
	if !a.behindBackup() || a.saved.Format <= a.Live.Format() {
		return nil
	}
	if a.MessagesRestorer != nil {
		if err := a.MessagesRestorer.Format(ctx, a.ClusterID, a.saved.Format); err != nil {
			return err
		}
	}
	return a.Metadata.Format(ctx, a.ClusterID, a.saved.Format)
}
