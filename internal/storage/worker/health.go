package worker

import (
	"cmp"
	"sync"
)

// failingAfter is how many consecutive ticks must fail for the worker to count as failing.
const failingAfter = 2

// health counts consecutive ticks with a failure. It is safe for concurrent use.
type health struct {
	mu      sync.Mutex
	current error // the first failure since the last tick ended
	last    error
	streak  int
}

func (h *health) fail(err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.current = cmp.Or(h.current, err)
}

// endTick ends a tick over all partitions and returns the number of consecutive ticks with a failure.
func (h *health) endTick() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.streak++
	if h.last, h.current = h.current, nil; h.last == nil {
		h.streak = 0
	}
	return h.streak
}

// Failing returns why the worker keeps failing, or nil if it works or another process holds the lease. It does not block.
func (s *Storage) Failing() error {
	s.health.mu.Lock()
	defer s.health.mu.Unlock()
	if s.health.streak < failingAfter {
		return nil
	}
	return s.health.last
}
