package pressure

import (
	"context"
	"slices"
	"sync"
	"time"
)

// Primaries is a Redis with one or more primaries, each with its own maxmemory.
type Primaries interface {
	Shards() []string
	ShardOf(key string) string
	MemoryOf(ctx context.Context, shard string) (used, limit int64, err error)
}

// Shards keeps a Monitor and a Throttle for each primary, so that a full one slows only its own partitions. It is safe for
// concurrent use.
type Shards struct {
	redis     Primaries
	onReading func(Usage)
	delayed   func(time.Duration)

	mu     sync.RWMutex
	shards map[string]*shard
}

type shard struct {
	redis    Primaries
	name     string
	throttle *Throttle
	stop     context.CancelFunc
}

func (s *shard) Memory(ctx context.Context) (used, limit int64, err error) {
	return s.redis.MemoryOf(ctx, s.name)
}

// NewShards passes each reading to onReading and each delay to delayed. Both must be safe for concurrent use and not block.
func NewShards(redis Primaries, onReading func(Usage), delayed func(time.Duration)) *Shards {
	return &Shards{redis: redis, onReading: onReading, delayed: delayed, shards: map[string]*shard{}}
}

// Run monitors the primaries, as they come and go, until ctx ends.
func (s *Shards) Run(ctx context.Context) {
	var monitors sync.WaitGroup
	defer monitors.Wait()
	for ; ctx.Err() == nil; sleep(ctx, idleInterval) {
		names := s.redis.Shards()
		s.mu.Lock()
		for name, sh := range s.shards {
			if !slices.Contains(names, name) {
				sh.stop()
				delete(s.shards, name)
			}
		}
		for _, name := range names {
			if s.shards[name] == nil {
				s.shards[name] = s.start(ctx, name, &monitors)
			}
		}
		s.mu.Unlock()
	}
}

func (s *Shards) start(ctx context.Context, name string, monitors *sync.WaitGroup) *shard {
	ctx, stop := context.WithCancel(ctx)
	sh := &shard{redis: s.redis, name: name, stop: stop}
	m := NewMonitor(sh, func(u Usage) {
		u.Shard = name
		s.onReading(u)
	})
	sh.throttle = NewThrottle(m, s.delayed)
	monitors.Go(func() { m.Run(ctx) })
	return sh
}

// Usage returns the latest reading of the fullest primary.
func (s *Shards) Usage() (fullest Usage) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for name, sh := range s.shards {
		u := sh.throttle.monitor.Usage()
		if fullest.Limit == 0 || u.Limit > 0 && float64(u.Used)/float64(u.Limit) > float64(fullest.Used)/float64(fullest.Limit) {
			fullest = Usage{Used: u.Used, Limit: u.Limit, Shard: name}
		}
	}
	return fullest
}

// Admit is Throttle.Admit on the primary that holds a key. done must be called when the write has ended.
func (s *Shards) Admit(ctx context.Context, key string, received time.Time, cost int64) (done func()) {
	name := s.redis.ShardOf(key)
	s.mu.RLock()
	sh := s.shards[name]
	s.mu.RUnlock()
	if sh == nil {
		return func() {}
	}
	sh.throttle.Admit(ctx, received, cost)
	return func() { sh.throttle.Done(cost) }
}
