package metadata

import (
	"context"
	"sync"
	"time"
)

const (
	// pauseTick is how often a process proves to itself that it runs.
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

// Resuming reports that this process has just been paused for so long that the other brokers may have replaced it. It must not
// coordinate groups or transactions meanwhile: clients have retried their requests elsewhere, and the originals would set
// offsets back or end a later transaction.
func (s *Store) Resuming() bool {
	p := &s.pauses
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.lastRun.IsZero() {
		return false
	}
	now := s.opt.Now()
	gap := max(now.Sub(p.lastRun), now.Round(0).Sub(p.lastRun)) // the monotonic clock stands still in a suspended machine
	if gap > max(s.opt.Stale-s.opt.Heartbeat, 4*pauseTick) {
		p.resumed = now
	}
	p.lastRun = now
	if resuming := now.Sub(p.resumed) < resumeDelay; resuming != p.resuming {
		p.resuming = resuming
		s.members.generation.Add(1)
		s.notify()
	}
	return p.resuming
}

// watchPauses keeps Resuming current until ctx ends. It is apart from the heartbeat, which waits for Redis.
func (s *Store) watchPauses(ctx context.Context) {
	s.pauses.mu.Lock()
	s.pauses.lastRun = s.opt.Now()
	s.pauses.mu.Unlock()
	for tick, was := time.Tick(pauseTick), false; ; {
		select {
		case <-tick:
		case <-ctx.Done():
			return
		}
		resuming := s.Resuming()
		if resuming && !was {
			s.opt.Log.Warn("this process was paused: it briefly refuses requests of groups and transactions", "for", resumeDelay)
		}
		was = resuming
	}
}
