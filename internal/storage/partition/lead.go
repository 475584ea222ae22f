package partition

import (
	"cmp"
	"context"
	"errors"
	"fmt"
)

// Lead returns the bounds of a log once this broker leads it. It starts a takeover if necessary, and returns
// ErrNotLeader if that has not succeeded when ctx ends.
func (m *Manager) Lead(ctx context.Context, ref Ref) (Bounds, error) {
	p, err := m.get(ref)
	if err = cmp.Or(err, m.env.cluster.Placement(ref)); err != nil {
		return Bounds{}, err
	}
	if _, err := p.snapshot(ctx, exactStart); err != nil && !errors.Is(err, ErrNotLeader) {
		return Bounds{}, err
	}
	if err := p.await(ctx, p.currentLocked); err != nil {
		return Bounds{}, fmt.Errorf("%w: takeover in progress: %w", ErrNotLeader, err)
	}
	return p.status().Bounds, nil
}

// LeaderBounds returns the bounds of a log from memory. ok is false unless this broker leads it, and has checked that
// in Redis since placement last changed. A Read makes that check.
func (m *Manager) LeaderBounds(ref Ref) (b Bounds, ok bool) {
	p, err := m.get(ref)
	if err != nil || m.env.cluster.Placement(ref) != nil {
		return Bounds{}, false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	ok = p.currentLocked() && !m.env.tailRefresh.unsettled(p.refresh.at, m.env.now())
	return p.log.bounds(p.leader.term.epoch), ok
}

// Placement returns nil for a partition that is placed on this broker. See Cluster.Placement.
func (m *Manager) Placement(ref Ref) error { return m.env.cluster.Placement(ref) }
