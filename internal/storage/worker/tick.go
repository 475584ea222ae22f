package worker

import (
	"cmp"
	"context"
	"slices"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/topicbucket"
	"github.com/korvet-io/korvet/internal/storage/worker/tick"
	"github.com/korvet-io/korvet/internal/storage/worker/upkeep"
)

// RunOnce takes or renews the lease, runs one tick over all partitions and waits for the background jobs. If other
// processes hold all buckets, it does nothing and returns a *redisstream.HeldError.
func (s *Storage) RunOnce(ctx context.Context) error {
	err := s.tick(ctx, nil)
	if s.Maintainer != nil {
		s.Maintainer.Wait()
	}
	return cmp.Or(err, s.copies.queue.wait(), s.compactions.queue.wait())
}

// tick maintains the named partitions, or all if only is nil.
func (s *Storage) tick(ctx context.Context, only map[partition.Ref]struct{}) error {
	began := s.now()
	s.segments.freed.Store(0)
	if l := s.leases.current.Load(); l.newest() != 0 && !began.Before(l.ends) {
		s.leases.abandon() // so that ensure takes a new lease
	}
	if err := s.leases.ensure(ctx); err != nil {
		return err
	}
	s.compactions.cancelObsolete()
	s.copies.cancelObsolete()
	held := s.leases.current.Load()
	targets := s.topics.targets(s.topics.All(), only)
	if only == nil {
		s.tickedFences = held.fences
		s.statuses.cache.keepOnly(targets, began)
	}
	if err := s.statuses.load(ctx, targets, max(1, auditSize*held.buckets()/topicbucket.Count)); err != nil {
		return err
	}
	if err := s.maintain(ctx, targets, only == nil); err != nil {
		return err
	}
	if err := s.untierer.run(ctx); err != nil {
		return err
	}
	s.observer.WorkerLeads(true)
	s.observer.WorkerTicked(s.now().Sub(began))
	if only != nil {
		return nil
	}
	if s.ticked != nil {
		s.ticked(held.newest())
	}
	if s.Copier != nil {
		if err := s.passes.forMemoryOnAllShards(ctx); err != nil {
			return err
		}
	}
	return s.checkFull(ctx)
}

// maintain measures the targets that changed and does the work that is due at each. A failure at one partition does not
// delay the others, unless Redis is unavailable or the lease is lost. Background jobs start only if targets has all of
// this worker's partitions.
func (s *Storage) maintain(ctx context.Context, targets []tick.Target, all bool) error {
	if err := s.sizes.measureByShard(ctx, targets); err != nil {
		return err
	}
	unused := unusedPartitions(targets)
	targets = s.failures.removeUnreadable(targets)
	if err := s.passes.sealReferences(ctx, targets); err != nil {
		return err
	}
	for i := range targets {
		t := &targets[i]
		if s.leases.moved(t) || !t.Readable() {
			continue
		}
		if err := s.failures.handle(t, s.retention.apply(ctx, t)); err != nil {
			return err
		}
	}
	if err := s.merger.merge(ctx, targets); err != nil || !all {
		return err
	}
	targets = slices.DeleteFunc(targets, func(t tick.Target) bool { return s.leases.moved(&t) || !t.Readable() })
	s.sizes.known.keepOnly(targets)
	s.observer.LocalBytes(s.sizes.known.byTopic())
	if err := s.dictionaries.clean(ctx, targets); err != nil {
		return err
	}
	s.copies.schedule(ctx, targets)
	s.compactions.schedule(ctx, targets)
	if s.Maintainer != nil {
		s.Maintainer.Maintain(ctx, s.maintenanceJobs(targets, unused))
	}
	return nil
}

// unusedPartitions returns the partitions that Redis has no log of, by topic.
func unusedPartitions(targets []tick.Target) map[uuid.UUID][]int32 {
	unused := map[uuid.UUID][]int32{}
	for i := range targets {
		if t := &targets[i]; t.Status.Err == nil && !t.Readable() {
			unused[t.Ref.ID] = append(unused[t.Ref.ID], t.Ref.Partition)
		}
	}
	return unused
}

// maintenanceJobs returns a job for each of this worker's topics that may have a table to maintain.
func (s *Storage) maintenanceJobs(targets []tick.Target, unused map[uuid.UUID][]int32) (jobs []upkeep.Job) {
	partitions := map[uuid.UUID][]upkeep.Partition{}
	for _, t := range targets {
		z := s.sizes.of(&t)
		p := upkeep.Partition{Target: t, OpenBytes: z.open, SealedBytes: z.sealed}
		partitions[t.Ref.ID] = append(partitions[t.Ref.ID], p)
	}
	for _, topic := range s.topics.All() {
		if c := &topic.Config; !c.RemoteStorage && (c.Compact || c.RemoteDeleteOnDisable) { // its table will be dropped
			continue
		}
		fence := s.leases.fence(topic.Name)
		mayHaveTable := len(partitions[topic.ID]) > 0 || topic.Config.RemoteStorage
		if fence == 0 || !mayHaveTable {
			continue
		}
		jobs = append(jobs, upkeep.Job{
			Topic: topic, Fence: fence, Partitions: partitions[topic.ID], Unused: unused[topic.ID],
			Changed: s.statuses.markChanged, Wake: s.Wake,
			ActiveUntil: s.statuses.cache.changingUntil(partition.Ref{ID: topic.ID}),
			Fenced:      func() { s.leases.forgetFenced(topic.Name, fence) },
		})
	}
	return jobs
}

// checkFull reports a Redis that is still full after a tick, and requests another tick if more memory may be freed.
func (s *Storage) checkFull(ctx context.Context) error {
	exhausted := s.segments.freed.Load() == 0 && (!s.pressure.passPending() || s.Copier.Failing() != nil)
	full, err := s.stuck.check(ctx, exhausted)
	if full && !exhausted {
		s.Wake() // Redis frees memory in the background, so this tick's effect may not show yet
	}
	return err
}
