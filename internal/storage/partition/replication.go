package partition

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisio"
)

// confirmRetry is the pause after the replicas failed to confirm.
const confirmRetry = 200 * time.Millisecond

// replication delays acknowledgements for acks=all until the high watermark has passed their batch. It is guarded by
// Partition.mu.
type replication struct {
	configured  int  // number of replicas that Redis is deployed with
	minInSync   int  // the topic's min.insync.replicas, as of the last batch
	aof         bool // records must also be in the AOF
	txnReplicas int  // the minimum once the partition has had a transaction
	txnAdmitted bool // it has had one, which may not be in the log yet
	confirming  bool
	retryAt     time.Duration
	waiting     []delayedAck
	producers   *producerState // notified of every failed batch
}

// delayedAck is a batch that is in the log but not yet on the replicas.
type delayedAck struct {
	*pendingBatch
	appended Appended
}

func (a delayedAck) end() int64 { return a.appended.BaseOffset + a.span() }

// required returns how many replicas, not counting the primary, must have a record before consumers see it.
func (r *replication) required() int {
	return r.requiredFor(r.txnAdmitted || r.producers.transactional)
}

// requiredFor applies the minimum for transactions, which would lose their atomicity if a failover lost a batch or
// marker. It applies to the partition's plain batches too, since they share the high watermark.
func (r *replication) requiredFor(transactional bool) int {
	n := r.minInSync - 1
	if transactional {
		n = max(n, r.txnReplicas)
	}
	return max(0, min(n, r.configured))
}

// awaited reports whether records need a confirmation before consumers see them.
func (r *replication) awaited() bool { return r.aof || r.required() > 0 }

func (r *replication) hasWaiters() bool { return len(r.waiting) > 0 }

// due reports whether a confirmation may be requested now.
func (r *replication) due(now time.Duration) bool { return !r.confirming && now >= r.retryAt }

// admit adopts a batch's min.insync.replicas, and refuses the batch if too few replicas are connected.
func (r *replication) admit(pb *pendingBatch, replicas Replicator, server redisio.Identity) error {
	r.minInSync = pb.opt.MinReplicas
	transactional := pb.marker != nil && pb.opt.At == nil || pb.batch.Transactional
	n := max(r.required(), r.requiredFor(transactional))
	if n > 0 && pb.opt.AllReplicas && !replicas.Connected(server, n) {
		return fmt.Errorf("%w: fewer than %d are connected", ErrNotEnoughReplicas, n)
	}
	r.txnAdmitted = r.txnAdmitted || transactional
	return nil
}

// acknowledge responds to a batch that is in the log, now or once the high watermark has passed it.
func (r *replication) acknowledge(pb *pendingBatch, result Appended, high int64, fx *effects) {
	if a := (delayedAck{pb, result}); pb.opt.AllReplicas && a.end() > high {
		r.waiting = append(r.waiting, a)
		return
	}
	fx.acknowledge(pb, result)
}

func (r *replication) acknowledgeGroup(g *appendGroup, log *logState, fx *effects) {
	for i := range g.items {
		it := &g.items[i]
		result := it.first.result(it.base, int64(g.append.Ms), log.logStart)
		r.acknowledge(it.first, result, log.high, fx)
		result.Duplicate = true
		for _, pb := range it.retries {
			r.acknowledge(pb, result, log.high, fx)
		}
	}
}

// complete acknowledges the batches below the high watermark.
func (r *replication) complete(high int64, fx *effects) {
	r.waiting = slices.DeleteFunc(r.waiting, func(a delayedAck) bool {
		if a.end() <= high {
			fx.acknowledge(a.pendingBatch, a.appended)
		}
		return a.end() <= high
	})
}

// backOff handles a failed confirmation. Replicas that are only behind may still catch up before the producers time
// out.
func (r *replication) backOff(err error, now time.Duration, fx *effects) {
	r.retryAt = now + confirmRetry
	if !errors.Is(err, redisio.ErrReplicasBehind) {
		r.fail(fmt.Errorf("%w: %w", ErrNotEnoughReplicasAfter, err), fx)
	}
}

func (r *replication) fail(err error, fx *effects) {
	for _, a := range r.waiting {
		r.reject(a, err, fx)
	}
	r.waiting = nil
}

// reject fails a batch with a retriable error. A failover may still lose the batch, and then the ones behind it must
// wait for its retry.
func (r *replication) reject(a delayedAck, err error, fx *effects) {
	r.producers.failed(a.pendingBatch, err)
	fx.reject(a.pendingBatch, err)
}

// expire fails the batches that timed out. Their records stay in the log.
func (r *replication) expire(now time.Duration, fx *effects) {
	r.waiting = slices.DeleteFunc(r.waiting, func(a delayedAck) bool {
		if a.expired(now) {
			r.reject(a, fmt.Errorf("%w: not on the replicas in time", ErrNotEnoughReplicasAfter), fx)
		}
		return a.expired(now)
	})
}
