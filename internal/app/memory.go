package app

import (
	"context"
	"fmt"

	"github.com/korvet-io/korvet/internal/health/memory"
	"github.com/korvet-io/korvet/internal/security/audit"
	"github.com/korvet-io/korvet/internal/storage/overflow"
	"github.com/korvet-io/korvet/internal/storage/pressure"
)

// openMemory connects the view of Redis's memory to the producers' throttle and to the storage worker.
func (p *parts) openMemory() {
	source := memory.Source(p.cfg.Namespace, p.redis, p.localStore)
	p.memory = pressure.NewShards(p.localStore, pressure.Options{
		ShardOf: p.shardOf,
		Measure: func(ctx context.Context, shard string) (*pressure.Snapshot, error) {
			return source.Snapshot(ctx, shard, p.store.Topics.All())
		},
		SharedBytes: func(ctx context.Context, shard string) (int64, error) {
			return source.SharedBytes(ctx, shard, p.store.Topics.All())
		},
		Brokers: func() int { return max(1, len(p.store.Cluster.Nodes())) },
		OnReading: func(u pressure.Usage) {
			if p.worker != nil {
				p.worker.storage.ObserveMemory(u)
			}
		},
		Refusing:        p.refusals.recentlyFull,
		Log:             p.log,
		Disk:            p.disk,
		OutOfSpace:      p.members.outOfSpace.Load,
		Delayed:         p.metrics.Pressure.ProduceThrottled,
		MaxWaitingBytes: int64(min(p.cfg.Broker.ResumePendingBytes, p.cfg.Memory.Decompressed/2)),
		InlineBytes:     int64(p.cfg.Storage.Shared.InlineBytes),
	})
}

// runMemory follows Redis's memory in the background, and lets topics overflow, until ctx ends.
func (p *parts) runMemory(ctx context.Context) {
	p.running.Go(func() { p.memory.Run(ctx) })
	if p.cfg.Redis.Peers.Enabled() && p.cfg.Broker.Enabled {
		p.running.Go(func() { p.helpFollowers(ctx) })
	}

	if p.cfg.Redis.Peers.Enabled() && p.tier == nil {
		p.running.Go(func() { p.logCapacity(ctx) })
	}

	if !p.cfg.Overflows() {
		return
	}
	w := &overflow.Watcher{
		HighWater: p.cfg.Storage.Worker.HighWaterPercent, Topics: topics{p.store.Topics, p.wakeWorker},
		Memory: p.memory, Overflowed: p.topicOverflowed, Log: p.workerLog(),
	}
	p.running.Go(func() { w.Run(ctx) })
}

func (p *parts) topicOverflowed(topic string) {
	p.metrics.Pressure.TopicOverflowed()
	p.audit.Record(audit.ByBroker("korvet.storage.worker.high-water-percent").Changed("overflow", "topic", topic))
}

// logCapacity warns that a replicated cluster, unlike a single machine, has no store for its topics to overflow to.
func (p *parts) logCapacity(ctx context.Context) {
	capacity, _ := pressure.ReadCapacity(ctx, p.localStore) // after a failure, the notice only lacks the size
	p.log.Warn(capacity.Notice())
}

// memoryNotes returns a line for each full primary. /readyz needs no login, so it names nothing if access is limited.
func (p *parts) memoryNotes() (notes []string) {
	for _, u := range p.memory.Full() {
		note := "Redis is full (maxmemory), and writes to large topics are held back"
		if u.Used >= u.RecordLimit() {
			note = "Redis is full (maxmemory), and writes to all topics are refused"
		}
		note += fmt.Sprintf(": %d of %d bytes are used", u.Used, u.Limit)
		if p.cfg.Messages.Cluster {
			note += " on " + u.Shard
		}
		switch snapshot := p.memory.Snapshot(u.Shard); {
		case snapshot == nil:
		case p.cfg.AuthenticatesHTTP() || p.acls != nil:
			note += "; " + snapshot.AnonymousSummary()
		default:
			note += "; " + snapshot.Summary()
		}
		notes = append(notes, note)
	}
	return notes
}
