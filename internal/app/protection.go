package app

import (
	"context"
	"time"

	"github.com/korvet-io/korvet/internal/util/wait"
)

// pinInterval is how soon a raised default retention reaches protected topics.
const pinInterval = 5 * time.Second

// pinRetention keeps the retention of protected topics pinned until ctx ends.
func (p *parts) pinRetention(ctx context.Context) {
	log := p.workerLog()
	for ctx.Err() == nil {
		if err := p.store.Topics.PinRetention(ctx); err != nil && ctx.Err() == nil {
			log.Warn("cannot store the retention of a protected topic", "error", err)
		}
		wait.Sleep(ctx, pinInterval)
	}
}
