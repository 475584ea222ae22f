package direct

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/objstore/movestate"
	"github.com/korvet-io/korvet/internal/operations/backup"
	"github.com/korvet-io/korvet/internal/operations/backup/repository"
	"github.com/korvet-io/korvet/internal/operations/backup/topicrestore"
	"github.com/korvet-io/korvet/internal/redis/redisproc"
)

// RestoreTopic restores one topic of a backup into the running cluster of the settings. It runs a Redis server in
// dir, which must be empty. out is as in datadir.Options.
func RestoreTopic(
	ctx context.Context, c *config.Config, steps *backup.Restoration, o topicrestore.Options, dir string, out io.Writer,
) (*topicrestore.Result, error) {
	if backend.AwaitsChild(c.Redis) {
		return nil, errors.New("the broker or its Redis is not running, or its data directory belongs to another user: " +
			"run this as its user while it runs")
	}
	s, err := openWithOptionalStore(ctx, c)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	if err := s.checkRestoreTarget(ctx, steps.Manifest); err != nil {
		return nil, err
	}

	target, closeTarget, err := s.restoreCluster(c)
	if err != nil {
		return nil, err
	}
	defer closeTarget()

	r := &topicrestore.Restore{Options: o, Config: c, Target: target, Progress: steps.Progress}
	closeBackup, err := openBackup(ctx, steps, r, dir, out)
	if err != nil {
		return nil, backup.ExplainDamage(err)
	}
	defer closeBackup()

	change := Change("restore", "topic", o.Name).With("backup", steps.Manifest.ID).With("from_topic", o.Topic)
	AuditStart(ctx, c, change)
	result, err := r.Run(ctx)
	Audit(ctx, c, change, err)
	return result, backup.ExplainDamage(err)
}

// checkRestoreTarget checks that the settings name a whole installation, which can read all that the backup may hold.
func (s *Storage) checkRestoreTarget(ctx context.Context, m *repository.Manifest) error {
	target, err := s.origin(ctx)
	switch {
	case err != nil:
		return err
	case m.StorageFormat > metadata.NewestFormat:
		return fmt.Errorf("the backup needs a later release of korvet, such as %q", m.CreatedBy)
	case target.StorageFormat < metadata.OldestFormat:
		return fmt.Errorf("the cluster has the storage format %d: start its brokers with this version of korvet first; "+
			"see 'korvet docs guides/upgrading'", target.StorageFormat)
	case m.StorageFormat > target.StorageFormat:
		return fmt.Errorf("the backup has the storage format %d, and the cluster %d: run 'korvet upgrade' first",
			m.StorageFormat, target.StorageFormat)
	}
	return nil
}

// restoreCluster describes the storage to package topicrestore. c has the defaults of its topics.
func (s *Storage) restoreCluster(c *config.Config) (cluster topicrestore.Cluster, closeCluster func(), err error) {
	cluster.Schemas = s.schemaStore()
	if s.Store != nil {
		cluster.Store = s.Place()
	}
	cluster.Settings, err = backend.TopicSchema(c)
	if err != nil {
		return cluster, nil, err
	}

	cluster.Target, closeCluster, err = s.recoveryTarget("")
	return cluster, closeCluster, err
}

// openBackup loads the backup's snapshot into a temporary Redis server, and gives it to the restore.
func openBackup(
	ctx context.Context, steps *backup.Restoration, r *topicrestore.Restore, dir string, out io.Writer,
) (closeAll func(), _ error) {
	binary, err := redisproc.System(out).Ensure(ctx)
	if err != nil {
		return nil, err
	}
	if err := steps.ExtractRedis(ctx, dir); err != nil {
		return nil, fmt.Errorf("copy Redis's files to a temporary directory, which TMPDIR chooses: %w", err)
	}

	// If the machine runs out of memory, the kernel should end this command or its server, and not the cluster's Redis.
	_ = os.WriteFile("/proc/self/oom_score_adj", []byte("1000"), 0) // Only Linux has the file.

	original := *r.Config
	original.Namespace = steps.Manifest.Namespace
	s, _, closeAll, err := loadSnapshot(ctx, &original, steps, binary, dir)
	if err != nil {
		return nil, err
	}

	if err := s.describeBackup(ctx, steps, r); err != nil {
		closeAll()
		return nil, err
	}
	return closeAll, nil
}

// describeBackup sets the parts of a restore that read the backup. s has loaded its snapshot.
func (s *Storage) describeBackup(ctx context.Context, steps *backup.Restoration, r *topicrestore.Restore) (err error) {
	if err := steps.CheckRedis(ctx, s.backupRedis()); err != nil {
		return err
	}
	r.View, err = steps.ViewTier(ctx, s.backupRedis())
	if err != nil {
		return err
	}

	// Whether a topic counts as tiered depends on its cluster's store.
	original := *r.Config
	original.Storage.Remote.Path = steps.Manifest.Folder
	r.Backup, _, err = s.restoreCluster(&original) // With one Redis, there is nothing to close.
	r.Backup.Store = movestate.Place{Store: r.View, Folder: steps.Manifest.Folder}
	return err
}
