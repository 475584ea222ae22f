package groupcoord

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/coordinator/group"
)

// Commit stores all offsets or none. done is called once, with nil when Redis has them. It is called within
// CommitTimeout in any case, because the member's heartbeat responses may be queued behind it. After a timeout the
// group rejects further commits until the outcome is known, so that they do not pile up.
func (c *Coordinator) Commit(name string, req CommitRequest, done func(error)) {
	arrived := c.Now()
	c.with(name, func(e *entry, err error) {
		if err == nil {
			err = e.group.CheckCommit(c.Now(), req.Member, req.MemberEpochs)
		}
		if err == nil {
			err = cmp.Or(e.checkPartitions(req.Member, req.Offsets), e.checkNotAbandoned(&req, arrived))
		}
		if err == nil && e.overdue > 0 {
			err = group.ErrCoordinatorUnavailable
		}
		if err != nil || len(req.Offsets) == 0 {
			complete(e, err, done)
			return
		}
		now := c.Now().UnixMilli()
		for i := range req.Offsets {
			req.Offsets[i].CommitMs = now
		}
		e.push(&op{set: req.Offsets, done: e.withCommitDeadline(done)})
	})
}

// checkPartitions checks that a member may commit each of the offsets.
func (e *entry) checkPartitions(m group.MemberRef, offsets []Offset) error {
	for i := range offsets {
		if err := e.group.CheckPartition(m, offsets[i].Topic, offsets[i].Partition); err != nil {
			return err
		}
	}
	return nil
}

// errCommitTimeout is the error of a commit that the store did not confirm in time. It may still be stored.
var errCommitTimeout = fmt.Errorf("%w: not stored in time", group.ErrCoordinatorUnavailable)

// withCommitDeadline returns an op callback that calls done exactly once: with the outcome, or with errCommitTimeout.
func (e *entry) withCommitDeadline(done func(error)) func(*entry, error) {
	if e.c.set.CommitTimeout == 0 {
		return func(e *entry, err error) { complete(e, err, done) }
	}
	stored, late := false, false
	timer := time.AfterFunc(e.c.set.CommitTimeout, func() {
		e.mu.Lock()
		defer e.unlock()
		if !stored {
			late = true
			e.overdue++
			e.after(func() { done(errCommitTimeout) })
		}
	})
	return func(e *entry, err error) {
		timer.Stop()
		stored = true
		if late {
			e.overdue--
			return
		}
		complete(e, err, done)
	}
}

// Committed returns the stored offsets of the requested partitions, or of all. It omits partitions without an offset.
// It first checks the claim in Redis, so that it cannot miss another coordinator's commits, and waits at most
// CommitTimeout.
func (c *Coordinator) Committed(ctx context.Context, name string, req CommittedRequest) ([]Offset, error) {
	ctx, cancel := c.withCommitTimeout(ctx)
	defer cancel()
	return await(ctx, func(done func([]Offset, error)) {
		c.with(name, func(e *entry, err error) {
			if err == nil {
				err = e.group.CheckFetch(req.Member)
			}
			if err != nil {
				done(nil, err)
				return
			}
			e.push(&op{check: true, done: func(e *entry, err error) {
				if err != nil {
					done(nil, err)
					return
				}
				offsets := e.committed(req.Partitions)
				if req.RequireStable {
					offsets = e.flagUnstable(offsets, req.Partitions)
				}
				done(offsets, nil)
			}})
		})
	})
}

func (c *Coordinator) withCommitTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	if c.set.CommitTimeout == 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, c.set.CommitTimeout)
}

func (e *entry) committed(partitions []TopicPartition) []Offset {
	if partitions == nil {
		list := make([]Offset, 0, len(e.offsets))
		for _, o := range e.offsets {
			list = append(list, o)
		}
		slices.SortFunc(list, func(a, b Offset) int { return a.compare(b.TopicPartition) })
		return list
	}
	var list []Offset
	for _, p := range partitions {
		if o, ok := e.offsets[p]; ok {
			list = append(list, o)
		}
	}
	return list
}

// DeleteOffsets removes the offsets of partitions whose topics no member subscribes to. It returns one result per
// partition.
func (c *Coordinator) DeleteOffsets(ctx context.Context, name string, partitions []TopicPartition) ([]error, error) {
	if name == "" {
		return nil, group.ErrInvalidGroupID
	}
	return await(ctx, func(done func([]error, error)) {
		c.with(name, func(e *entry, err error) {
			if err == nil {
				err = e.mayDeleteOffsets()
			}
			if err != nil {
				done(nil, err)
				return
			}
			results := make([]error, len(partitions))
			var removed []TopicPartition
			var pending pendingWrite
			for i, p := range partitions {
				if e.group.Subscribed(p.Topic) {
					results[i] = group.ErrSubscribed
				} else if _, ok := e.offsets[p]; ok || len(e.pending[p]) > 0 {
					removed = append(removed, p)
					pending.Removed = append(pending.Removed, e.pending[p]...)
				}
			}
			if len(removed) == 0 {
				done(results, nil)
				return
			}
			var pendingErr error
			if len(pending.Removed) > 0 {
				e.push(&op{pending: &pending, done: func(_ *entry, err error) { pendingErr = err }})
			}
			e.push(&op{removed: removed, done: func(e *entry, err error) { done(results, cmp.Or(pendingErr, err)) }})
		})
	})
}

// mayDeleteOffsets returns an error unless the group exists and its subscriptions are known.
func (e *entry) mayDeleteOffsets() error {
	if !e.exists() {
		return group.ErrNotFound
	}
	if e.group.Type() == group.Share {
		return group.ErrShareGroup
	}
	if d := e.group.Summary(); e.group.Size() > 0 && d.Type == group.Classic && d.ProtocolType != consumerProtocol {
		return group.ErrNonEmpty
	}
	return nil
}

// consumerProtocol is the protocol type of consumers.
const consumerProtocol = "consumer"

// exists reports whether the group is claimed or has offsets or members.
func (e *entry) exists() bool {
	return e.claimed || len(e.offsets) > 0 || e.group.Size() > 0
}

// await calls f and waits until f has called done, or ctx ends. done does not block.
func await[T any](ctx context.Context, f func(done func(T, error))) (T, error) {
	type outcome struct {
		value T
		err   error
	}
	c := make(chan outcome, 1)
	f(func(v T, err error) { c <- outcome{v, err} })
	select {
	case o := <-c:
		return o.value, o.err
	case <-ctx.Done():
		var none T
		return none, ctx.Err()
	}
}
