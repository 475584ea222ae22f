package worker

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/pressure"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/compaction"
	"github.com/korvet-io/korvet/internal/storage/worker/tick"
)

// How often a shard's compacted partitions are checked above the high-water mark, and while producers are held back.
const (
	compactEveryHigh    = 5 * time.Second
	compactEveryPressed = time.Second
)

// compactionScheduler runs compaction passes in the background: at each tick, and between ticks under memory pressure.
type compactionScheduler struct {
	compactor Compactor // may be nil
	threads   int
	redis     Shards
	leases    *bucketLeases
	topics    *topicView
	statuses  *statusReader
	failures  *failureHandler
	pressure  *pressureTracker
	log       *slog.Logger
	now       func() time.Time

	queue     *jobQueue[tick.Target]
	checkedAt map[string]time.Time // by shard: when scheduleUnderPressure last checked it
	failed    sync.Map             // partition.Ref of failed passes, which wait for the next tick
}

func newCompactionQueue() *jobQueue[tick.Target] {
	q := newJobQueue(func(t tick.Target) partition.Ref { return t.Ref })
	q.merge = func(_, newer tick.Target) tick.Target { return newer }
	return q
}

// schedule queues a pass for each compacted target that may need one. The passes stop when ctx ends.
func (c *compactionScheduler) schedule(ctx context.Context, targets []tick.Target) {
	if c.compactor == nil {
		return
	}
	targets = slices.DeleteFunc(slices.Clone(targets), func(t tick.Target) bool {
		if !t.Config.CompactsInRedis() {
			return true
		}
		return t.Idle && !compaction.Pending(&t)
	})
	c.failed.Clear()
	c.startThreads(ctx, c.queue.replace(targets, c.threads))
}

// startThreads starts goroutines that run the waiting passes.
func (c *compactionScheduler) startThreads(ctx context.Context, threads int) {
	for range threads {
		go func() {
			for taken := c.queue.take(ctx); taken != nil; taken = c.queue.take(ctx) {
				c.runPass(taken[0].ctx, &taken[0].job)
				taken[0].finish(false)
			}
		}()
	}
}

// runPass compacts one partition and reports the outcome.
func (c *compactionScheduler) runPass(ctx context.Context, t *tick.Target) {
	err := c.statuses.reload(ctx, t)
	if err == nil {
		err = c.compactor.Compact(ctx, t)
		if compaction.Pending(t) {
			c.statuses.markChanged(t.Ref)
		}
	}
	switch cause := context.Cause(ctx); {
	case errors.Is(cause, errObsolete):
		return
	case cause != nil:
		err = cause
	}
	if err != nil && !tick.Ends(err) {
		c.failed.Store(t.Ref, nil)
	}
	if err := c.failures.handle(t, err); err != nil {
		if errors.Is(err, redisstream.ErrFenced) {
			c.leases.forgetFenced(t.Ref.Topic, t.Fence)
		}
		c.queue.fail(err)
		c.log.Info("compaction stops until the next tick",
			"topic", t.Ref.Topic, "partition", t.Ref.Partition, "error", err)
	}
}

// cancelObsolete cancels the passes of topics that were deleted or are no longer compacted in Redis.
func (c *compactionScheduler) cancelObsolete() {
	topics := c.topics.ownedByID()
	c.queue.retain(func(ref partition.Ref) bool {
		t := topics[ref.ID]
		return t != nil && t.Config.CompactsInRedis() && ref.Partition < t.Partitions
	})
}

// scheduleUnderPressure starts the passes that are due on a shard under memory pressure, without waiting for a tick.
func (c *compactionScheduler) scheduleUnderPressure(ctx context.Context, u pressure.Usage) {
	pressed := u.Throttled()
	every := compactEveryHigh
	if pressed {
		every = compactEveryPressed
	}
	short := pressed || c.pressure.aboveHighWater(u)
	if c.compactor == nil || c.leases.buckets() == 0 || !short {
		return
	}
	if c.now().Sub(c.checkedAt[u.Shard]) < every {
		return
	}
	c.checkedAt[u.Shard] = c.now()
	topics := slices.DeleteFunc(c.topics.owned(), func(t *metadata.Topic) bool { return !t.Config.CompactsInRedis() })
	targets := slices.DeleteFunc(c.topics.targets(topics, nil), func(t tick.Target) bool {
		_, failed := c.failed.Load(t.Ref)
		return failed || c.redis.ShardOf(t.Keys.Stream) != u.Shard || c.queue.busy(t.Ref)
	})
	if len(targets) == 0 || c.leases.ensure(ctx) != nil || c.statuses.load(ctx, targets, 0) != nil {
		return // ticks report failures
	}
	for i := range targets {
		targets[i].Throttled = pressed
	}
	targets = slices.DeleteFunc(targets, func(t tick.Target) bool { return !t.Readable() || !compaction.Pending(&t) })
	c.startThreads(ctx, c.queue.enqueue(targets, c.threads))
}
