package copying

import (
	"context"
	"sync"
)

// slots limits the number of concurrent partition copies and their memory. Unlike a semaphore's size, the limits can
// change at any time, and one copy is always admitted.
type slots struct {
	mu    sync.Mutex
	taken int
	bytes int64
	freed chan struct{} // closed and replaced when a slot is released
}

// acquire waits until the settings allow another copy that needs the given memory.
func (s *slots) acquire(ctx context.Context, limits Settings, bytes int64) error {
	for {
		s.mu.Lock()
		hasMemory := limits.MemoryBytes == 0 || s.bytes+bytes <= limits.MemoryBytes
		hasRoom := hasMemory && s.taken < limits.Threads
		if s.taken == 0 || hasRoom {
			s.bytes += bytes
			s.taken++
			s.mu.Unlock()
			return nil
		}
		freed := s.freed
		s.mu.Unlock()
		select {
		case <-freed:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

func (s *slots) release(bytes int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.taken--
	s.bytes -= bytes
	close(s.freed)
	s.freed = make(chan struct{})
}

// reserve counts memory that is used outside the copies, until release is called.
func (s *slots) reserve(bytes int64) (release func()) {
	add := func(n int64) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.bytes += n
	}
	add(bytes)
	return func() { add(-bytes) }
}
