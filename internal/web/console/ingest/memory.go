package ingest

import (
	"context"
	"time"

	"golang.org/x/sync/semaphore"
)

const (
	// requestBytes covers the buffers with which a body is unpacked and read, and its first records.
	requestBytes = 512 << 10
	// growthBytes is the least by which a reservation grows.
	growthBytes = 256 << 10
	// memoryWait leaves a waiting request time to be read within the HTTP server's read timeout.
	memoryWait = 5 * time.Second
)

// memory bounds what all requests hold. A body's size is unknown until it is unpacked, so reservations grow. Requests
// that waited for each other's memory would deadlock. So one that cannot grow waits for the overdraft, whose only holder
// takes what it needs and therefore finishes.
type memory struct {
	shared    *semaphore.Weighted
	overdraft *semaphore.Weighted
}

func newMemory(bytes int64) *memory {
	return &memory{
		shared: semaphore.NewWeighted(max(bytes, requestBytes)), overdraft: semaphore.NewWeighted(1),
	}
}

// reservation is the memory of one request. It is not safe for concurrent use.
type reservation struct {
	memory       *memory
	bytes        int64
	hasOverdraft bool
}

func (m *memory) admit(ctx context.Context) (*reservation, error) {
	if err := m.await(ctx, m.shared, requestBytes); err != nil {
		return nil, err
	}
	return &reservation{memory: m, bytes: requestBytes}, nil
}

func (m *memory) await(ctx context.Context, s *semaphore.Weighted, amount int64) error {
	if s.TryAcquire(amount) {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, memoryWait)
	defer cancel()
	if s.Acquire(ctx, amount) == nil {
		return nil
	}
	busy := refuse(Busy, "other requests hold the broker's memory for events: try again later")
	busy.RetryAfter = time.Second
	return busy
}

// cover grows the reservation to at least bytes.
func (r *reservation) cover(ctx context.Context, bytes int64) error {
	if bytes <= r.bytes || r.hasOverdraft {
		return nil
	}

	more := max(bytes-r.bytes, growthBytes)
	if r.memory.shared.TryAcquire(more) {
		r.bytes += more
		return nil
	}

	err := r.memory.await(ctx, r.memory.overdraft, 1)
	r.hasOverdraft = err == nil
	return err
}

func (r *reservation) release() {
	r.memory.shared.Release(r.bytes)
	if r.hasOverdraft {
		r.memory.overdraft.Release(1)
	}
}
