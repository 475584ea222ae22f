package partition

import (
	"context"
	"fmt"

	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

var errUnconfirmed = fmt.Errorf("%w: the replicated offset is not known yet", ErrNotLeader)

// currentLocked reports whether the state in memory describes the log.
func (p *Partition) currentLocked() bool { return p.log.known && p.leader.current() }

func (p *Partition) status() status {
	p.mu.Lock()
	defer p.mu.Unlock()
	l, current := &p.leader, p.currentLocked()
	return status{
		Bounds: p.log.bounds(l.term.epoch), known: p.log.known, current: current,
		leased:  current && l.term.leased(p.env.now()),
		logLost: l.logLost, closeErr: l.closeErr, server: l.term.identity, epochs: p.log.epochs,
	}
}

// snapshot implements logSource.
func (p *Partition) snapshot(ctx context.Context, start freshness) (snapshot, error) {
	if err := p.env.placement(p.ref); err != nil {
		return snapshot{}, err
	}
	p.mu.Lock()
	if err := p.leader.closeErr; err != nil {
		p.mu.Unlock()
		return snapshot{}, err
	}
	current, replicated := p.currentLocked(), p.replication.awaited()
	if current && (p.log.high == p.log.logEnd || replicated) {
		s := snapshot{logState: p.log, epoch: p.leader.term.epoch, leading: true, cached: true}
		s.generation = p.cache.batches.Generation()
		p.mu.Unlock()
		if start == exactStart {
			if p.refreshStart(ctx, &s); !p.status().known { // another broker has fenced, and may have appended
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
	if replicated {
		return snapshot{}, errUnconfirmed
	}
	return p.reader.loadSnapshot(ctx)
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
	return offset == p.log.high ||
		p.cache.batches.Holds(offset) && (p.refresh.tailing(now, offset) || now-p.refresh.at < startMaxAge)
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
func (p *Partition) setRegistry(v *redisstream.PartitionStatus) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.log.setRegistry(v)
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
	fx.wake, fx.wakeAll = p.log.known && p.log.high > offset, p.leader.phase == closed // before the watcher was added
	if p.releasedLocked() == nil {
		p.seekLeadership(&fx)
	}
	p.mu.Unlock()
	p.run(&fx)
	p.env.schedule(p)
	return func() { p.watchers.remove(w) }
}
