package app

import (
	"context"
	"time"

	"github.com/korvet-io/korvet/internal/backup"
	"github.com/korvet-io/korvet/internal/coordinator/groupcoord"
	"github.com/korvet-io/korvet/internal/metadata"
)

const (
	// backupBucket is the bucket whose worker also writes the backup.
	backupBucket = 0
	// lastBackupTimeout bounds the backup that a process writes while it stops.
	lastBackupTimeout = 3 * time.Second
)

// openBackup creates the backup writer, if this process has a store and a storage worker. It sends no request.
func (b *Broker) openBackup(p *parts) {
	c := &b.cfg.Storage.Remote.Backup
	if p.tier == nil || p.storage == nil || !c.Enabled {
		return
	}
	installation, _ := p.guards.metadata.Expected()
	settings := backup.Settings{
		ClusterID: installation.ClusterID, Generation: installation.Generation, CreatedBy: "korvet " + b.opt.Version,
		Interval: c.Interval, Key: c.Key,
	}
	sources := backup.Sources{
		Redis:     backup.Redis{Client: p.redis, Namespace: b.cfg.Namespace},
		Metadata:  backupMetadata{p.store.Topics, p.store.Configs},
		Groups:    groupcoord.NewRedisStore(p.redis, b.cfg.Namespace, "", b.cfg.Redis.Timeout),
		LogRanges: p.localStore.LogRanges, Activity: b.activityFeed(p).Poll, ArchiveSchemas: p.schemas.ArchiveAll,
		Shares: p.shares.store.Read, Format: p.store.Format, Rewound: p.rewind.Recheck,
	}
	archive := backup.NewArchive(p.tier.Store, p.tier.NamespaceFolder())
	p.backup = backup.NewWriter(settings, sources, archive, b.metrics, b.log.With(componentKey, "worker"))
}

// backupMetadata implements backup.Metadata.
type backupMetadata struct {
	*metadata.Topics
	*metadata.Configs
}

func (p *parts) writesBackup() bool {
	return p.backup != nil && p.storage.Holds(backupBucket) && p.guards.halt.Err() == nil && !p.rewind.Holding() &&
		!p.store.Cluster.CutOff()
}

// writeLastBackup saves the latest commits, in case the whole cluster is being stopped.
func (b *Broker) writeLastBackup(ctx context.Context, p *parts) {
	if !p.writesBackup() || !p.store.Healthy() || b.storeFailing.Load() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, lastBackupTimeout)
	defer cancel()
	if err := p.backup.Flush(ctx); err != nil {
		b.log.Warn("stopping: the latest changes were not backed up", "error", err)
	}
}
