package app

import (
	"context"
	"time"

	"github.com/korvet-io/korvet/internal/admin/occupancy"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/storage/overflow"
	"github.com/korvet-io/korvet/internal/storage/pressure"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// memoryWatch connects Redis's memory usage to the producers' throttle, the storage worker, overflow and the reports.
type memoryWatch struct {
	parts   *parts
	shards  *pressure.Shards
	reports *memoryReports
}

func newMemoryWatch(p *parts) *memoryWatch {
	m := &memoryWatch{parts: p}
	m.reports = &memoryReports{log: p.log, now: time.Now, byShard: map[string]memoryReport{}}
	m.shards = pressure.NewShards(p.localStore, pressure.Options{
		ShardOf: func(topic string, index int32) string {
			return p.localStore.ShardOf(redisstream.StreamKey(p.cfg.Namespace, topic, index))
		},
		Survey: func(ctx context.Context, shard string) (map[string]pressure.Topic, error) {
			return m.survey(ctx, shard)
		},
		Brokers: func() int { return max(1, len(p.store.Cluster.Nodes())) },
		OnReading: func(u pressure.Usage) {
			if p.worker != nil {
				p.worker.storage.ObserveMemory(u)
			}
		},
		Disk:            p.disk,
		Delayed:         p.metrics.ProduceThrottled,
		MaxWaitingBytes: int64(min(p.cfg.Broker.ResumePendingBytes, p.cfg.Broker.MaxDecompressedBytes/2)),
		SharedBytes: func(ctx context.Context, shard string) (int64, error) {
			return m.sharedBytes(ctx, shard)
		},
		InlineBytes: int64(p.cfg.Storage.Shared.InlineBytes),
	})
	return m
}

// sharedBytes measures the memory that all shared topics use on a primary, whichever brokers lead their partitions.
func (m *memoryWatch) sharedBytes(ctx context.Context, shard string) (total int64, err error) {
	p := m.parts
	ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	var keys []redisstream.Keys
	for _, t := range p.store.Topics.All() {
		if t.Config.Layout != record.SharedLayout {
			continue
		}
		for i := range t.Partitions {
			if k := redisstream.NewKeys(p.cfg.Namespace, t.Name, i); p.localStore.ShardOf(k.Stream) == shard {
				keys = append(keys, k)
			}
		}
	}
	footprints, err := p.localStore.Footprints(ctx, keys)
	if err != nil {
		p.log.Debug("cannot measure the shared topics in Redis", "redis", shard, "error", err)
	}
	for _, f := range footprints {
		total += f.Bytes
	}
	return total, err
}

// runOverflow tiers the largest topics whenever Redis runs short, until ctx ends.
func (m *memoryWatch) runOverflow(ctx context.Context) {
	p := m.parts
	if !p.cfg.Overflows() {
		return
	}
	source := occupancy.Source{Namespace: p.cfg.Namespace, Metadata: p.redis, Messages: p.localStore}
	w := &overflow.Watcher{
		HighWater: p.cfg.Storage.Worker.HighWaterPercent, Topics: topics{p.store.Topics, p.wakeWorker},
		Usages: m.shards.Usages, Allowed: func() error { return p.store.Require(topicconfig.Overflow) },
		Overflowed: p.metrics.TopicOverflowed, Log: p.workerLog(),
		Survey: func(ctx context.Context, shard string) (overflow.Survey, error) {
			ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
			defer cancel()
			r, err := source.Read(ctx, shard, p.store.Topics.All())
			if err != nil {
				return overflow.Survey{}, err
			}
			return overflow.Survey{Usage: r.Usage, Topics: r.Sizes()}, nil
		},
	}
	p.running.Go(func() { w.Run(ctx) })
}
