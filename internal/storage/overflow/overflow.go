// Package overflow tiers the largest topics when Redis runs short of memory. It only changes their settings; the
// storage worker then moves their records like those of any tiered topic. See docs/adr/child-redis.md.
package overflow

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/pressure"
	"github.com/korvet-io/korvet/internal/util/wait"
)

const (
	// Checks pause for checkPause, or for checkPauseFactor times as long as the last one took.
	checkPause       = 250 * time.Millisecond
	checkPauseFactor = 20
	// recheckAfter is how long a snapshot that showed nothing to do stands while usage stays the same.
	recheckAfter = 10 * time.Second
	// changePart is the part of maxmemory by which usage must change for an earlier snapshot.
	changePart = 256
)

// Topics lists and changes topics; metadata.Topics implements it.
type Topics interface {
	All() []*metadata.Topic
	// Alter fails with metadata.ErrVersionConflict unless t is the topic's current version.
	Alter(ctx context.Context, t *metadata.Topic, partitions int32, configs map[string]string) (*metadata.Topic, error)
}

// Memory describes Redis's primaries; pressure.Shards implements it.
type Memory interface {
	Usages() []pressure.Usage
	Measure(ctx context.Context, shard string) (*pressure.Snapshot, error)
}

// Watcher decides which topics overflow. Any number of processes may run one: they choose alike, and a topic's version
// lets only one of them change it.
type Watcher struct {
	HighWater  int // percent of maxmemory; 0 means never
	Topics     Topics
	Memory     Memory
	Overflowed func(topic string) // reports a topic
	Log        *slog.Logger       // must limit repeats: a failure is logged at every check

	last map[string]check // by shard
}

// check is the outcome of a shard's last snapshot.
type check struct {
	at    time.Time
	used  int64
	short bool // it found topics to overflow
}

// Run checks the primaries until ctx ends.
func (w *Watcher) Run(ctx context.Context) {
	for ctx.Err() == nil {
		began := time.Now()
		for _, u := range w.Memory.Usages() {
			if err := w.check(ctx, u); err != nil && ctx.Err() == nil {
				w.Log.Warn("Redis is short of memory, but its largest topics cannot overflow to the remote tier",
					"redis", u.Shard, "error", err)
			}
		}
		wait.Sleep(ctx, min(recheckAfter, max(checkPause, checkPauseFactor*time.Since(began))))
	}
}

// check measures a primary if that is due, and tiers the topics that must leave it.
func (w *Watcher) check(ctx context.Context, u pressure.Usage) error {
	if w.HighWater == 0 || !u.Above(w.HighWater) {
		delete(w.last, u.Shard)
		return nil
	}
	last := w.last[u.Shard]
	topics := w.Topics.All()
	changed := max(u.Used-last.used, last.used-u.Used) > u.Limit/changePart
	due := changed || last.short || time.Since(last.at) >= recheckAfter
	if !due || !slices.ContainsFunc(topics, func(t *metadata.Topic) bool { return t.Config.MayOverflow }) {
		return nil
	}
	// An earlier snapshot would not do: it may be too close to the last one to confirm it.
	snapshot, err := w.Memory.Measure(ctx, u.Shard)
	if err != nil {
		return err
	}
	chosen, certain := choose(topics, snapshot, w.HighWater)
	if w.last == nil {
		w.last = map[string]check{}
	}
	now := check{at: time.Now(), used: u.Used}
	now.short = len(chosen) > 0
	w.last[u.Shard] = now
	confirmed := certain || last.short
	if !now.short || !confirmed {
		return nil
	}
	delete(w.last, u.Shard) // the next check starts afresh
	return w.tier(ctx, chosen, snapshot)
}

// tier marks topics as overflowed. It stops at one that was changed meanwhile, since the choice may be outdated.
func (w *Watcher) tier(ctx context.Context, topics []*metadata.Topic, s *pressure.Snapshot) (failed error) {
	sizes := s.ByName()
	for _, t := range topics {
		_, err := w.Topics.Alter(ctx, t, t.Partitions, topicconfig.WithOverflow(t.Configs))
		switch {
		case errors.Is(err, metadata.ErrVersionConflict), errors.Is(err, metadata.ErrUnknownTopic):
			return failed
		case errors.Is(err, metadata.ErrTableDropPending):
			failed = err
		case err != nil:
			return err
		default:
			w.Overflowed(t.Name)
			w.Log.Info("Redis is short of memory: the topic overflows to the remote tier", "topic", t.Name,
				"bytes", sizes[t.Name].Bytes, "used", s.Used, "maxmemory", s.Limit)
		}
	}
	return failed
}
