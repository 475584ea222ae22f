package app

import (
	"context"
	"time"

	"github.com/korvet-io/korvet/internal/storage/l0"
	"github.com/korvet-io/korvet/internal/storage/worker/collection"
)

const (
	// uploadBufferBytes is what the object store's client buffers for one PUT.
	uploadBufferBytes = 8 << 20
	// objectBytes is the size at which an L0 object is uploaded without waiting for the flush interval.
	objectBytes = 8 << 20
	// uploadTimeout bounds the PUT of an L0 object, including retries.
	uploadTimeout = 10 * time.Second
	// collectorBucket is the bucket whose worker also collects L0 objects, for all topics.
	collectorBucket = 0
)

// sharedStore is this process's access to L0 objects. It implements partition.L0.
type sharedStore struct {
	*l0.Writer
	*l0.Cache
	objects *l0.Objects
	backlog *l0.Backlog
}

// openShared needs a remote tier. It sends no request.
func (p *parts) openShared() *sharedStore {
	c := &p.cfg.Storage.Shared
	objects := l0.NewObjects(p.tier.Store, p.tier.NamespaceFolder())
	backlog := l0.NewBacklog(objects, int64(c.MaxBacklog), p.metrics.L0, p.log.With(componentKey, "remote"))
	settings := l0.WriterSettings{
		FlushInterval: c.FlushInterval, ObjectBytes: objectBytes, UploadEpoch: c.UploadEpoch,
		Uploads: int(p.cfg.Memory.L0Uploads / uploadBufferBytes), UploadTimeout: uploadTimeout,
		// The listener normally stops reading first, but it no longer counts batches that failed while they were
		// queued.
		QueuedBytes: 3 * int64(min(max(p.cfg.Broker.MaxPendingBytes, objectBytes), 1<<50)),
	}
	return &sharedStore{
		Writer:  l0.NewWriter(settings, objects, backlog, p.metrics.L0),
		Cache:   l0.NewCache(objects, int64(p.cfg.Memory.L0Cache), p.metrics.L0),
		objects: objects, backlog: backlog,
	}
}

// runShared measures and collects L0 objects until ctx ends.
func (p *parts) runShared(ctx context.Context) {
	if p.shared == nil {
		return
	}
	every := min(p.cfg.Storage.Shared.UploadEpoch, time.Minute)
	p.running.Go(func() { p.shared.backlog.Run(ctx, every) })
	if p.worker != nil {
		p.worker.runCollector(ctx, every)
	}
}

// runCollector deletes unreferenced L0 objects in the background, until ctx ends.
func (w *workerRole) runCollector(ctx context.Context, every time.Duration) {
	p := w.parts
	c := &p.cfg.Storage.Shared
	collector := &collection.Collector{
		Namespace: p.cfg.Namespace, UploadEpoch: c.UploadEpoch, Grace: c.Grace, Objects: p.shared.objects,
		Backlog: p.shared.backlog,
		Redis:   p.localStore, Replicas: p.replicas, Topics: p.store.Topics.ReadAll, Observer: p.metrics.L0Collection,
		Hold: p.store.Tables.Held, Log: p.workerLog(), Now: time.Now,
	}
	p.running.Go(func() { collector.Run(ctx, every, func() bool { return w.storage.Holds(collectorBucket) }) })
}
