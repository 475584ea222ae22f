package engine

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/query/confine"
	"github.com/korvet-io/korvet/internal/security"
)

const (
	// maxIdle is how long a session waits for its caller's next query.
	maxIdle = 75 * time.Second
	// maxAge bounds how long a session is reused, and so how long erased rows can linger in its freed memory.
	maxAge = 5 * time.Minute
	// memoryInterval is how often the memory of running queries is measured.
	memoryInterval = 20 * time.Millisecond
)

var (
	errRetired = errors.New("the session has ended")
	errClosed  = failure(Unavailable, "the broker is stopping")
)

// pool has at most Settings.Concurrent sessions, and keeps them within Settings.MemoryBytes. Starting DuckDB costs far
// more than a small query, so a session is kept for the next query of the same caller. No other caller ever gets it.
type pool struct {
	settings *Settings

	mu       sync.Mutex
	sessions []*session // the oldest first
	closed   bool
}

// acquire returns a session for one query, which must hold one of the engine's slots.
func (p *pool) acquire(caller security.Caller) (*session, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return nil, errClosed
	}

	for _, s := range p.sessions {
		if s.idle != nil && s.caller == caller && s.isRunning() {
			s.idle.Stop()
			s.idle = nil
			return s, nil
		}
	}

	if len(p.sessions) >= p.settings.Concurrent {
		p.retireOneIdle()
	}
	s, err := startSession(p.settings, caller)
	if err != nil {
		return nil, err
	}
	p.sessions = append(p.sessions, s)
	return s, nil
}

// release ends a query's use of its session.
func (p *pool) release(s *session) {
	p.mu.Lock()
	defer p.mu.Unlock()

	// DuckDB keeps much of the memory that a large query has used.
	isSmall := confine.Memory(s.pid) < p.settings.MemoryBytes/int64(2*p.settings.Concurrent)
	if !s.isRunning() || !isSmall || time.Since(s.started) > maxAge {
		p.retire(s)
		return
	}

	s.idle = time.AfterFunc(maxIdle, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if s.idle != nil {
			p.retire(s)
		}
	})
}

// retire needs the lock.
func (p *pool) retire(s *session) {
	s.stop(errRetired)
	p.sessions = slices.DeleteFunc(p.sessions, func(other *session) bool { return other == s })
}

// retireOneIdle needs the lock. It reports whether a session was idle.
func (p *pool) retireOneIdle() bool {
	i := slices.IndexFunc(p.sessions, func(s *session) bool { return s.idle != nil })
	if i >= 0 {
		p.retire(p.sessions[i])
	}
	return i >= 0
}

// supervise stops a session when ctx ends, and enforces the memory limit, until the returned function is called.
func (p *pool) supervise(ctx context.Context, s *session) (finish func()) {
	finished := make(chan struct{})
	var supervisor sync.WaitGroup
	supervisor.Go(func() {
		for tick := time.Tick(memoryInterval); ; {
			select {
			case <-tick:
				p.limitMemory()
			case <-ctx.Done():
				s.stop(context.Cause(ctx))
				return
			case <-finished:
				return
			}
		}
	})

	return func() {
		close(finished)
		supervisor.Wait()
	}
}

// limitMemory stops a session if all together use too much: an idle one, or else the largest. DuckDB's own limit
// counts neither long strings and lists nor the other processes.
func (p *pool) limitMemory() {
	limit := p.settings.MemoryBytes - p.settings.Taken()
	p.mu.Lock()
	defer p.mu.Unlock()

	var largest *session
	var total, most int64
	for _, s := range p.sessions {
		if !s.isRunning() {
			continue
		}
		used := confine.Memory(s.pid)
		total += used
		if used > most {
			largest, most = s, used
		}
	}
	if largest == nil || total <= limit {
		return
	}

	freed := p.retireOneIdle()
	if !freed {
		largest.stop(errOutOfMemory(limit))
	}
}

func (p *pool) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
	for _, s := range p.sessions {
		s.stop(errClosed)
		<-s.exited
	}
}
