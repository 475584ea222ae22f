package app

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// runtimeOverhead is the part of Go's soft memory limit that is neither heap nor stacks.
const runtimeOverhead = 48 << 20

// ManageMemory lends idle memory to the batch cache, and maintains the Go runtime's soft memory limit unless GOMEMLIMIT
// is set. It returns when ctx ends. Both concern the whole process, so the command calls this, and Start does not.
func (b *Broker) ManageMemory(ctx context.Context) {
	m := memoryManager{
		process: b.process, current: b.current, budget: int64(b.cfg.MemoryTotal()), ownLimit: os.Getenv("GOMEMLIMIT") == "",
	}
	m.usable = m.budget / 2
	if !m.ownLimit {
		m.usable = min(m.usable, debug.SetMemoryLimit(-1)-runtimeOverhead)
	}
	ready, collected := b.Ready(), nextCollection()
	for {
		m.adjust()
		select {
		case <-ready:
			ready = nil
		case <-collected:
			collected = nextCollection()
		case <-ctx.Done():
			return
		}
	}
}

// nextCollection returns a channel that is closed after the next garbage collection.
func nextCollection() <-chan struct{} {
	done := make(chan struct{})
	runtime.AddCleanup(new(*byte), func(done chan struct{}) { close(done) }, done)
	return done
}

// memoryManager is the state of ManageMemory.
type memoryManager struct {
	*process
	current  func() *parts // returns nil until Redis was reached
	budget   int64
	usable   int64 // what the heap and stacks may take without a higher soft limit
	ownLimit bool  // GOMEMLIMIT is not set
	warned   time.Time
}

// adjust runs after each garbage collection, when the live data is known. Whatever needs memory causes one, so the
// cache need not know its other users.
func (m *memoryManager) adjust() {
	live := liveMemory()
	if p := m.current(); p != nil && m.cfg.Memory.CacheBorrows {
		usage := p.logs.CacheUsage()
		share := int64(m.cfg.Broker.TailCacheBytes)
		cached := usage.Appended + usage.Read
		others := max(live-cached, 0)
		p.logs.LendToCache(idleMemory(m.usable, others+share))
		live = others + min(cached, share) // what is borrowed must not raise the limit
	}
	if !m.ownLimit {
		return
	}
	debug.SetMemoryLimit(runtimeLimit(m.budget, live))
	if live > m.budget && time.Since(m.warned) > time.Hour {
		m.warned = time.Now()
		m.log.Warn("memory in use exceeds korvet.memory-budget: raise it, or reduce partitions, "+
			"groups or connections", "bytes", live, "budget", m.budget)
	}
}

// liveMemory returns the bytes of the stacks, and of the heap that the last garbage collection has kept.
func liveMemory() int64 {
	samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/stacks:bytes"}}
	metrics.Read(samples)
	return int64(samples[0].Value.Uint64() + samples[1].Value.Uint64())
}

// idleMemory returns how much live data can be added to taken before runtimeLimit would rise.
func idleMemory(usable, taken int64) int64 { return max(usable/5*4-taken, 0) }

// runtimeLimit is half the budget, because the shares are rarely all full and garbage should not fill the rest. It
// rises with the live data: under a limit that cannot be met the collector would run continuously.
func runtimeLimit(budget, live int64) int64 { return max(budget/2, live+live/4) + runtimeOverhead }
