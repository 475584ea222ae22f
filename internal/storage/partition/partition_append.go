package partition

import (
	"cmp"
	"errors"
	"strconv"
	"time"

	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// append queues a batch. The Logs interface of kafka/api has the contract.
func (p *Partition) append(b *batch.Batch, opt AppendOptions, done func(Appended, error)) {
	pb := &pendingBatch{batch: b, opt: opt, done: done, began: p.env.now()}
	p.prepare(pb)
	p.enqueue(pb)
}

func (p *Partition) enqueue(pb *pendingBatch) {
	now := pb.began
	pb.setDeadline(p.env.ProduceTimeout)
	var fx effects
	p.mu.Lock()
	if p.leader.phase == closed {
		fx.reject(pb, p.leader.closeErr)
	} else {
		p.leader.layout = max(p.leader.layout, pb.requiredLayout())
		p.queue.push(pb)
		p.advance(now, &fx)
		if pb.uploading() && len(p.queue.waiting) > 0 { // otherwise it has been refused
			p.startUpload(pb, now, &fx)
		}
	}
	p.mu.Unlock()
	p.env.schedule(p)
	p.run(&fx)
}

// buildGroup takes batches off the queue, in order, until the group is full. It returns nil if there is nothing to
// send.
//
// It stops, with needsFence, at a batch that looks out of order and arrived after the last fence. Another broker may
// have taken over and appended its predecessors, and a wrong OUT_OF_ORDER_SEQUENCE_NUMBER is fatal to some producers.
func (p *Partition) buildGroup(now time.Duration, fx *effects) (g *appendGroup, needsFence bool) {
	term := &p.leader.term
	g = p.newGroup(now)
	fx.staleFields = append(fx.staleFields, p.producers.expireIfDue(int64(g.append.Ms), p.env.expiryMs.Load())...)
	maxWeight := p.roller.capacity(p.queue.waiting[0].opt.Segment)

	// The group collects its changes to the producers' state apart from the partition's, and commit applies them. If
	// they were applied here and the append failed, the producer's retry would be acknowledged as a duplicate of
	// records that were never written.
	taken := 0
	for _, pb := range p.queue.waiting {
		if g.waitsFor(pb) || !g.fits(pb, &p.env.Settings, maxWeight) {
			break
		}
		v := g.check(pb, &p.producers)
		arrivedAfterFence := pb.number > term.arrivals
		needsFence = arrivedAfterFence && pb.opt.Refusal == nil && v.needsCurrentState()
		if needsFence {
			break
		}
		p.admit(g, pb, v, fx)
		taken++
	}

	p.queue.pop(taken)
	if len(g.items) == 0 {
		return nil, needsFence
	}
	p.finishGroup(g)
	return g, false
}

// newGroup begins a group at the log end.
func (p *Partition) newGroup(now time.Duration) *appendGroup {
	term := &p.leader.term
	return &appendGroup{
		conn: term.conn, append: term.newAppend(p.log.logEnd, now, p.env.Lease), end: p.log.logEnd, sentAt: now,
		producers: map[int64]*producer{}, times: p.times, epoch: term.epoch, open: p.producers.open,
		transactional: p.producers.transactional,
	}
}

// finishGroup adds the state fields to a group that is about to be sent.
func (p *Partition) finishGroup(g *appendGroup) {
	fields := p.appendStableFields(g.times.fields(len(p.times.entries)), g)
	if p.replication.awaited() {
		fields = append(fields, field{Name: highField, Value: strconv.FormatInt(p.log.high, 10)})
	}
	g.finish(p.queue.dictionary, p.producers.appendFields(fields, g.producers))
	p.roller.sent(g.weight, g.append.Ms)

	// The time is noted before the send. The next fence puts its floor above it, so that this append cannot land after
	// that fence has reported it as absent.
	p.leader.recordSent(g.append.Ms)
}

// admit adds a batch to the group, or completes it at once as a duplicate or with an error.
func (p *Partition) admit(g *appendGroup, pb *pendingBatch, v verdict, fx *effects) {
	id := p.leader.term.identity
	err := cmp.Or(pb.failure(), pb.blocked(), pb.abandoned(g.sentAt),
		p.replication.admit(pb, id), pb.checkDictionary(id), pb.checkServer(id))
	switch {
	case err != nil:
		p.queue.fail(pb, err, fx)
	case errors.Is(v.err, errGapUnconfirmed):
		p.queue.fail(pb, v.err, fx)
	case v.err != nil:
		fx.reject(pb, v.err)
	case !v.duplicate:
		g.add(pb, &p.producers)
		if pb.marker == nil {
			p.history.noteOptions(&pb.opt)
		}
	case pb.marker != nil: // the original lies somewhere below the log end
		p.replication.acknowledge(pb, Appended{BaseOffset: p.log.logEnd - 1, Duplicate: true}, p.log.high, fx)
	case !g.addRetry(pb, v.original.base):
		// A retry is acknowledged under the same rules as its original, which the replicas may not have yet.
		result := pb.result(v.original.base, v.original.ms, p.log.logStart)
		result.Duplicate = true
		p.replication.acknowledge(pb, result, p.log.high, fx)
	}
}

// onAppended handles Redis's reply to the group in flight.
func (p *Partition) onAppended(g *appendGroup, err error) {
	now := p.env.now()
	var fx effects
	p.mu.Lock()
	p.queue.inFlight = nil

	refused, isRefused := errors.AsType[*redisio.RefusedError](err)
	switch {
	case g.repairs:
		p.onRepairAppended(g, err, now, &fx)
	case err == nil && errors.Is(p.leader.closeErr, ErrClosed) && !p.replication.awaited():
		// It landed during shutdown.
		p.log.watermarks = g.open.watermarks(g.end)
		p.replication.acknowledgeGroup(g, &p.log, &fx)
	case p.leader.phase == closed:
		p.queue.failGroup(g, p.leader.closeErr, &fx)
	case err == nil:
		// The longer lease counts only now that Redis has stored it. A successor puts its floor at the stored expiry,
		// and would not reject appends with a later time.
		p.leader.term.renew(&g.append)
		p.queue.dictionary = g.dictionary
		p.commit(g, &fx)
		p.checkPredecessor(&g.append, &fx)
	case errors.Is(err, redisio.ErrNotSent),
		isRefused && refused.Redirected() && !errors.Is(err, redisstream.ErrUnknownOutcome):
		// Nothing was written, so the same batches can be sent again on the next connection.
		p.queue.requeue(g)
		p.leader.endTerm()
	case isRefused && !errors.Is(err, redisstream.ErrUnknownOutcome):
		// A lost connection's error may wrap another request's refusal, which says nothing about this append.
		p.queue.failGroup(g, classifyError(refused), &fx)
		if fx.disconnectIfDemoted(g.conn, refused) {
			p.leader.endTerm()
		}
	default:
		// The append may have landed, or may still be on its way, so sending it again could store it twice. The batches
		// wait for the next fence's finding. If the log has changed hands by then, they fail with a retriable error,
		// and only idempotence keeps the producer's retry from being a duplicate.
		p.queue.markUnresolved(g)
		p.leader.endTerm()
	}
	p.advance(now, &fx)
	p.mu.Unlock()
	p.run(&fx)
}

// checkPredecessor reloads the partition if an append landed on a server that lacks earlier ones. Their offsets stay a
// hole.
func (p *Partition) checkPredecessor(a *redisstream.Append, fx *effects) {
	if a.FoundEnd >= a.Base {
		return
	}
	if a.FoundEnd < 0 {
		p.logger.Error("redis lost the partition's state, and maybe acknowledged records", "below", a.Base)
		fx.losses = append(fx.losses, Loss{Ref: p.ref, To: a.Base})
	} else if to := min(a.Base, p.knownLogLocked().End); to > a.FoundEnd {
		p.reportLoss(Loss{From: a.FoundEnd, To: to, Records: to - a.FoundEnd}, fx)
	}
	p.leader.endTerm()
	p.log.known = false
	p.leader.wanted = true
	p.producers.rewound = true
}

// commit applies a group that is in the log to the state in memory, and acknowledges it.
func (p *Partition) commit(g *appendGroup, fx *effects) {
	p.applyGroup(g)
	p.cache.bindTo(p.leader.term.identity)
	p.cache.add(g, p.leader.term.epoch)
	p.publish(fx)
	p.replication.acknowledgeGroup(g, &p.log, fx)
	p.checkReplication(fx)
}

func (p *Partition) applyGroup(g *appendGroup) {
	p.leader.term.committed(&g.append)
	p.producers.commit(g.producers)
	p.producers.open, p.producers.transactional = g.open, g.transactional
	p.log.logEnd = g.end
	p.times = g.times
	p.log.aborts.add(g)
}

// publish raises the high watermark to the log end, unless replicas must confirm the log first. A consumer must not
// see a record that a failover could still take back.
func (p *Partition) publish(fx *effects) {
	if !p.replication.awaited() {
		p.log.watermarks = p.producers.open.watermarks(p.log.logEnd)
		p.replication.complete(p.log.high, fx)
		fx.wake = true
	}
}

// checkReplication reports whether records are waiting for the replicas, and asks for a confirmation if one is due.
func (p *Partition) checkReplication(fx *effects) (unreplicated bool) {
	unreplicated = p.leader.phase == leading && p.log.high < p.log.logEnd && !p.repair.active
	fx.awaitReplicas = unreplicated && p.replication.due(p.env.now())
	return unreplicated
}

// awaitReplicas asks whether the replicas have the whole log, unless another goroutine has done so meanwhile.
func (p *Partition) awaitReplicas() {
	var fx effects
	p.mu.Lock()
	p.checkReplication(&fx)
	if !fx.awaitReplicas {
		p.mu.Unlock()
		return
	}
	p.replication.confirming = true

	// The end is read before the replicas are asked. Their confirmation says nothing about appends that land later.
	end := p.producers.open.watermarks(p.log.logEnd)
	term := p.leader.term
	minInSync := p.replication.minInSync
	p.mu.Unlock()
	p.env.replicas.Confirm(term.identity, minInSync, func(err error) { p.onReplicated(end, term.token, err) })
}

// onReplicated handles the replicas' confirmation of the log up to end.
func (p *Partition) onReplicated(end watermarks, token string, err error) {
	var fx effects
	p.mu.Lock()
	p.replication.confirming = false
	switch {
	case !p.leader.holds(token):
		// The confirmation belongs to an earlier term. After a failover, the same offsets can hold other records that
		// no replica has, so the new term asks again.
	case err != nil:
		p.replication.backOff(err, p.env.now(), &fx)
	default:
		p.log.watermarks = p.log.watermarks.max(end)
		p.replication.complete(p.log.high, &fx)
		fx.wake = true
	}
	p.checkReplication(&fx)
	p.mu.Unlock()
	p.run(&fx)
}
