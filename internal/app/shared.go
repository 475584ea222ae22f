package app

import (
	"context"
	"time"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/storage/l0"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/collection"
)

const (
	// uploadBufferBytes is what the object store's client buffers for one PUT.
	uploadBufferBytes = 8 << 20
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
func (b *Broker) openShared(p *parts) *sharedStore {
	c := &b.cfg.Storage.Shared
	objects := l0.NewObjects(p.tier.Store, p.tier.NamespaceFolder())
	backlog := l0.NewBacklog(objects, int64(c.MaxBacklog), b.metrics, b.log.With(componentKey, "remote"))
	settings := l0.WriterSettings{
		FlushInterval: c.FlushInterval, ObjectBytes: int(c.ObjectBytes), Epoch: c.Epoch,
		Uploads: int(b.cfg.Memory.L0Uploads / uploadBufferBytes), UploadTimeout: c.UploadTimeout,
		// The listener normally stops reading first, but it no longer counts batches that failed while they were
		// queued.
		QueuedBytes: 3 * int64(min(max(b.cfg.Broker.MaxPendingBytes, c.ObjectBytes), 1<<50)),
	}
	return &sharedStore{
		Writer:  l0.NewWriter(settings, objects, backlog, b.metrics),
		Cache:   l0.NewCache(objects, int64(c.CacheBytes), b.metrics),
		objects: objects, backlog: backlog,
	}
}

// runShared measures and collects L0 objects until ctx ends.
func (b *Broker) runShared(ctx context.Context, p *parts) {
	if p.shared == nil {
		return
	}
	c := &b.cfg.Storage.Shared
	every := min(c.Epoch, time.Minute)
	b.running.Go(func() { p.shared.backlog.Run(ctx, every) })
	if p.storage == nil {
		return
	}
	collector := &collection.Collector{
		Namespace: b.cfg.Namespace, Epoch: c.Epoch, Grace: c.Grace, Objects: p.shared.objects,
		Backlog: p.shared.backlog,
		Redis:   p.localStore, Topics: p.store.Topics.ReadAll, Observer: b.metrics,
		Log: b.workerLog(), Now: time.Now,
	}
	b.running.Go(func() { collector.Run(ctx, every, func() bool { return p.storage.Holds(collectorBucket) }) })
}

// sharedBytes measures the memory that all shared topics use on a primary, whichever brokers lead their partitions.
func (b *Broker) sharedBytes(ctx context.Context, p *parts, shard string) (total int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	var keys []redisstream.Keys
	for _, t := range p.store.Topics.All() {
		if t.Config.Layout != record.SharedLayout {
			continue
		}
		for i := range t.Partitions {
			if k := redisstream.NewKeys(b.cfg.Namespace, t.Name, i); p.localStore.ShardOf(k.Stream) == shard {
				keys = append(keys, k)
			}
		}
	}
	footprints, err := p.localStore.Footprints(ctx, keys)
	if err != nil {
		b.log.Debug("cannot measure the shared topics in Redis", "redis", shard, "error", err)
	}
	for _, f := range footprints {
		total += f.Bytes
	}
	return total, err
}

// L0Bytes returns the size of all L0 objects.
func (b *Broker) L0Bytes() int64 {
	if p := b.current(); p != nil && p.shared != nil {
		return p.shared.backlog.Stored()
	}
	return 0
}
