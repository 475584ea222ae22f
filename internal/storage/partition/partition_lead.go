package partition

import (
	"errors"
	"fmt"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// fence starts a fence, unless the next one has been postponed.
func (p *Partition) fence(now time.Duration, fx *effects) {
	if now < p.leader.retryAt {
		if err := p.leader.refusal; err != nil {
			p.queue.failWaiting(err, fx)
		}
		return
	}
	p.roller.abandon()
	p.released.end()
	fx.fence = p.leader.beginFence(now, p.queue.arrivals)
	fx.fence.Unresolved = p.queue.undecidedAppend()
	fx.fence.Known = p.knownLogLocked()
	fx.fence.Repair = !p.repair.finishing
}

// cancelUnneededFence cancels a fence that has not been sent, if everything that waited for it has timed out. Under
// overload such fences would make the batches behind them time out too.
func (p *Partition) cancelUnneededFence() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	needed := !p.queue.idle() || p.leader.wanted || p.replication.hasWaiters() || p.repair.pending()
	if p.leader.phase != fencing || needed {
		return false
	}
	p.leader.endTerm()
	return true
}

// seekLeadership makes this broker lead although nobody is producing: only a leader knows the log's end without asking
// Redis.
func (p *Partition) seekLeadership(fx *effects) {
	if p.leader.phase == closed {
		return
	}
	if p.log.known && p.leader.current() {
		return
	}
	if p.leader.phase == leading { // on a Redis server that has been replaced
		p.leader.endTerm()
		p.log.known = false
	}
	p.leader.wanted = true
	p.advance(p.env.now(), fx)
}

// onFenced begins the term that a takeover has won.
func (p *Partition) onFenced(t *takeover) {
	now := p.env.now()
	end := redisstream.EndOffset(t.result.LastSeq)
	var fx effects
	p.mu.Lock()
	if p.leader.phase == closed {
		p.mu.Unlock()
		return
	}

	before, confirmed := p.log, p.log.watermarks
	fx.wake = true
	newEpoch := p.leader.term.epoch != t.result.Epoch
	fx.wakeAll = before.known && newEpoch
	p.leader.beginTerm(t.conn, t.request.Token, t.result, now, &fx)
	p.roller.beginTerm(t.stored == nil)
	if t.stored != nil {
		p.restoreLocked(t.stored, end)
		confirmed = confirmed.max(t.stored.confirmed())
	}
	if t.result.Forked {
		confirmed = watermarks{}
	}

	// The append of unknown outcome is settled before anything else is sent. If it is absent, its batches return to the
	// head of the queue, which keeps each producer's order.
	p.resolve(t.successive, &fx)
	if end < before.logEnd && t.result.Found >= t.result.Reserved {
		p.logger.Warn("redis lost records that were not acknowledged yet", "end", end, "before", before.logEnd)
	}

	// If the log has changed under this broker, cached batches may differ from the records that now have their offsets.
	if p.log.logEnd != end || !before.known || newEpoch {
		p.cache.clear()
	}

	// Records that the fence has found may be on the primary alone. Where replicas are awaited, the high watermark
	// therefore resumes at what they are known to have.
	p.log.resume(p.producers.open.watermarks(end), confirmed, p.replication.awaited())
	p.compareWithHistory(&t.result, now, &fx)
	p.replication.complete(p.log.high, &fx)
	p.checkReplication(&fx)
	p.advance(now, &fx)
	p.mu.Unlock()
	t.report()
	p.run(&fx)
}

// restoreLocked replaces the state in memory with the state loaded from Redis.
func (p *Partition) restoreLocked(s *storedState, end int64) {
	p.producers.rewound = p.producers.rewound || end < p.log.logEnd
	p.producers.restore(&s.producers, p.leader.term.identity, end)
	p.times.load(s.intervals, s.tail, end)
	p.queue.restore(s.sizes)
	p.log.restore(s.registry, end)
	p.refresh.invalidate(p.env.now())
	p.cache.clear()
	p.cache.positions.reset()
}

// resolve commits, requeues or fails the append of unknown outcome, according to the fence's finding.
func (p *Partition) resolve(successive bool, fx *effects) {
	switch g := p.queue.takeUnresolved(); {
	case g == nil:
	case g.outcome == landed && successive:
		p.commit(g, fx)
	case g.outcome == landed: // the state just loaded already includes it
		p.replication.acknowledgeGroup(g, &p.log, fx)
	case g.outcome == absent:
		p.queue.requeue(g)
	default:
		p.queue.failGroup(g, fmt.Errorf("%w: the outcome of an append is not known", ErrNotLeader), fx)
	}
}

// onFenceFailed decides when to fence again, and whether producers wait for that. An append of unknown outcome keeps
// waiting as long as a later fence can still resolve it.
func (p *Partition) onFenceFailed(err error) {
	now := p.env.now()
	var fx effects
	p.mu.Lock()
	if p.leader.phase != fencing {
		p.mu.Unlock()
		return
	}
	conn := p.leader.abortFence(now)
	p.log.known = false
	held, isHeld := errors.AsType[*redisstream.HeldError](err)
	refused, isRefused := errors.AsType[*redisio.RefusedError](err)
	result := "failed"
	clientErr := classifyError(err)
	p.onRepairFenceFailed(isHeld, &fx)
	switch {
	case isHeld:
		result = "held"
		p.queue.failUnresolved(clientErr, &fx)
		if p.leader.awaitLease(held, now) {
			p.failWaiters(clientErr, &fx)
		}
	case errors.Is(err, redisstream.ErrSuperseded): // the next heartbeat stops this process
		result = "superseded"
		p.queue.failUnresolved(clientErr, &fx)
		p.failWaiters(clientErr, &fx)
		p.leader.refuseUntil(now+p.env.Lease, clientErr)
	case errors.Is(err, errTxnUnreadable):
		p.logger.Error("cannot lead the partition", "error", err)
		p.queue.failUnresolved(clientErr, &fx)
		p.failWaiters(clientErr, &fx)
		p.leader.refuseUntil(now+p.env.Lease, clientErr)
	case errors.Is(err, redisstream.ErrLogLost), errors.Is(err, errTableUnchecked):
		result = "lost"
		p.failWaiters(err, &fx)
		p.queue.failUnresolved(clientErr, &fx)
		p.leader.awaitRemote(err, now)
		fx.wakeAll = true
	case errors.Is(err, redisstream.ErrDeleted):
		result = "deleted"
		p.closeLocked(clientErr, &fx)
	case isRefused && refused.Redirected(): // batches wait until the slot has settled
	case isRefused, errors.Is(err, redisio.ErrUnavailable):
		p.failWaiters(clientErr, &fx)
		fx.disconnectIfDemoted(conn, refused)
	default: // the connection was lost, or the topic's previous incarnation is still being deleted
	}
	p.mu.Unlock()
	p.env.observer.Fenced(result)
	p.run(&fx)
}

// failWaiters fails everything that is waiting for this broker to lead.
func (p *Partition) failWaiters(err error, fx *effects) {
	p.queue.failWaiting(err, fx)
	p.replication.fail(fmt.Errorf("%w: %w", ErrNotEnoughReplicasAfter, err), fx)
	p.leader.wanted = false
}

// resign hands over a partition that is placed elsewhere. It fails the queued batches, waits for the outcome of those
// that were sent, and then releases the lease. No append or fence may be in flight.
func (p *Partition) resign(reason error, now time.Duration, fx *effects) {
	p.queue.failWaiting(reason, fx)
	p.leader.withdraw()
	if p.queue.unresolved != nil {
		p.fence(now, fx)
		return
	}
	if p.leader.phase == leading && (p.replication.hasWaiters() || p.roller.busy) {
		return
	}
	fx.release = p.leader.release()
	p.replication.fail(ErrNotEnoughReplicasAfter, fx)
	p.stepDown(fx)
}

// stepDown stops serving the log from memory until the next fence.
func (p *Partition) stepDown(fx *effects) {
	p.leader.endTerm()
	p.log.known = false
	p.released.state = nil
	p.cache.clear()
	fx.wakeAll = true
}
