package worker

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/copying"
	"github.com/korvet-io/korvet/internal/storage/worker/tick"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// copyScheduler runs copy rounds to the remote tier in the background. Three decisions determine what is copied next:
//
//   - When records become eligible. Only sealed segments are copied, and package planner decides when to seal.
//     remote.copy.lag.ms and remote.copy.lag.bytes can hold them back further, unless any shard is short of memory.
//   - Which topic is next. The queue is first in, first out, with one job for each topic, because a table takes one
//     commit at a time. A round ends after about a minute, and a topic with more work goes to the back. A
//     backlog thus cannot starve the other topics, and no topic has priority, even under memory pressure.
//   - Which segments a round takes. They are always the oldest that the table lacks: see planCopy in package copying.
//
// Topics of the shared layout run as one batch, so that each L0 object is downloaded once for all of them.
type copyScheduler struct {
	copier   func() *copying.Copier // returns nil without a remote tier
	leases   *bucketLeases
	topics   *topicView
	statuses *statusReader
	failures *failureHandler
	pressure *pressureTracker
	wake     func(...partition.Ref)
	log      *slog.Logger

	queue          *jobQueue[copying.Job]
	commits        commitCounter
	verified       chan struct{}      // signals that more segments have verified copies
	withReferences map[uuid.UUID]bool // these topics are copied even with copying turned off
}

func newCopyQueue() *jobQueue[copying.Job] {
	q := newJobQueue(func(j copying.Job) partition.Ref { return topicRef(j.Topic) })
	q.batched = func(j copying.Job) bool { return j.Shared }
	q.merge = mergeJobs
	return q
}

// schedule reports the copy lag and queues a round for each tiered topic among targets. The rounds stop when ctx ends.
func (c *copyScheduler) schedule(ctx context.Context, targets []tick.Target) {
	if c.copier() == nil {
		return
	}
	c.commits.reset()
	jobs := c.jobs(targets)
	c.copier().Lag(jobs)
	c.start(ctx, jobs)
}

// start queues the jobs that have work, and starts goroutines for them.
func (c *copyScheduler) start(ctx context.Context, jobs []copying.Job) {
	for i := range jobs {
		j := &jobs[i]
		j.Targets = c.copier().Pending(j)
		j.Shared = slices.ContainsFunc(j.Targets, func(t tick.Target) bool {
			return t.Status.Layout == record.SharedLayout
		})
		if j.Shared {
			j.Changed = func(ref partition.Ref) { c.wake(ref) } // copied references are dropped at once
			c.withReferences[j.Topic.ID] = true
		}
	}
	jobs = slices.DeleteFunc(jobs, func(j copying.Job) bool { return len(j.Targets) == 0 })
	for range c.queue.enqueue(jobs, c.copier().Settings().Topics()) {
		go func() {
			for taken := c.queue.take(ctx); taken != nil; taken = c.queue.take(ctx) {
				c.runRound(ctx, taken)
			}
		}()
	}
}

// mergeJobs adds an older job's partitions to a newer one: a pass for memory has those of one shard only.
func mergeJobs(older, newer copying.Job) copying.Job {
	has := map[int32]bool{}
	for i := range newer.Targets {
		has[newer.Targets[i].Ref.Partition] = true
	}
	newer.Targets = slices.Clip(newer.Targets)
	for _, t := range older.Targets {
		if !has[t.Ref.Partition] {
			t.Config, t.Fence = newer.Targets[0].Config, newer.Targets[0].Fence
			newer.Targets = append(newer.Targets, t)
		}
	}
	newer.Shared = newer.Shared || older.Shared
	return newer
}

// jobs groups the targets of tiered topics into one job per topic.
func (c *copyScheduler) jobs(targets []tick.Target) []copying.Job {
	parts := map[uuid.UUID][]tick.Target{}
	for _, t := range targets {
		if t.Config.RemoteStorage {
			parts[t.Ref.ID] = append(parts[t.Ref.ID], t)
		}
	}
	var jobs []copying.Job
	for _, topic := range c.topics.All() {
		if list := parts[topic.ID]; len(list) > 0 {
			jobs = append(jobs, copying.Job{
				Topic: topic, Targets: list, Urgent: c.pressure.active(), Changed: c.statuses.markChanged,
				Verified: func() { wait.Notify(c.verified) }, NeedsRewrite: func() { c.wake() },
			})
		}
	}
	return jobs
}

// runRound copies one topic, or a batch of topics with references, and finishes their jobs.
func (c *copyScheduler) runRound(ctx context.Context, taken []runningJob[copying.Job]) {
	tasks := make([]*copying.Task, len(taken))
	for i, p := range taken {
		p.job.Targets = slices.Clone(p.job.Targets) // a later round begins with all of them
		tasks[i] = &copying.Task{Context: p.ctx, Job: &p.job}
	}
	if t := tasks[0]; t.Job.Shared {
		c.copier().CopyShared(ctx, tasks)
	} else {
		t.More, t.Err = c.copier().Copy(t.Context, t.Job)
	}
	for i, p := range taken {
		mayContinue := c.reportRound(p.ctx, &p.job, tasks[i].Err)
		if tasks[i].More && c.commits.add(p.job.Topic.ID) == commitsPerTick {
			c.wake()
		}
		p.finish(mayContinue && tasks[i].More)
	}
}

// reportRound reports the outcome of a topic's round, and whether another may follow.
func (c *copyScheduler) reportRound(ctx context.Context, j *copying.Job, err error) bool {
	switch cause := context.Cause(ctx); {
	case errors.Is(cause, errObsolete):
		return false
	case cause != nil:
		err = cause
	}
	if errors.Is(err, redisstream.ErrFenced) {
		c.leases.forgetFenced(j.Topic.Name, j.Targets[0].Fence)
	}
	if err != nil && c.failures.endsTick(err) {
		c.queue.fail(err)
		c.log.Info("copying to the remote tier stops until the next tick", "topic", j.Topic.Name, "error", err)
		return false
	}
	c.copier().Report(j.Topic, err)
	return true
}

// cancelObsolete cancels the copies of topics that were deleted or must no longer be copied.
func (c *copyScheduler) cancelObsolete() {
	topics := c.topics.ownedByID()
	maps.DeleteFunc(c.withReferences, func(id uuid.UUID, _ bool) bool { return topics[id] == nil })
	c.queue.retain(func(ref partition.Ref) bool {
		t := topics[ref.ID]
		return t != nil && t.Config.RemoteStorage && (!t.Config.RemoteCopyDisable || c.withReferences[t.ID])
	})
}

// topicRef returns the queue key of a whole topic.
func topicRef(t *metadata.Topic) partition.Ref {
	return partition.Ref{Topic: t.Name, ID: t.ID, Partition: -1}
}
