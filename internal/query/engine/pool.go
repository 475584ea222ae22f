package engine

import (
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
	// maxAge bounds how long a session is kept, and so how long erased rows can linger in its cache and freed memory.
	maxAge = 5 * time.Minute
)

var (
	errRetired  = errors.New("the session has ended")
	errClosed   = failure(Unavailable, "the broker is stopping")
	errSqueezed = failure(Busy, "the query needs nearly all of korvet.sql.memory-bytes, "+
		"and other users' queries took a part: try again later")
)

// pool has at most Settings.Concurrent sessions, and keeps them within Settings.MemoryBytes. Starting DuckDB costs far
// more than a small query, so a session is kept for the next query of the same caller. No other caller ever gets it.
type pool struct {
	settings *Settings

	mu       sync.Mutex
	sessions []*session // the most recently used last
	closed   bool

	cleanups sync.WaitGroup // one for each session whose process or folder still exists
}

// acquire returns a session for one query, which must hold the slots of its grant.
func (p *pool) acquire(owner security.Caller, g grant) (*session, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return nil, errClosed
	}

	s := p.takeIdle(owner)
	if s == nil {
		var err error
		s, err = p.start(owner)
		if err != nil {
			return nil, err
		}
	}

	if g.size == small {
		g = p.withSpareMemory(s, g)
	}
	if g.size >= large && s.folder != nil {
		g.spillBytes = max(min(p.settings.SpillBytes, p.settings.SpareDisk()), 0)
	}
	s.grant = g
	return s, nil
}

// withSpareMemory adds to a session's small grant the memory that no other session has a claim to, less one slot's for
// the next caller. It needs the lock.
func (p *pool) withSpareMemory(s *session, g grant) grant {
	spare := p.settings.availableMemory() - 2*g.memoryBytes
	for _, other := range p.sessions {
		if other != s {
			spare -= other.grant.memoryBytes
		}
	}
	return g.borrow(max(spare, 0))
}

// takeIdle returns the owner's session with the freshest cache, or nil. It needs the lock.
func (p *pool) takeIdle(owner security.Caller) *session {
	for _, s := range slices.Backward(p.sessions) {
		if s.idle != nil && s.owner == owner && s.isRunning() {
			s.idle.Stop()
			s.idle = nil
			return s
		}
	}
	return nil
}

// start needs the lock.
func (p *pool) start(owner security.Caller) (*session, error) {
	if len(p.sessions) >= p.settings.Concurrent {
		p.retireOneIdle()
	}
	s, err := startSession(p.settings, owner)
	if err != nil {
		return nil, err
	}

	p.sessions = append(p.sessions, s)
	p.cleanups.Go(func() {
		if err := s.cleanUp(); err != nil {
			p.settings.Log.Warn("cannot delete a query's temporary files", "error", err)
		}
	})
	return s, nil
}

// release ends a query's use of its session.
func (p *pool) release(s *session) {
	p.mu.Lock()
	idle := p.withSpareMemory(s, p.settings.grant(small, 1))
	p.mu.Unlock()

	isReusable := s.shrink(idle)
	lifeLeft := maxAge - time.Since(s.started)

	p.mu.Lock()
	defer p.mu.Unlock()
	if !isReusable || lifeLeft <= 0 {
		p.retire(s)
		return
	}

	p.remove(s)
	p.sessions = append(p.sessions, s)
	s.grant = idle
	s.idle = time.AfterFunc(min(maxIdle, lifeLeft), func() {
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
	p.remove(s)
}

func (p *pool) remove(s *session) {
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

// limitMemory stops a session if all together use too much: an idle one, or else the one that is furthest above its
// grant. DuckDB's own limit counts neither long strings and lists nor the other processes.
func (p *pool) limitMemory() {
	limit := p.settings.availableMemory()
	p.mu.Lock()
	defer p.mu.Unlock()

	var worst *session
	var total, worstUsed int64
	for _, s := range p.sessions {
		if !s.isRunning() {
			continue
		}
		used := confine.Memory(s.process.Pid)
		total += used
		if worst == nil || used-s.grant.memoryBytes > worstUsed-worst.grant.memoryBytes {
			worst, worstUsed = s, used
		}
	}
	if worst == nil || total <= limit {
		return
	}

	freed := p.retireOneIdle()
	switch {
	case freed:
	case worst.grant.size == whole && worstUsed <= limit:
		worst.stop(errSqueezed)
	default:
		worst.stop(errOutOfMemory(limit))
	}
}

func (p *pool) close() {
	p.mu.Lock()
	p.closed = true
	for _, s := range p.sessions {
		s.stop(errClosed)
	}
	p.mu.Unlock()

	p.cleanups.Wait()
}
