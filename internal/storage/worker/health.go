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
	h.last = h.current
	h.current = nil
	if h.last == nil {
		h.streak = 0
	}
	return h.streak
}

// failing returns the last tick's failure if enough consecutive ticks have failed.
func (h *health) failing() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.streak < failingAfter {
		return nil
	}
	return h.last
}
