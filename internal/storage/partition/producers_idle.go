package partition

import "time"

// idleProducerCheck is how often the partitions are checked for producers that no append has expired.
const idleProducerCheck = 5 * time.Second

// sweepProducers expires idle producers until the manager closes.
func (m *Manager) sweepProducers() {
	ticker := time.NewTicker(idleProducerCheck)
	defer ticker.Stop()

	for {
		select {
		case <-ticker.C:
		case <-m.stop:
			return
		}

		for _, p := range m.partitions() {
			p.expireProducers()
		}
	}
}

// expireProducers removes idle producers from memory and from Redis. A busy partition does that with its appends.
func (p *Partition) expireProducers() {
	var fx effects
	p.mu.Lock()
	p.collectIdleProducers(&fx)
	removing := p.producers.removing
	p.mu.Unlock()
	p.run(&fx)
	if !removing {
		return
	}

	fx = effects{}
	p.mu.Lock()
	p.producers.removing = false
	p.advance(p.env.now(), &fx)
	p.mu.Unlock()
	p.run(&fx)
}

func (p *Partition) collectIdleProducers(fx *effects) {
	// An append in flight has a copy of its producers, and would bring one back without its stored fields.
	if !p.queue.idle() || p.repair.active || p.leader.phase != leading {
		return
	}

	term := &p.leader.term
	nowMs := int64(term.nextMs(p.env.now()))
	maxIdleMs := p.env.expiryMs.Load()
	if term.conn.Alive() {
		fx.staleFields = p.producers.expireIfDue(nowMs, maxIdleMs)
		p.producers.removing = len(fx.staleFields) > 0
		return
	}

	// Only a fence gives the partition a new connection, over which a later check can remove the fields.
	if p.producers.hasIdle(nowMs - maxIdleMs) {
		p.leader.endTerm()
		p.seekLeadership(fx)
		p.env.schedule(p)
	}
}
