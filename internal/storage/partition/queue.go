package partition

import (
	"cmp"
	"fmt"
	"slices"
	"time"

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
