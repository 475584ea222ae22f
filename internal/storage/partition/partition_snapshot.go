package partition

import (
	"context"
	"fmt"

	"github.com/korvet-io/korvet/internal/record/epoch"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

var errUnconfirmed = fmt.Errorf("%w: the replicated offset is not known yet", ErrNotLeader)

// currentLocked reports whether the state in memory describes the log.
func (p *Partition) currentLocked() bool {
	return p.log.known && p.leader.current() && !p.repair.active
}

func (p *Partition) status() status {
	p.mu.Lock()
	defer p.mu.Unlock()
	l := &p.leader
	return status{
		Bounds: p.log.bounds(l.term.epoch), known: p.log.known, current: p.currentLocked(),
		logLost: l.logLost, closeErr: l.closeErr, server: l.term.identity, epochs: p.log.epochs,
	}
}

// snapshot implements logSource.
func (p *Partition) snapshot(ctx context.Context, start freshness) (snapshot, error) {
	if err := p.env.cluster.Placement(p.ref); err != nil {
		return snapshot{}, err
	}
	p.mu.Lock()
	if err := p.leader.closeErr; err != nil {
		p.mu.Unlock()
		return snapshot{}, err
	}
	current := p.currentLocked()
	replicated := p.replication.awaited()
	if current && (p.log.high == p.log.logEnd || replicated) {
		s := snapshot{logState: p.log, epoch: p.leader.term.epoch, leading: true, cached: true}
		s.generation = p.cache.batches.Generation()
		p.mu.Unlock()
		if start == exactStart {
			p.refreshStart(ctx, &s)
			if !p.status().known { // another broker has fenced, and may have appended
				return p.snapshot(ctx, anyStart)
			}
		}
		return s, nil
	}
	if !current {
		p.cache.bindTo(p.env.localStore.IdentityOf(p.keys.Stream))
	}
	var fx effects
	p.seekLeadership(&fx)
	p.mu.Unlock()
	p.run(&fx)
	p.env.schedule(p)
	if !replicated {
		s, err := p.loadWithoutLeading(ctx)
		if err == nil && !current && p.status().current { // it may have read appends that the cache has as they were sent
			return p.snapshot(ctx, start)
		}
		return s, err
	}
	if !p.awaitTakeover(ctx) {
		return snapshot{}, errUnconfirmed
	}
	return p.snapshot(ctx, anyStart)
}

// awaitTakeover gives a takeover and the replicas' confirmation a moment, which saves the client a retry. It reports
// whether this broker leads.
func (p *Partition) awaitTakeover(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, p.env.TakeoverWait)
	defer cancel()
	_ = p.await(ctx, func() bool {
		if p.currentLocked() {
			return p.log.high >= p.log.inherited
		}
		return !p.leader.wanted && !p.repair.active
	})
	return p.status().current
}

// loadWithoutLeading reads the log's state from Redis. It fails if that has less than clients have seen, or records
// that replicas must confirm first.
func (p *Partition) loadWithoutLeading(ctx context.Context) (snapshot, error) {
	p.mu.Lock()
	known := p.knownLogLocked() // first, since the log may grow during the read
	p.mu.Unlock()
	s, err := p.reader.loadSnapshot(ctx)
	if err != nil {
		return s, err
	}
	s.epoch, err = p.epochBeforeTakeover(ctx, s.registry.Leader())
	if err != nil {
		return snapshot{}, err
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	if p.replication.awaited() || s.logEnd < known.End {
		return snapshot{}, errUnconfirmed
	}
	if epoch.Fork(s.epochs, s.logEnd, known.Epochs, known.End) == known.End { // a takeover reports a fork
		p.history.extend(&s.logState, s.high)
	}
	return s, nil
}

// inMemory reports whether a read at offset would be served without I/O.
func (p *Partition) inMemory(offset int64) bool {
	now := p.env.now()
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.currentLocked() {
		s := p.releasedLocked()
		return s != nil && offset == s.high
	}
	if offset == p.log.high {
		return true
	}
	return p.cache.batches.Holds(offset) && (p.refresh.tailing(now, offset) || now-p.refresh.at < startMaxAge)
}

// overtaken implements logSource.
func (p *Partition) overtaken(end int64) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.leader.phase == leading && p.queue.inFlight == nil && p.log.logEnd == end { // another broker appended
		p.leader.endTerm()
		p.log.known = false
	}
	if p.replication.awaited() {
		return errUnconfirmed
	}
	return nil
}

// setRegistry implements logSource.
func (p *Partition) setRegistry(registry *redisstream.PartitionStatus) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.log.setRegistry(registry)
}

// copyTimeIndex implements logSource.
func (p *Partition) copyTimeIndex() timeIndex {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.currentLocked() {
		return timeIndex{count: 1, maxMs: unknownTimestamp}
	}
	return p.times
}

// watch calls wake once when the high watermark passes offset. The Logs interface of kafka/api has the contract.
func (p *Partition) watch(offset int64, wake func()) (cancel func()) {
	w := p.watchers.add(offset, wake)
	var fx effects
	p.mu.Lock()
	// Either may have happened before the watcher was added.
	fx.wake = p.log.known && p.log.high > offset
	fx.wakeAll = p.leader.phase == closed
	if p.releasedLocked() == nil {
		p.seekLeadership(&fx)
	}
	p.mu.Unlock()
	p.run(&fx)
	p.env.schedule(p)
	return func() { p.watchers.remove(w) }
}
