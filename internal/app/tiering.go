package app

import (
	"context"
	"time"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/pressure"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/remote"
)

// createTablesTimeout bounds how long a slow store delays a CreateTopics response.
const createTablesTimeout = 2 * time.Second

// tiering implements api.Tier.
type tiering struct {
	namespace   string
	memory      *pressure.Shards
	provisioner *remote.Provisioner // nil without a remote tier
}

func (t tiering) CreateTables(ctx context.Context, topics []*metadata.Topic) {
	ctx, cancel := context.WithTimeout(ctx, createTablesTimeout)
	defer cancel()
	_ = t.provisioner.Create(ctx, topics) // the storage worker tries again and logs a failure
}

func (t tiering) Admit(ctx context.Context, ref partition.Ref, received time.Time, cost int64) (done func()) {
	return t.memory.Admit(ctx, redisstream.StreamKey(t.namespace, ref.Topic, ref.Partition), received, cost)
}

// openTiering connects Redis's memory usage to the producers' throttle and to the storage worker.
func (b *Broker) openTiering(p *parts) {
	p.memory = pressure.NewShards(p.shard, func(u pressure.Usage) {
		if p.storage != nil {
			p.storage.ObserveMemory(u)
		}
	}, b.metrics.ProduceThrottled)
	p.tiering.namespace, p.tiering.memory = b.cfg.Namespace, p.memory
	if p.tier != nil {
		p.tiering.provisioner = remote.NewProvisioner(p.tier, p.store, b.log.With(componentKey, "worker"))
	}
}
