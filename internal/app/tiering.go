package app

import (
	"context"
	"time"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/metrics"
	"github.com/korvet-io/korvet/internal/storage/pressure"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/remote"
)

// createTablesTimeout bounds how long a slow store delays a CreateTopics response.
const createTablesTimeout = 2 * time.Second

// tiering implements api.Tier.
type tiering struct {
	memory      *pressure.Shards
	metrics     *metrics.Metrics
	provisioner *remote.Provisioner // nil without a remote tier
}

func (t tiering) CreateTables(ctx context.Context, topics []*metadata.Topic) {
	ctx, cancel := context.WithTimeout(ctx, createTablesTimeout)
	defer cancel()
	_ = t.provisioner.Create(ctx, topics) // the storage worker tries again and logs a failure
}

func (t tiering) Admit(ctx context.Context, w pressure.Write) (pressure.Ticket, error) {
	return t.memory.Admit(ctx, w)
}

func (t tiering) AdmitInline(w pressure.Write) (pressure.Ticket, bool) {
	ticket, admitted := t.memory.AdmitInline(w)
	t.metrics.L0Inline(w.Bytes, admitted)
	return ticket, admitted
}

// openTiering connects Redis's memory usage to the producers' throttle and to the storage worker.
func (b *Broker) openTiering(p *parts) {
	p.reports = &memoryReports{log: b.log, now: time.Now, byShard: map[string]memoryReport{}}
	p.memory = pressure.NewShards(p.localStore, pressure.Options{
		ShardOf: func(topic string, index int32) string {
			return p.localStore.ShardOf(redisstream.StreamKey(b.cfg.Namespace, topic, index))
		},
		Survey: func(ctx context.Context, shard string) (map[string]pressure.Topic, error) {
			return b.survey(ctx, p, shard)
		},
		Brokers: func() int { return max(1, len(p.store.Cluster.Nodes())) },
		OnReading: func(u pressure.Usage) {
			if p.storage != nil {
				p.storage.ObserveMemory(u)
			}
		},
		Disk:            b.disk,
		Delayed:         b.metrics.ProduceThrottled,
		MaxWaitingBytes: int64(min(b.cfg.Broker.ResumePendingBytes, b.cfg.Broker.MaxDecompressedBytes/2)),
		SharedBytes: func(ctx context.Context, shard string) (int64, error) {
			return b.sharedBytes(ctx, p, shard)
		},
		InlineBytes: int64(b.cfg.Storage.Shared.InlineBytes),
	})
	p.tiering.memory, p.tiering.metrics = p.memory, b.metrics
	if p.tier != nil {
		p.tiering.provisioner = remote.NewProvisioner(p.tier, p.store.Tables, b.workerLog())
	}
}
