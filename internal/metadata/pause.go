package metadata

import (
	"context"
	"sync"
	"time"
)

const (
	// pauseTick is how often the process records that it is running.
	pauseTick = 250 * time.Millisecond
	// resumeDelay is how long a resumed broker gets to refuse the requests that waited in its sockets.
	resumeDelay = 2 * time.Second
)

// pauses detects that this process has not run for a while, as after SIGSTOP or the suspension of its machine.
type pauses struct {
	mu       sync.Mutex
	lastRun  time.Time // zero until Run starts
	resumed  time.Time
	resuming bool
}

// Resuming reports that this process has just been paused for so long that the other brokers may have replaced it. It
// must not coordinate groups or transactions meanwhile: clients have retried their requests elsewhere, and the
// originals would set offsets back or end a later transaction.
func (c *Cluster) Resuming() bool {
	p := &c.pauses
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.lastRun.IsZero() {
		return false
	}
	now := c.opt.Now()
	// Use the wall clock too, because the monotonic clock stops while a machine is suspended.
	gap := max(now.Sub(p.lastRun), now.Round(0).Sub(p.lastRun))
	if gap > max(c.opt.Stale-c.opt.Heartbeat, 4*pauseTick) {
		p.resumed = now
	}
	p.lastRun = now
	if resuming := now.Sub(p.resumed) < resumeDelay; resuming != p.resuming {
		p.resuming = resuming
		c.generation.Add(1)
		c.notify()
	}
	return p.resuming
}

// watchPauses keeps Resuming, CutOff and Overdue current until ctx ends. It runs separately from the heartbeat, which
// can block on Redis.
func (c *Cluster) watchPauses(ctx context.Context) {
	c.pauses.mu.Lock()
	c.pauses.lastRun = c.opt.Now()
	c.pauses.mu.Unlock()
	for tick, wasResuming := time.Tick(pauseTick), false; ; {
		select {
		case <-tick:
		case <-ctx.Done():
			return
		}
		c.checkStanding()
		c.noteLogServers()
		resuming := c.Resuming()
		if resuming && !wasResuming {
			c.conn.log.Warn("this process was paused: it briefly refuses requests of groups and transactions",
				"for", resumeDelay)
		}
		wasResuming = resuming
	}
}
