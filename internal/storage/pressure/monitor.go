package pressure

import (
	"context"
	"sync"
	"time"
)

// Intervals between two readings.
const (
	busyInterval      = 25 * time.Millisecond // while usage changes quickly
	idleInterval      = 500 * time.Millisecond
	unlimitedInterval = 5 * time.Second // maxmemory can be set at run time
)

// significantPart is the part of maxmemory by which usage must change to be read at busyInterval.
const significantPart = 256

// Redis reports its memory in bytes; a limit of 0 means no maxmemory.
type Redis interface {
	Memory(ctx context.Context) (used, limit int64, err error)
}

// Monitor polls Redis's memory and estimates it between readings from this broker's writes. It is safe for concurrent use.
type Monitor struct {
	redis     Redis
	onReading func(Usage)
	wake      chan struct{}

	mu       sync.Mutex
	reading  Usage
	inFlight int64 // bytes admitted whose append has not ended
	written  int64 // bytes appended that the reading may not include
}

// NewMonitor returns a monitor that passes each reading to onReading, which must not block.
func NewMonitor(redis Redis, onReading func(Usage)) *Monitor {
	return &Monitor{redis: redis, onReading: onReading, wake: make(chan struct{}, 1)}
}

// Usage returns the latest reading; the zero value while Redis does not report its memory.
func (m *Monitor) Usage() Usage {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.reading
}

// Run polls until ctx ends.
func (m *Monitor) Run(ctx context.Context) {
	interval := idleInterval
	for ctx.Err() == nil {
		before, now := m.Usage(), m.read(ctx)
		m.onReading(now)
		switch change := now.Used - before.Used; {
		case now.Limit == 0 && now.Used > 0:
			interval = unlimitedInterval
		case max(change, -change) > now.Limit/significantPart:
			interval = busyInterval
		default:
			interval = min(2*interval, idleInterval)
		}
		sleep(ctx, busyInterval)
		select {
		case <-ctx.Done():
		case <-m.wake:
		case <-time.After(interval - busyInterval):
		}
	}
}

// read takes a reading. A failure turns throttling off: appends report what is wrong with Redis.
func (m *Monitor) read(ctx context.Context) Usage {
	m.mu.Lock()
	included := m.written
	m.mu.Unlock()
	var u Usage
	if used, limit, err := m.redis.Memory(ctx); err == nil {
		u = Usage{Used: used, Limit: limit}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.reading, m.written = u, m.written-included
	return u
}

// estimate returns the usage once all admitted writes are in Redis, and asks for a reading when one is needed.
func (m *Monitor) estimate() Usage {
	m.mu.Lock()
	defer m.mu.Unlock()
	u := Usage{Used: m.reading.Used + m.inFlight + m.written, Limit: m.reading.Limit}
	if u.Throttled() || u.Limit > 0 && m.written > u.Limit/significantPart {
		select {
		case m.wake <- struct{}{}:
		default:
		}
	}
	return u
}

func (m *Monitor) add(inFlight, written int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.inFlight += inFlight
	m.written += written
}

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
