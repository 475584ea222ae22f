package copying

import (
	"context"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/metadata"
)

const (
	// maxPause is the longest time for which a worker that keeps failing gets no tasks.
	maxPause = 10 * time.Minute
	// announceEvery is how often the log says that a topic is shared.
	announceEvery = time.Hour
	// reportTimeout bounds the wait for helpers to learn of a commit.
	reportTimeout = time.Second
)

// crew is an owner's view of the other workers: which of them get tasks. It is safe for concurrent use.
type crew struct {
	*Sharing
	log *slog.Logger
	now func() time.Time // the copier's clock

	mu        sync.Mutex
	pauses    map[string]pause // of the workers whose last task failed
	announced map[uuid.UUID]time.Time
}

// pause is a time without tasks.
type pause struct {
	until  time.Time
	length time.Duration
}

func newCrew(s *Sharing, log *slog.Logger, now func() time.Time) *crew {
	return &crew{Sharing: s, log: log, now: now, pauses: map[string]pause{}, announced: map[uuid.UUID]time.Time{}}
}

// choose returns up to n helpers for a round of a topic.
func (c *crew) choose(ctx context.Context, topic *metadata.Topic, n int) []string {
	workers, err := c.Peers.List(ctx)
	if err != nil {
		c.log.Debug("cannot list the other workers: copying alone", "topic", topic.Name, "error", err)
		return nil
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.pauses, func(worker string, _ pause) bool { return !slices.Contains(workers, worker) })
	maps.DeleteFunc(c.announced, func(_ uuid.UUID, at time.Time) bool { return c.now().Sub(at) > announceEvery })

	workers = slices.DeleteFunc(slices.Clone(workers), c.pausedLocked)
	rand.Shuffle(len(workers), func(a, b int) { workers[a], workers[b] = workers[b], workers[a] })
	workers = workers[:min(n, len(workers))]
	if len(workers) > 0 && c.announced[topic.ID].IsZero() {
		c.announced[topic.ID] = c.now()
		c.log.Info("other workers help to copy a busy topic", "topic", topic.Name, "workers", workers)
	}
	return workers
}

// paused reports whether a worker gets no tasks at present.
func (c *crew) paused(worker string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.pausedLocked(worker)
}

func (c *crew) pausedLocked(worker string) bool { return c.now().Before(c.pauses[worker].until) }

// failed records that a worker's task has failed. Its pause doubles with each round in which that happens.
func (c *crew) failed(worker, topic string, err error) {
	c.Observer.CopyTaskEnded("failed")
	c.mu.Lock()
	defer c.mu.Unlock()

	// One fault usually fails all of a worker's tasks at once. They must not each double the pause.
	if c.pausedLocked(worker) {
		return
	}

	length := min(max(c.Patience, 2*c.pauses[worker].length), maxPause)
	c.pauses[worker] = pause{until: c.now().Add(length), length: length}
	c.log.Warn("another worker failed to help with a copy: this one takes over its part", "topic", topic,
		"worker", worker, "error", err, "next_task_in", length)
}

// copied records that a worker has carried out a task.
func (c *crew) copied(worker string) {
	c.Observer.CopyTaskEnded("copied")
	c.mu.Lock()
	defer c.mu.Unlock()

	// A task that succeeds during a pause began before the failure, so it does not show that the worker has recovered.
	if _, failed := c.pauses[worker]; failed && !c.pausedLocked(worker) {
		delete(c.pauses, worker)
		c.log.Info("another worker helps with copies again", "worker", worker)
	}
}

// reportCommit tells helpers how many of their bytes were committed.
func (c *crew) reportCommit(ctx context.Context, bytes map[string]int64) {
	var calls sync.WaitGroup
	for worker, n := range bytes {
		calls.Go(func() {
			_, _ = c.Peers.Call(ctx, worker, reportTimeout, Request{Committed: n}) // only its metrics depend on this
		})
	}
	calls.Wait()
}
