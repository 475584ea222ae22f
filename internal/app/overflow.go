package app

import (
	"context"
	"maps"
	"slices"

	"github.com/korvet-io/korvet/internal/admin/doctor"
	"github.com/korvet-io/korvet/internal/admin/occupancy"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/metadata"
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

// overflow reports the topics that have overflowed. Other checks report a Redis that cannot be read.
func (d diagnosis) overflow(ctx context.Context) []doctor.Finding {
	ctx, cancel := context.WithTimeout(ctx, d.timeout)
	defer cancel()
	client, err := metadataClient(d.Redis)
	if err != nil {
		return nil
	}
	defer client.Close()
	marker, err := metadata.ReadMarker(ctx, client, d.Namespace)
	if err != nil {
		return nil
	}
	all, err := metadata.ReadTopics(ctx, client, d.Namespace)
	maps.DeleteFunc(all, func(_ string, t *metadata.Topic) bool { return !topicconfig.Overflowed(t.Configs) })
	if err != nil || len(all) == 0 && !d.Overflows() {
		return nil
	}
	check := doctor.Check{Area: "overflow"}
	if marker.Format < topicconfig.Overflow.Format {
		return []doctor.Finding{check.Warn("no topic can overflow to the remote tier in this storage format",
			"update all brokers and workers, then run 'korvet upgrade'")}
	}
	return []doctor.Finding{check.Overflowed(slices.Sorted(maps.Keys(all)))}
}
