package app

import (
	"context"
	"maps"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/admin/freshness"
	"github.com/korvet-io/korvet/internal/backend"
)

const (
	// A worker checks its copy failures, in memory, every failuresCheck. It publishes them when they or its buckets have
	// changed, and every failuresRepair, since a failover or the previous worker may have overwritten them.
	failuresCheck  = time.Second
	failuresRepair = time.Minute
	publishTimeout = 10 * time.Second
)

func (b *Broker) freshness(p *parts) freshness.Source {
	return freshness.Source{Namespace: b.cfg.Namespace, Metadata: p.redis, Messages: p.localStore}
}

// publishCopyFailures keeps this worker's copy failures in Redis until ctx ends.
func (b *Broker) publishCopyFailures(ctx context.Context, p *parts) {
	var published map[uuid.UUID]string
	var buckets int
	var at time.Time
	for tick := time.Tick(failuresCheck); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick:
		}
		failures, held := p.copyFailures(), p.storage.Buckets()
		if held == 0 || held == buckets && maps.Equal(failures, published) && time.Since(at) < failuresRepair {
			buckets = held
			continue
		}
		limited, cancel := context.WithTimeout(ctx, publishTimeout)
		if err := b.freshness(p).Publish(limited, p.store.Topics.All(), failures, p.storage.Owns); err != nil {
			b.log.Debug("cannot publish copy failures to other processes", "error", err)
		} else {
			published, buckets, at = failures, held, time.Now()
		}
		cancel()
	}
}

// copyFailures returns why this process's worker cannot copy topics, by topic id.
func (p *parts) copyFailures() map[uuid.UUID]string {
	if p.storage.Copier != nil {
		return p.storage.Copier.Failures()
	}
	failures := map[uuid.UUID]string{}
	for _, t := range p.store.Topics.All() {
		if t.Config.RemoteStorage {
			failures[t.ID] = "the topic's storage worker was started without " + backend.RemotePathSetting
		}
	}
	return failures
}
