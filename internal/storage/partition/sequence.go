package partition

import (
	"errors"
	"fmt"
	"time"

	"github.com/korvet-io/korvet/internal/record/batch"
)

// verdict is the result of validating a producer's batch.
type verdict struct {
	duplicate bool
	original  batchMeta // the batch that a duplicate repeats
	err       error
}

// rejectf returns a verdict whose error wraps kind.
func rejectf(kind error, format string, args ...any) verdict {
	return verdict{err: fmt.Errorf("%w: %s", kind, fmt.Sprintf(format, args...))}
}

// needsCurrentState reports whether the batch may be refused only because another leader's appends are unknown here.
func (v verdict) needsCurrentState() bool {
	return errors.Is(v.err, ErrOutOfOrderSequence) || errors.Is(v.err, ErrInvalidTxnState)
}

// check compares a batch or marker with the log and with the group being built.
func (ps *producerState) check(pb *pendingBatch, staged map[int64]*producer) verdict {
	id := pb.batch.ProducerID
	if pb.marker != nil {
		id = pb.marker.ProducerID
	} else if id < 0 && !pb.batch.Transactional {
		return verdict{}
	}
	p, known := ps.known[id]
	if s := staged[id]; s != nil {
		p, known = *s, true
	}
	if pb.marker != nil {
		return p.checkMarker(pb.marker)
	}
	v := ps.checkSequence(pb, &p, known)
	if v.err == nil && !v.duplicate {
		v.err = p.txn.checkBatch(pb, p.lastBefore(ps.failover.offset))
	}
	return v
}

// errGapUnconfirmed makes a producer send its oldest unacknowledged batch again.
var errGapUnconfirmed = fmt.Errorf("%w: the batch skips sequences, and must be sent again", ErrNotLeader)

// checkSequence lets an unknown producer start at any sequence, as in Kafka. A known one may skip ahead once after a
// failover, which may have lost the batches in between, but not in a transaction: that must abort instead.
//
// A gap that this broker may have caused gets a retriable error. After ErrOutOfOrderSequence, librdkafka starts a new
// epoch on all its partitions, and so duplicates every batch that is stored but not acknowledged yet.
func (ps *producerState) checkSequence(pb *pendingBatch, p *producer, known bool) verdict {
	b := pb.batch
	var v verdict
	switch {
	case known:
		v = p.check(b)
		if !errors.Is(v.err, ErrOutOfOrderSequence) {
			return v
		}
	case b.Transactional && pb.opt.TxnNewEpoch && b.BaseSequence != 0:
		v = rejectf(ErrOutOfOrderSequence, "a transaction starts at sequence %d, expected 0", b.BaseSequence)
	}

	f := ps.refused[b.ProducerID]
	if f.holdsBack(pb) {
		return verdict{err: fmt.Errorf("sequence %d must be retried first: %w", f.first, f.err)}
	}

	skips := v.err != nil && p.precedes(b.ProducerEpoch, b.BaseSequence)
	followsLoss := skips && (p.lastBefore(ps.failover.offset) || pb.opt.TxnOutdated)
	isRetry := f.sameEpoch(b) && f.first == b.BaseSequence
	switch {
	case f.precedes(b), followsLoss && !isRetry:
		// The missing batch may still come. If it does not, this one returns as the producer's oldest.
		return verdict{err: errGapUnconfirmed}
	case followsLoss && b.Transactional:
		return verdict{err: ErrTxnInterrupted}
	case followsLoss:
		return verdict{}
	}
	return v
}

// check validates a batch's epoch and sequence against the producer's earlier batches.
func (p *producer) check(b *batch.Batch) verdict {
	last := lastSequence(b)
	switch {
	case b.ProducerEpoch < p.epoch:
		return rejectf(ErrInvalidProducerEpoch, "epoch %d after %d", b.ProducerEpoch, p.epoch)
	case b.ProducerEpoch > p.epoch, p.n == 0 && p.txn.marked:
		if b.BaseSequence != 0 {
			return rejectf(ErrOutOfOrderSequence, "a new epoch starts at sequence %d, expected 0", b.BaseSequence)
		}
		return verdict{}
	}
	for _, s := range p.window[:p.n] {
		if s.first == b.BaseSequence && s.last == last {
			return verdict{duplicate: true, original: s}
		}
	}
	if p.n > 0 {
		if next := nextSequence(p.window[p.n-1].last); b.BaseSequence != next {
			return rejectf(ErrOutOfOrderSequence, "got sequence %d, expected %d", b.BaseSequence, next)
		}
	}
	return verdict{}
}

// precedes reports whether a sequence comes after everything this producer is known to have appended.
func (p *producer) precedes(epoch int16, sequence int32) bool {
	if epoch != p.epoch {
		return epoch > p.epoch
	}
	return p.n == 0 || batch.SequenceAfter(sequence, p.window[p.n-1].last)
}

// failure describes a producer's batches that failed with a retriable error. The zero value stands for none.
type failure struct {
	epoch       int16
	first, last int32 // the base sequences of the oldest and the newest
	arrived     time.Duration
	err         error // of the oldest
}

// failureTTL is how long a failure holds back later batches. After that its retry may have gone to another broker.
const failureTTL = 30 * time.Second

func (f failure) sameEpoch(b *batch.Batch) bool { return f.err != nil && f.epoch == b.ProducerEpoch }

// precedes reports whether a batch comes after the oldest failed one.
func (f failure) precedes(b *batch.Batch) bool {
	return f.sameEpoch(b) && batch.SequenceAfter(b.BaseSequence, f.first)
}

// holdsBack reports whether a batch must wait for the retry of a failed one.
func (f failure) holdsBack(pb *pendingBatch) bool {
	return f.precedes(pb.batch) && pb.began-f.arrived < failureTTL
}

// failed records that a batch failed with a retriable error.
func (ps *producerState) failed(pb *pendingBatch, err error) {
	if pb.opt.Order != nil {
		pb.opt.Order.Failed(err)
	}
	b := pb.batch
	if b.ProducerID < 0 {
		return
	}

	f, found := ps.refused[b.ProducerID]
	if !found && len(ps.refused) >= ps.max {
		ps.forgetFailure()
	}
	if !f.sameEpoch(b) || batch.SequenceAfter(b.BaseSequence, f.last) {
		f.last = b.BaseSequence
	}
	if !f.holdsBack(pb) {
		f = failure{epoch: b.ProducerEpoch, first: b.BaseSequence, last: f.last, arrived: max(pb.began, f.arrived), err: err}
	}
	ps.refused[b.ProducerID] = f
}

// forgetFailure makes room for one more producer's failure.
func (ps *producerState) forgetFailure() {
	for id := range ps.refused {
		delete(ps.refused, id)
		return
	}
}
