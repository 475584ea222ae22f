package pressure

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/wait"
)

// Primaries is a Redis with one or more primaries, each with its own maxmemory.
type Primaries interface {
	Shards() []string
	MemoryOf(ctx context.Context, shard string) (used, limit int64, err error)
}

// Options connect Shards to a broker. The functions must be safe for concurrent use, and only Survey and
// SharedBytes may block.
type Options struct {
	ShardOf   func(topic string, partition int32) string
	Survey    func(ctx context.Context, shard string) (map[string]Topic, error)
	Brokers   func() int // that write to Redis, at least 1
	OnReading func(Usage)
	Delayed   func(time.Duration)
	Disk      *Disk // may be nil
	// MaxWaitingBytes bounds the requests that wait, whose memory is missing for reading and decompressing others.
	MaxWaitingBytes int64
	// SharedBytes measures all shared topics on a shard. AdmitInline keeps them within InlineBytes.
	SharedBytes func(ctx context.Context, shard string) (int64, error)
	InlineBytes int64
}

// Shards monitors and throttles each primary, so that a full one affects only its own partitions. It is safe for
// concurrent use.
type Shards struct {
	redis     Primaries
	admission admission

	mu     sync.RWMutex
	shards []*shard
}

type shard struct {
	throttle
	inline *inlineShare
	redis  Primaries
	name   string
	stop   context.CancelFunc // nil until it runs
}

func (s *shard) Memory(ctx context.Context) (used, limit int64, err error) {
	return s.redis.MemoryOf(ctx, s.name)
}

// NewShards returns Shards that ask Redis nothing until Run is called.
func NewShards(redis Primaries, o Options) *Shards {
	s := &Shards{redis: redis}
	s.admission.Options = o
	for _, name := range redis.Shards() {
		s.add(name)
	}
	return s
}

// Run monitors the primaries, as they come and go, until ctx ends.
func (s *Shards) Run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	for ; ctx.Err() == nil; wait.Sleep(ctx, idleInterval) {
		names := s.redis.Shards()
		s.mu.Lock()
		for _, name := range names {
			s.add(name).start(ctx, &running)
		}
		s.shards = slices.DeleteFunc(s.shards, func(sh *shard) bool {
			gone := !slices.Contains(names, sh.name)
			if gone && sh.stop != nil {
				sh.stop()
			}
			return gone
		})
		s.mu.Unlock()
	}
}

// add returns a shard, which it creates if it is new. It requires mu.
func (s *Shards) add(name string) *shard {
	if sh := s.named(name); sh != nil {
		return sh
	}
	sh := &shard{redis: s.redis, name: name}
	sh.admission, sh.topics, sh.inline = &s.admission, newTopics(), newInlineShare(sh)
	sh.monitor = NewMonitor(sh, func(u Usage) {
		u.Shard = name
		sh.OnReading(u)
	})
	s.shards = append(s.shards, sh)
	return sh
}

func (s *Shards) named(name string) *shard {
	if i := slices.IndexFunc(s.shards, func(sh *shard) bool { return sh.name == name }); i >= 0 {
		return s.shards[i]
	}
	return nil
}

func (s *shard) start(ctx context.Context, running *sync.WaitGroup) {
	if s.stop != nil {
		return
	}
	ctx, s.stop = context.WithCancel(ctx)
	survey := func(ctx context.Context) (map[string]Topic, error) { return s.Survey(ctx, s.name) }
	running.Go(func() { s.monitor.Run(ctx) })
	running.Go(func() { s.topics.run(ctx, s.monitor, survey) })
	running.Go(func() { s.inline.run(ctx) })
}

// Usages returns the latest reading of each primary.
func (s *Shards) Usages() []Usage {
	s.mu.RLock()
	defer s.mu.RUnlock()
	all := make([]Usage, len(s.shards))
	for i, sh := range s.shards {
		all[i] = sh.monitor.Usage()
		all[i].Shard = sh.name
	}
	return all
}

// Usage returns the latest reading of the fullest primary.
func (s *Shards) Usage() (fullest Usage) {
	share := func(u Usage) float64 { return float64(u.Used) / float64(u.Limit) }
	for _, u := range s.Usages() {
		if fullest.Limit == 0 || u.Limit > 0 && share(u) > share(fullest) {
			fullest = u
		}
	}
	return fullest
}

// Admit delays a write while its primary is short of memory, and returns ErrHeldBack if its topic has no room in time.
// Likewise for the disk, with ErrDiskFull. ErrTransactionTooLarge means that waiting is in vain. Otherwise Done
// of the ticket must be called when the write has ended.
func (s *Shards) Admit(ctx context.Context, w Write) (Ticket, error) {
	delayed, err := s.admission.Disk.Admit(ctx, w)
	if delayed > 0 {
		s.admission.Delayed(delayed)
	}
	if err != nil {
		return Ticket{}, err
	}
	if sh := s.holding(w.Topic, w.Partition); sh != nil {
		return sh.admit(ctx, w)
	}
	return Ticket{}, nil
}

func (s *Shards) holding(topic string, partition int32) *shard {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if len(s.shards) == 1 {
		return s.shards[0]
	}
	return s.named(s.admission.ShardOf(topic, partition))
}
