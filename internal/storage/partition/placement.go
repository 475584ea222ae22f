package partition

import (
	"errors"
	"maps"
	"slices"
)

// Rebalance releases the partitions that are now placed on another broker, and forgets those of deleted topics.
// Requests check placement themselves; this covers partitions that receive none.
func (m *Manager) Rebalance() {
	for _, p := range m.partitions() {
		err := m.env.cluster.Placement(p.ref)
		if err == nil {
			continue
		}
		if p.tick() {
			m.schedule(p)
		} else if errors.Is(err, ErrUnknownPartition) {
			m.evict(p)
		}
	}
}

// RecheckLeadership makes the partitions that are being read check whether another broker has fenced them. Call it when
// the set of brokers has changed, or when the others may have considered this one dead.
func (m *Manager) RecheckLeadership() { m.env.tailRefresh.changed.Store(int64(m.env.now())) }

// partitions returns the open partitions.
func (m *Manager) partitions() []*Partition {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return slices.Collect(maps.Values(m.open))
}

// evict drops an idle partition from memory.
func (m *Manager) evict(p *Partition) {
	p.mu.Lock()
	// The current token's state hash is deleted with the partition's other keys.
	fx := effects{staleTokens: p.leader.retiredTokens()}
	p.closeLocked(ErrUnknownPartition, &fx)
	p.mu.Unlock()
	p.run(&fx)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.open[p.ref] == p {
		delete(m.open, p.ref)
	}
}
