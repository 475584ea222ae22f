package app

import (
	"context"
	"time"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/pressure"
	"github.com/korvet-io/korvet/internal/storage/remote"
)

// createTablesTimeout bounds how long a slow store delays a CreateTopics response.
const createTablesTimeout = 2 * time.Second

// tiering implements api.Tier.
type tiering struct {
	*pressure.Throttle
	provisioner *remote.Provisioner // nil without a remote tier
}

func (t tiering) CreateTables(ctx context.Context, topics []*metadata.Topic) {
	ctx, cancel := context.WithTimeout(ctx, createTablesTimeout)
	defer cancel()
	_ = t.provisioner.Create(ctx, topics) // the storage worker tries again and logs a failure
}

// openTiering connects Redis's memory usage to the producers' throttle and to the storage worker.
func (b *Broker) openTiering(p *parts) {
	p.memory = pressure.NewMonitor(p.shard, func(u pressure.Usage) {
		if p.storage != nil {
			p.storage.ObserveMemory(u)
		}
	})
	p.tiering.Throttle = pressure.NewThrottle(p.memory, b.metrics.ProduceThrottled)
	if p.tier != nil {
		p.tiering.provisioner = remote.NewProvisioner(p.tier, p.store, b.log.With(componentKey, "worker"))
	}
}
