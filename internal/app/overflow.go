package app

import (
	"context"

	"github.com/korvet-io/korvet/internal/admin/occupancy"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/storage/overflow"
)

// runOverflow tiers the largest topics whenever Redis runs short, until ctx ends.
func (b *Broker) runOverflow(ctx context.Context, p *parts) {
	if !b.cfg.Overflows() {
		return
	}
	source := occupancy.Source{Namespace: b.cfg.Namespace, Metadata: p.redis, Messages: p.localStore}
	w := &overflow.Watcher{
		HighWater: b.cfg.Storage.Worker.HighWaterPercent, Topics: topics{p.store.Topics, p.wakeWorker},
		Usages: p.memory.Usages, Allowed: func() error { return p.store.Require(topicconfig.Overflow) },
		Overflowed: b.metrics.TopicOverflowed, Log: b.workerLog(),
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
	b.running.Go(func() { w.Run(ctx) })
}
