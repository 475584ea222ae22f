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
	replicas     Replicator // nil if nothing is ever awaited
	stream       string
	minInSync    int   // the topic's min.insync.replicas, as of the last batch
	acknowledged int64 // the end of the last batch that was acknowledged above the high watermark, as with acks=1
	confirming   bool
	retryAt      time.Duration
	waiting      []delayedAck
	producers    *producerState // notified of every failed batch
}

// delayedAck is a batch that is in the log but not yet on the replicas.
type delayedAck struct {
	*pendingBatch
	appended Appended
}

func (a delayedAck) end() int64 { return a.appended.BaseOffset + a.span() }

// awaited reports whether records need a confirmation before consumers see them.
func (r *replication) awaited() bool { return r.replicas != nil && r.replicas.Awaited(r.stream) }

func (r *replication) hasWaiters() bool { return len(r.waiting) > 0 }

// due reports whether a confirmation may be requested now.
func (r *replication) due(now time.Duration) bool { return !r.confirming && now >= r.retryAt }

// admit adopts a batch's min.insync.replicas, and refuses acks=all if too few replicas are in sync.
func (r *replication) admit(pb *pendingBatch, server redisio.Identity) error {
	r.minInSync = pb.opt.MinReplicas
	if r.replicas == nil || !pb.opt.AllReplicas {
		return nil
	}
	if err := r.replicas.Admit(server, r.minInSync); err != nil {
		return fmt.Errorf("%w: %w", ErrNotEnoughReplicas, err)
	}
	return nil
}

// acknowledge responds to a batch that is in the log, now or once the high watermark has passed it.
func (r *replication) acknowledge(pb *pendingBatch, result Appended, high int64, fx *effects) {
	a := delayedAck{pb, result}
	if a.end() > high {
		if pb.opt.AllReplicas {
			r.waiting = append(r.waiting, a)
			return
		}
		r.acknowledged = max(r.acknowledged, a.end())
	}
	fx.acknowledge(pb, result)
}

func (r *replication) acknowledgeGroup(g *appendGroup, log *logState, fx *effects) {
	fx.responses = slices.Grow(fx.responses, len(g.items))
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
