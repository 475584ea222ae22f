package app

import (
	"context"
	"maps"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/health/freshness"
)

const (
	// A worker checks its copy failures, in memory, every failuresCheck. It publishes them when they or its buckets have
	// changed, and every failuresRepair, since a failover or the previous worker may have overwritten them.
	failuresCheck  = time.Second
	failuresRepair = time.Minute
	publishTimeout = 10 * time.Second
)

// publishCopyFailures keeps this worker's copy failures in Redis until ctx ends.
func (w *workerRole) publishCopyFailures(ctx context.Context) {
	p := w.parts
	var published map[uuid.UUID]string
	var buckets int
	var at time.Time
	for tick := time.Tick(failuresCheck); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick:
		}
		failures, held := w.copyFailures(), w.storage.Buckets()
		current := held == buckets && maps.Equal(failures, published) && time.Since(at) < failuresRepair
		if held == 0 || current {
			buckets = held
			continue
		}
		limited, cancel := context.WithTimeout(ctx, publishTimeout)
		if err := p.freshness().Publish(limited, p.store.Topics.All(), failures, w.storage.Owns); err != nil {
			p.log.Debug("cannot publish copy failures to other processes", "error", err)
		} else {
			published, buckets = failures, held
			at = time.Now()
		}
		cancel()
	}
}

// copyFailures returns why this process's worker cannot copy topics, by topic id.
func (w *workerRole) copyFailures() map[uuid.UUID]string {
	p := w.parts
	if w.storage.Copier != nil {
		return w.storage.Copier.Failures()
	}
	failures := map[uuid.UUID]string{}
	for _, t := range p.store.Topics.All() {
		if t.Config.RemoteStorage {
			failures[t.ID] = "the topic's storage worker was started without " + backend.RemotePathSetting
		}
	}
	return failures
}

func (p *parts) freshness() freshness.Source {
	return freshness.Source{Namespace: p.cfg.Namespace, Metadata: p.redis, Messages: p.localStore}
}
