package app

import (
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisio"
)

// serverChanges remembers when this process first saw its current Redis server. It is safe for concurrent use.
type serverChanges struct {
	mu       sync.Mutex
	current  redisio.Identity
	replaced time.Time // zero while it is the first server
}

// see notes the current server. The zero identity is that of a process that has not connected yet.
func (s *serverChanges) see(server redisio.Identity, now time.Time) (replaced time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var unknown redisio.Identity
	if server == unknown {
		return s.replaced
	}

	if s.current != unknown && s.current != server {
		s.replaced = now
	}
	s.current = server
	return s.replaced
}

// replacedWithin reports whether the current server has recently taken the place of another.
func (s *serverChanges) replacedWithin(d time.Duration, server redisio.Identity, now time.Time) bool {
	return now.Sub(s.see(server, now)) < d
}
