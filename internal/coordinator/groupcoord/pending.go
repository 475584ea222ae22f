package groupcoord

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/korvet-io/korvet/internal/coordinator/group"
	"github.com/korvet-io/korvet/internal/coordinator/txn"
)

// PendingOffset is an offset in a transaction whose marker has not reached the group yet (KIP-447).
type PendingOffset struct {
	Offset
	ProducerID int64
	Serial     int64 // of the transaction
}

// PendingChanges is one atomic write that involves pending offsets.
type PendingChanges struct {
	Added, Removed []PendingOffset
	Committed      []Offset
}

// TxnCommitRequest is a TxnOffsetCommit whose topics are known.
type TxnCommitRequest struct {
	Member     group.MemberRef
	ProducerID int64
	Offsets    []Offset
	// Enlist confirms that the group is part of the producer's transaction, and returns its serial. It may be called
	// twice.
	Enlist func(context.Context) (serial int64, err error)
}

// enlistment records the markers that pass while a commit waits for the transaction coordinator. Offsets stored after
// their transaction's marker would stay pending forever. A marker that goes to another broker invalidates the claim
// instead.
type enlistment struct {
	producerID int64
	ended      int64 // the highest serial of such a marker
}

// errJustClaimed means that a commit began before the group was claimed, so that it may have missed a marker.
var errJustClaimed = coordinatorError(errors.New("the group was claimed during a transactional commit"))

// CommitPending stores offsets that take effect when the producer's transaction commits.
func (c *Coordinator) CommitPending(ctx context.Context, name string, req TxnCommitRequest) error {
	ctx, cancel := c.withCommitTimeout(ctx)
	defer cancel()
	err := c.commitPending(ctx, name, req)
	if errors.Is(err, errJustClaimed) {
		err = c.commitPending(ctx, name, req)
	}
	return err
}

func (c *Coordinator) commitPending(ctx context.Context, name string, req TxnCommitRequest) error {
	e, err := await(ctx, func(done func(*entry, error)) { c.with(name, done) })
	if err != nil {
		return err
	}
	watch := &enlistment{producerID: req.ProducerID}
	defer e.watchMarkers(watch)()
	serial, err := req.Enlist(ctx)
	if err != nil {
		return err
	}
	return c.writePending(ctx, name, func(e *entry) (*pendingWrite, error) {
		err := cmp.Or(e.group.CheckTxnCommit(c.Now(), req.Member), e.checkPartitions(req.Member, req.Offsets))
		switch {
		case err != nil:
			return nil, err
		case !e.enlisting[watch]:
			return &pendingWrite{result: errJustClaimed}, nil
		case watch.ended >= serial:
			return nil, txn.ErrInvalidState
		}
		w, now := &pendingWrite{}, c.Now().UnixMilli()
		for _, o := range req.Offsets {
			o.CommitMs = now
			w.Added = append(w.Added, PendingOffset{o, req.ProducerID, serial})
		}
		return w, nil
	})
}

// watchMarkers registers an enlistment, provided that the group is claimed.
func (e *entry) watchMarkers(watch *enlistment) (stop func()) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.claimed {
		e.enlisting[watch] = true
	}
	return func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		delete(e.enlisting, watch)
	}
}

// WriteMarker commits or discards a transaction's pending offsets, also when Redis is full. Repeating it is harmless.
func (c *Coordinator) WriteMarker(ctx context.Context, name string, m txn.Marker) error {
	return c.writePending(ctx, name, func(e *entry) (*pendingWrite, error) {
		for watch := range e.enlisting {
			if watch.producerID == m.Producer.ID {
				watch.ended = max(watch.ended, m.Serial)
			}
		}
		return &pendingWrite{marker: &m}, nil
	})
}

// pendingWrite is a queued PendingChanges.
type pendingWrite struct {
	PendingChanges
	marker *txn.Marker // determines the changes once the writes before it are stored
	result error       // for the caller, if the write succeeds
}

// writePending queues the write that plan returns and waits until it is stored.
func (c *Coordinator) writePending(ctx context.Context, name string, plan func(*entry) (*pendingWrite, error)) error {
	_, err := await(ctx, func(done func(struct{}, error)) {
		c.with(name, func(e *entry, err error) {
			var w *pendingWrite
			if err == nil {
				w, err = plan(e)
			}
			if err != nil {
				done(struct{}{}, err)
				return
			}
			e.push(&op{pending: w, done: func(_ *entry, err error) { done(struct{}{}, cmp.Or(err, w.result)) }})
		})
	})
	return err
}

// resolve returns the effect of a marker.
func (e *entry) resolve(m *txn.Marker) (c PendingChanges) {
	for partition, list := range e.pending {
		for _, p := range list {
			if p.ProducerID != m.Producer.ID || p.Serial > m.Serial {
				continue
			}
			c.Removed = append(c.Removed, p)
			if m.Commit && p.CommitMs >= e.offsets[partition].CommitMs {
				c.Committed = append(c.Committed, p.Offset)
			}
		}
	}
	return c
}

// storePending stores a write. A marker does not create a group that is not claimed.
func (e *entry) storePending(claimed bool, token Token, w *pendingWrite) (err error) {
	if !claimed && w.marker != nil {
		if err := e.c.Store.CheckClaim(e.c.work, e.name, 0); !errors.Is(err, ErrStale) {
			return err
		}
	}
	if !claimed {
		token, err = e.claimNew()
		if err != nil {
			return err
		}
	}
	began := e.c.Now()
	err = e.c.Store.ChangePending(e.c.work, e.name, token, w.PendingChanges)
	e.c.Observer.Committed(len(w.Committed), e.c.Now().Sub(began), err)
	return err
}

// applyPending applies stored changes to the entry.
func (e *entry) applyPending(c PendingChanges) {
	for _, p := range c.Removed {
		e.removePending(p)
	}
	for _, p := range c.Added {
		e.transactional = true
		e.removePending(p)
		e.pending[p.TopicPartition] = append(e.pending[p.TopicPartition], p)
	}
	e.apply(&op{set: c.Committed, transactional: true})
}

// mayBeAhead reports whether the entry may hold the offsets of a transaction that Redis has lost. It must then be loaded
// again, or the group would skip the input of records that are gone.
func (e *entry) mayBeAhead() bool { return e.transactional && e.server != e.c.Server() }

func (e *entry) removePending(p PendingOffset) {
	rest := slices.DeleteFunc(e.pending[p.TopicPartition],
		func(q PendingOffset) bool { return q.ProducerID == p.ProducerID })
	if len(rest) == 0 {
		delete(e.pending, p.TopicPartition)
	} else {
		e.pending[p.TopicPartition] = rest
	}
}

// flagUnstable flags the offsets that a transaction may yet change, and adds the requested partitions that have only
// pending ones.
func (e *entry) flagUnstable(offsets []Offset, requested []TopicPartition) []Offset {
	for _, p := range requested {
		if _, committed := e.offsets[p]; !committed && len(e.pending[p]) > 0 {
			offsets = append(offsets, Offset{TopicPartition: p})
		}
	}
	for i, o := range offsets {
		offsets[i].Unstable = len(e.pending[o.TopicPartition]) > 0
	}
	return offsets
}
