package app

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/metrics"
	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
	"github.com/korvet-io/korvet/internal/storage/dictionary"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/segmentevents"
	"github.com/korvet-io/korvet/internal/storage/topicbucket"
	"github.com/korvet-io/korvet/internal/storage/worker"
	"github.com/korvet-io/korvet/internal/storage/worker/activity"
	"github.com/korvet-io/korvet/internal/storage/worker/compaction"
	"github.com/korvet-io/korvet/internal/storage/worker/leases"
	"github.com/korvet-io/korvet/internal/storage/worker/uncopied"
)

// workerRole holds the storage worker, and the other background work that belongs to its buckets.
type workerRole struct {
	parts     *parts
	storage   *worker.Storage
	uncopied  *uncopied.Tracker
	announcer *segmentevents.Announcer // nil without a remote tier
	peers     *copyPeers               // nil without a remote tier

	recoveryFile *recoveryfile.Writer // nil: this process never writes the recovery file

	copyRequests activity.CopyRequests
}

// newWorkerRole sends no request.
func newWorkerRole(p *parts) *workerRole {
	w := &workerRole{parts: p}
	w.announcer = w.newAnnouncer()
	w.uncopied = w.newUncopiedTracker()
	w.openStorage()
	w.openRecoveryFile()
	return w
}

// run starts the worker's background tasks, which run until ctx ends.
func (w *workerRole) run(ctx context.Context) {
	running := &w.parts.running
	running.Go(func() { w.storage.Run(ctx) })
	running.Go(func() { w.uncopied.Run(ctx) })
	running.Go(func() { w.publishCopyFailures(ctx) })
	if w.peers != nil {
		running.Go(func() { w.peers.serve(ctx, w.storage.Copier) })
	}
	if w.announcer != nil {
		running.Go(func() { w.announcer.Run(ctx) })
	}
	if w.recoveryFile != nil {
		running.Go(func() { w.recoveryFile.Run(ctx, w.writesRecoveryFile) })
	}
}

// openStorage creates the storage worker.
func (w *workerRole) openStorage() {
	p := w.parts
	c := &p.cfg.Storage.Worker
	log := p.workerLog()
	bytesPerThread := int64(c.CompactionBytes) / int64(c.CompactionThreads)
	compactor := compaction.New(p.localStore, bytesPerThread, p.metrics.Compaction, log)
	if p.replicas != nil {
		compactor.AwaitReplicas(p.replicas)
	}
	copier := w.newCopier()
	if copier != nil {
		compactor.ShareMemory(func() int64 { return copier.Keys.Bytes() / int64(c.CompactionThreads) })
		p.metrics.Upkeep.WatchKeyIndex(copier.Keys.Bytes)
	}
	d := worker.Dependencies{
		Topics: p.store.Topics, TableList: p.store.Tables, Redis: p.localStore,
		Leases:       leases.Store{Client: p.localStore.Client, Replicas: p.replicas},
		Dictionaries: dictionary.RedisStore{Local: p.localStore},
		Observer:     p.metrics.Worker, Log: log, Gone: p.owner.isGone, Compactor: compactor,
		Copier: copier, Absent: w.absent, Activity: w.activityFeed(), CopyRequests: &w.copyRequests,
		Statuses: w.uncopied,
	}
	if p.tier != nil {
		d.Provisioner = p.provisioner
		d.Topics = p.rewind
	}
	if w.announcer != nil {
		d.Ticked = w.announcer.Ticked
	}
	if maintainer := w.newMaintainer(copier, log); maintainer != nil {
		d.Maintainer = freeingMaintainer{maintainer}
	}
	w.storage = worker.NewStorage(
		worker.Settings{
			Namespace: p.cfg.Namespace, Owner: w.name(), Tick: c.Tick, Lease: c.Lease, Session: c.Session,
			Passes: c.CompactionThreads, HighWater: c.HighWaterPercent,
			InlineBytes: int64(p.cfg.Storage.Shared.InlineBytes),
		},
		d,
	)
	p.metrics.Worker.WatchWorker(w.share)
}

func (w *workerRole) newUncopiedTracker() *uncopied.Tracker {
	p := w.parts
	feed := w.activityFeed()
	feed.Requests = nil // the worker's own feed delivers them

	return uncopied.NewTracker(uncopied.Sources{
		Namespace: p.cfg.Namespace, Topics: p.store.Topics.All, Activity: feed.Poll,
		ReadStatuses: p.localStore.ReadStatuses, Now: time.Now,
		Owns:   func(topic string) bool { return w.storage.Owns(topic) },
		Leased: func(topic string) bool { return w.storage.Holds(topicbucket.Of(topic)) },
	})
}

// name names this start of the worker in leases.
func (w *workerRole) name() string {
	self := w.parts.store.Cluster.Self()
	if !w.parts.cfg.Broker.Enabled {
		return leases.StandaloneName(self.BootID.String(), metadata.NewestFormat)
	}
	return ownerName(self)
}

// ownerName names one start of a broker in leases.
func ownerName(n metadata.Node) string { return fmt.Sprintf("%d/%s", n.ID, n.BootID) }

// absent reports whether an owner is a broker that is no longer in the cluster.
func (w *workerRole) absent(owner string) bool {
	p := w.parts
	return !leases.Standalone(owner) && p.store.Healthy() &&
		!slices.ContainsFunc(p.store.Cluster.Nodes(), func(n metadata.Node) bool { return ownerName(n) == owner })
}

// activityFeed returns the brokers' reports for this process's worker.
func (w *workerRole) activityFeed() *activity.Feed {
	p := w.parts
	feed := activity.NewFeed(activity.RedisStream{Client: p.localStore.Client}, p.cfg.Namespace,
		func(ctx context.Context) (names []string) {
			if !p.cfg.Broker.Enabled { // only a broker's heartbeat lists the brokers
				p.store.Cluster.Revalidate(ctx)
			}
			for _, n := range p.store.Cluster.Nodes() {
				names = append(names, ownerName(n))
			}
			return names
		})
	feed.Requests = &w.copyRequests
	return feed
}

// share describes the storage worker's buckets and backlogs, for metrics.
func (w *workerRole) share() metrics.WorkerShare {
	p := w.parts
	share := metrics.WorkerShare{Buckets: w.storage.Buckets()}
	w.storage.Backlogs(func(ref partition.Ref, b redisstream.Backlog) {
		if t := topicNamed(p.store, ref.Topic); t != nil && t.ID == ref.ID {
			share.Backlogs = append(share.Backlogs, metrics.Backlog{
				Topic: ref.Topic, Partition: ref.Partition, LastReconciled: b.LastReconciled, Offsets: b.Offsets,
				L0Bytes: b.L0Bytes, Age: b.Age,
			})
		}
	})

	for _, age := range w.uncopied.Ages() {
		share.Uncopied = append(share.Uncopied, metrics.Uncopied(age))
	}
	return share
}
