package app

import (
	"context"
	"time"

	"github.com/korvet-io/korvet/internal/coordinator/groupcoord"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
)

const (
	// recoveryFileBucket is the bucket whose worker also writes the recovery file.
	recoveryFileBucket = 0
	// lastRecoveryFileTimeout bounds the recovery file that a process writes while it stops.
	lastRecoveryFileTimeout = 3 * time.Second
)

// openRecoveryFile creates the recovery file's writer, if this process has a store. It sends no request.
func (w *workerRole) openRecoveryFile() {
	p := w.parts
	c := &p.cfg.Storage.Remote.RecoveryFile
	if p.tier == nil || !c.Enabled {
		return
	}
	installation, _ := p.guards.metadata.Expected()
	settings := recoveryfile.Settings{
		ClusterID: installation.ClusterID, Generation: installation.Generation, CreatedBy: p.createdBy(),
		AlwaysServed: p.alwaysServed, Interval: c.Interval, Key: c.Key,
	}
	sources := recoveryfile.Sources{
		Redis:     recoveryfile.Redis{Client: p.redis, Namespace: p.cfg.Namespace},
		Metadata:  recoveryMetadata{p.store.Topics, p.store.Configs},
		Groups:    groupcoord.NewRedisStore(p.redis, p.cfg.Namespace, "", p.cfg.Redis.Timeout),
		LogRanges: p.localStore.LogRanges, Activity: w.activityFeed().Poll, ArchiveSchemas: p.schemas.ArchiveAll,
		Shares: p.shareStore.Read, Format: p.store.Format, Unchecked: p.rewind.Unchecked, Rewound: p.rewind.Recheck,
	}
	if p.guards.messages != p.guards.metadata {
		sources.Messages = p.messages
	}
	archive := recoveryfile.NewArchive(p.tier.Store, p.tier.NamespaceFolder())
	p.metrics.RecoveryFile.Enabled()
	w.recoveryFile = recoveryfile.NewWriter(settings, sources, archive, p.metrics.RecoveryFile, p.log.With(componentKey, "worker"))
}

// recoveryMetadata implements recoveryfile.Metadata.
type recoveryMetadata struct {
	*metadata.Topics
	*metadata.Configs
}

func (w *workerRole) writesRecoveryFile() bool {
	p := w.parts
	return w.recoveryFile != nil && w.storage.Holds(recoveryFileBucket) && p.guards.halt.Err() == nil && !p.rewind.Holding() &&
		!p.store.Cluster.CutOff()
}

// writeLastRecoveryFile saves the latest commits, in case the whole cluster is being stopped.
func (w *workerRole) writeLastRecoveryFile(ctx context.Context) {
	p := w.parts
	if !w.writesRecoveryFile() || !p.store.Healthy() || p.objectStore.failing.Load() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, lastRecoveryFileTimeout)
	defer cancel()
	if err := w.recoveryFile.Flush(ctx); err != nil {
		p.log.Warn("stopping: the latest changes are not in the recovery file", "error", err)
	}
}
