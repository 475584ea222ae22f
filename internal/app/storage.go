package app

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/metrics"
	"github.com/korvet-io/korvet/internal/storage/dictionary"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/worker"
	"github.com/korvet-io/korvet/internal/storage/worker/activity"
	"github.com/korvet-io/korvet/internal/storage/worker/compaction"
	"github.com/korvet-io/korvet/internal/storage/worker/leases"
)

// openStorage creates the storage worker, unless it is disabled. owner is this process's name in partition leases.
func (b *Broker) openStorage(p *parts, owner string) {
	p.activity = activity.NewReporter(activity.RedisStream{Client: p.localStore.Client}, b.cfg.Namespace, owner)
	p.publisher = b.publisher(p)
	w := &b.cfg.Storage.Worker
	if !w.Enabled {
		return
	}
	if !b.cfg.Broker.Enabled {
		owner = leases.StandaloneName(p.store.Cluster.Self().BootID.String(), metadata.NewestFormat)
	}
	log := b.workerLog()
	compactor := compaction.New(p.localStore, int64(w.CompactionBytes)/int64(w.CompactionThreads), b.metrics, log)
	if p.replicas != nil {
		compactor.AwaitReplicas(p.replicas)
	}
	p.announcer = b.announcer(p)
	copier := b.copier(p)
	if copier != nil {
		compactor.ShareMemory(func() int64 { return copier.Keys.Bytes() / int64(w.CompactionThreads) })
		b.metrics.WatchKeyIndex(copier.Keys.Bytes)
	}
	d := worker.Dependencies{
		Topics: p.store.Topics, TableList: p.store.Tables, Redis: p.localStore,
		Leases:       leases.Store{Client: p.localStore.Client, Replicas: p.replicas},
		Dictionaries: dictionary.RedisStore{Local: p.localStore},
		Observer:     b.metrics, Log: log, Gone: p.owner.isGone, Compactor: compactor,
		Copier: copier, Absent: p.absent, Activity: b.activityFeed(p),
	}
	if p.tier != nil {
		d.Provisioner = p.tiering.provisioner
		d.Topics = p.rewind
	}
	if p.announcer != nil {
		d.Ticked = p.announcer.Ticked
	}
	if maintainer := b.newMaintainer(p, copier, log); maintainer != nil {
		d.Maintainer = freeingMaintainer{maintainer}
	}
	p.storage = worker.NewStorage(
		worker.Settings{
			Namespace: b.cfg.Namespace, Owner: owner, Tick: w.Tick, Lease: w.Lease, Session: w.Session,
			Passes: w.CompactionThreads, HighWater: w.HighWaterPercent,
			InlineBytes: int64(b.cfg.Storage.Shared.InlineBytes),
		},
		d,
	)
	b.metrics.WatchWorker(p.workerShare)
}

// cacheUsage returns the memory of the batch cache, for metrics.
func (b *Broker) cacheUsage() metrics.CacheUsage {
	if p := b.current(); p != nil {
		return metrics.CacheUsage(p.logs.CacheUsage())
	}
	return metrics.CacheUsage{}
}

// ownerName names one start of a broker in leases.
func ownerName(n metadata.Node) string { return fmt.Sprintf("%d/%s", n.ID, n.BootID) }

// absent reports whether an owner is a broker that is no longer in the cluster.
func (p *parts) absent(owner string) bool {
	return !leases.Standalone(owner) && p.store.Healthy() &&
		!slices.ContainsFunc(p.store.Cluster.Nodes(), func(n metadata.Node) bool { return ownerName(n) == owner })
}

// wakeWorker wakes the storage worker, as when Redis has refused a write.
func (p *parts) wakeWorker() {
	if p.storage != nil {
		p.storage.Wake()
	}
}

// logStartRaised wakes the storage worker for a partition whose log start DeleteRecords has raised.
func (p *parts) logStartRaised(ref partition.Ref) {
	p.activity.Touch(ref)
	if p.storage != nil {
		p.storage.Wake(ref)
	}
}

// runBackground starts the background tasks, which run until ctx ends.
func (b *Broker) runBackground(ctx context.Context, p *parts) {
	b.running.Go(func() {
		if err := p.store.Run(ctx); errors.Is(err, metadata.ErrNewerFormat) {
			b.fail(err)
		} else if err != nil {
			b.fail(fmt.Errorf("stopping, because another broker was started with the same korvet.broker.id; "+
				"give each broker its own: %w", err))
		}
	})
	b.runAccess(ctx, p)
	b.running.Go(func() { b.watchGuards(ctx, p.guards) })
	if p.backup != nil {
		b.running.Go(func() { p.backup.Run(ctx, p.writesBackup) })
	}
	b.running.Go(func() { p.followPlacement(ctx) })
	b.running.Go(func() { p.losses.run(ctx, p.logs, p.localStore.Identity) })
	b.running.Go(func() { b.watchClock(ctx, p.localStore) })
	b.running.Go(func() { p.deletions.Run(ctx, cleanupInterval) })
	b.running.Go(func() { b.runExpiry(ctx, p, cleanupInterval) })
	if p.storage != nil {
		b.running.Go(func() { p.storage.Run(ctx) })
		b.running.Go(func() { b.publishCopyFailures(ctx, p) })
	}
	b.running.Go(func() { p.memory.Run(ctx) })
	b.runOverflow(ctx, p)
	if b.disk != nil {
		b.running.Go(func() { diskRelief{b.disk, b.child, p.wakeWorker, b.log}.run(ctx) })
	}
	b.runRemoteLog(ctx, p)
	if p.groups != nil {
		b.running.Go(func() { p.activity.Run(ctx) })
		b.running.Go(func() { p.dictionaries.Run(ctx) })
		b.running.Go(func() { p.groups.Run(ctx) })
		b.running.Go(func() { p.transactions.Run(ctx) })
		b.running.Go(func() { p.shares.dispatch.Run(ctx) })
		b.running.Go(func() { p.shares.deadLetters.run(ctx) })
	}
}

// runWorkerOnly marks a process without a broker as ready, and blocks until ctx ends.
func (b *Broker) runWorkerOnly(ctx context.Context) error {
	b.log.Info("storage worker runs", "http", b.httpListener.Addr().String(), "redis", backend.RedisAddress(b.cfg.Messages),
		"version", b.opt.Version)
	close(b.ready)
	<-ctx.Done()
	return nil
}
