package partition

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// appendQueue holds a partition's batches from their arrival until their outcome is known. It is guarded by
// Partition.mu.
type appendQueue struct {
	waiting    []*pendingBatch
	inFlight   *appendGroup // sent and awaiting its reply
	unresolved *appendGroup // its reply was lost; the next fence finds the outcome
	arrivals   uint64

	appender   *redisstream.Appender // used without the lock, by the goroutine that sends inFlight
	dictionary uint32                // the zstd dictionary recorded in Redis as last used; 0 if none or unknown
	producers  *producerState        // notified of every failed batch
}

func (q *appendQueue) push(pb *pendingBatch) {
	q.arrivals++
	pb.number = q.arrivals
	at := len(q.waiting)
	for at > 0 && pb.mayOvertake(q.waiting[at-1]) {
		at--
	}
	q.waiting = slices.Insert(q.waiting, at, pb)
}

// all iterates over the batches in flight and those that wait.
func (q *appendQueue) all(yield func(*pendingBatch) bool) {
	if g := q.inFlight; g != nil {
		for i := range g.items {
			if !yield(g.items[i].first) {
				return
			}
		}
	}
	slices.Values(q.waiting)(yield)
}

// pop removes the first n waiting batches.
func (q *appendQueue) pop(n int) { q.waiting = slices.Delete(q.waiting, 0, n) }

func (q *appendQueue) idle() bool {
	return len(q.waiting) == 0 && q.inFlight == nil && q.unresolved == nil
}

// entriesSent returns the number of stream entries that Redis may have, although they are not committed yet.
func (q *appendQueue) entriesSent() int64 {
	if g := cmp.Or(q.inFlight, q.unresolved); g != nil {
		return int64(g.entries)
	}
	return 0
}

func (q *appendQueue) stalled(now, timeout time.Duration) bool {
	return q.inFlight != nil && now-q.inFlight.sentAt > timeout
}

// restore resets the queue's assumptions about Redis, given the stored profile of entry sizes.
func (q *appendQueue) restore(sizes string) {
	q.dictionary = 0
	q.appender.RestoreSizes(sizes)
}

// markUnresolved keeps a group of unknown outcome for the next fence.
func (q *appendQueue) markUnresolved(g *appendGroup) {
	q.unresolved = g
	q.dictionary = 0 // Redis may have recorded the group's dictionary without its records
}

// undecidedAppend returns the append that the next fence must look for, or nil.
func (q *appendQueue) undecidedAppend() *redisstream.Append {
	if g := q.unresolved; g != nil && g.outcome == undecided {
		return &g.append
	}
	return nil
}

// decide records a fence's finding about the unresolved group. The first finding stands, unless the server changes.
func (q *appendQueue) decide(found, sameServer, successive bool) {
	switch g := q.unresolved; {
	case g == nil, g.outcome != undecided && sameServer:
	case !successive:
		// Another broker or Redis server had the log in between, so the fence's finding may be about other entries.
		g.outcome = unknowable
	case found:
		g.outcome = landed
	default:
		g.outcome = absent
	}
}

func (q *appendQueue) takeUnresolved() *appendGroup {
	g := q.unresolved
	q.unresolved = nil
	return g
}

// requeue puts a group that is not in the log back at the head of the queue. Batches that have timed out are dropped,
// since their producers will send them again.
func (q *appendQueue) requeue(g *appendGroup) {
	var again []*pendingBatch
	for i := range g.items {
		it := &g.items[i]
		before := len(again)
		for pb := range it.waiters {
			if pb.done != nil {
				again = append(again, pb)
			}
		}
		if len(again) == before {
			q.producers.failed(it.first, ErrTimeout)
			it.first.release()
		}
	}
	q.waiting = append(again, q.waiting...)
}

// fail completes a batch with a retriable error.
func (q *appendQueue) fail(pb *pendingBatch, err error, fx *effects) {
	q.producers.failed(pb, err)
	fx.reject(pb, err)
}

func (q *appendQueue) failWaiting(err error, fx *effects) {
	for _, pb := range q.waiting {
		q.fail(pb, err, fx)
	}
	q.pop(len(q.waiting))
}

func (q *appendQueue) failGroup(g *appendGroup, err error, fx *effects) {
	for i := range g.items {
		q.producers.failed(g.items[i].first, err)
		for pb := range g.items[i].waiters {
			fx.reject(pb, err)
		}
	}
}

func (q *appendQueue) failUnresolved(err error, fx *effects) {
	if g := q.takeUnresolved(); g != nil {
		q.failGroup(g, err, fx)
	}
}

// expireWaiting fails the batches that timed out before they were sent.
func (q *appendQueue) expireWaiting(now time.Duration, fx *effects) {
	q.waiting = slices.DeleteFunc(q.waiting, func(pb *pendingBatch) bool {
		if pb.expired(now) {
			q.fail(pb, fmt.Errorf("%w: not sent to redis in time", ErrTimeout), fx)
		}
		return pb.expired(now)
	})
}

// expireSent fails the producers that timed out after their batch was sent. The group stays until its outcome is known.
func (q *appendQueue) expireSent(now time.Duration, fx *effects) {
	g := cmp.Or(q.inFlight, q.unresolved) // never both: nothing is sent while a group is unresolved
	if g == nil {
		return
	}
	if g == q.inFlight && g.conn.Transferring() { // A retry would only send a large batch once more.
		return
	}

	for i := range g.items {
		for pb := range g.items[i].waiters {
			if pb.done != nil && pb.expired(now) {
				fx.reject(pb.detach(), fmt.Errorf("%w: redis has not replied", ErrTimeout))
			}
		}
	}
}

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
		v.err = p.txn.checkBatch(pb)
	}
	return v
}

// errGapUnconfirmed makes a producer send its oldest unacknowledged batch again.
var errGapUnconfirmed = fmt.Errorf("%w: the batch skips sequences after a failover, and must be sent again",
	ErrNotLeader)

// checkSequence lets an unknown producer start at any sequence, as in Kafka. A known one may skip ahead once after a
// failover, which may have lost the batches in between, but not in a transaction: that must abort instead.
//
// Only a batch that is being retried may skip. Any other may have overtaken one that never reached this partition.
func (ps *producerState) checkSequence(pb *pendingBatch, p *producer, known bool) verdict {
	b := pb.batch
	var v verdict
	if known {
		v = p.check(b)
		if !errors.Is(v.err, ErrOutOfOrderSequence) {
			return v
		}
	}
	switch f, overtakes := ps.overtakes(pb); {
	case overtakes && known && !errors.Is(f.err, ErrStorage):
		// After a timeout or a change of leader, an earlier batch may be in the log without the producer knowing. A
		// sequence error would make librdkafka start a new epoch and write that batch again.
		return verdict{err: fmt.Errorf("sequence %d must be retried first: %w", f.sequence, f.err)}
	case overtakes:
		return rejectf(ErrOutOfOrderSequence, "got sequence %d before the retry of failed sequence %d",
			b.BaseSequence, f.sequence)
	case !known && b.Transactional && pb.opt.TxnNewEpoch && b.BaseSequence != 0:
		return rejectf(ErrOutOfOrderSequence, "a transaction starts at sequence %d, expected 0", b.BaseSequence)
	case !b.Transactional && p.lastBefore(ps.failover.offset) && p.precedes(b.ProducerEpoch, b.BaseSequence):
		if f.err == nil || f.epoch != b.ProducerEpoch || f.sequence != b.BaseSequence {
			return verdict{err: errGapUnconfirmed}
		}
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
	return p.n == 0 || sequenceAfter(sequence, p.window[p.n-1].last)
}

// failure describes a batch that failed with a retriable error.
type failure struct {
	epoch    int16
	sequence int32
	arrived  time.Duration
	err      error
}

// failureTTL is how long a failure holds back later batches. After that its retry has gone to another broker.
const failureTTL = 30 * time.Second

// overtakes returns the failure of an earlier batch of the same producer that has not been retried, if there is one.
func (ps *producerState) overtakes(pb *pendingBatch) (failure, bool) {
	b := pb.batch
	f, ok := ps.refused[b.ProducerID]
	return f, ok && pb.began-f.arrived < failureTTL && b.ProducerEpoch == f.epoch &&
		sequenceAfter(b.BaseSequence, f.sequence)
}

// failed records that a batch failed with a retriable error.
func (ps *producerState) failed(pb *pendingBatch, err error) {
	if pb.opt.Order != nil {
		pb.opt.Order.Failed(err)
	}

	if _, later := ps.overtakes(pb); later || pb.batch.ProducerID < 0 {
		return
	}
	if len(ps.refused) >= ps.max {
		clear(ps.refused)
	}
	id := pb.batch.ProducerID
	ps.refused[id] = failure{pb.batch.ProducerEpoch, pb.batch.BaseSequence, max(pb.began, ps.refused[id].arrived), err}
}
