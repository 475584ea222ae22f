package partition

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// status returns a partition's status without opening it.
func (m *Manager) status(ref Ref) status {
	m.mu.RLock()
	p := m.open[ref]
	m.mu.RUnlock()
	if p == nil {
		return status{}
	}
	return p.status()
}

// StoredBounds reads LogStart and LogEnd from Redis, wherever the partitions are placed and without taking their
// leases. Partitions that cannot be read are left out.
func (m *Manager) StoredBounds(ctx context.Context, refs []Ref) map[Ref]Bounds {
	keys := make([]redisstream.Keys, len(refs))
	for i, ref := range refs {
		keys[i] = redisstream.NewKeys(m.env.Namespace, ref.Topic, ref.Partition)
	}
	ranges, err := m.env.localStore.LogRanges(ctx, keys)
	if err != nil {
		m.env.log.Debug("cannot read log start and end offsets", "error", err)
	}
	bounds := make(map[Ref]Bounds, len(ranges))
	for i, e := range ranges {
		switch {
		case e.Unknown:
		case e.TopicID != refs[i].TopicID(): // never written
			bounds[refs[i]] = Bounds{}
		case e.End >= 0:
			bounds[refs[i]] = Bounds{LogStart: e.Start, LogEnd: e.End}
		}
	}
	return bounds
}

// EachKnownBounds calls f, in order of topic and partition, with the bounds of each log that are known without asking
// Redis.
func (m *Manager) EachKnownBounds(f func(Ref, Bounds)) {
	all := m.partitions()
	slices.SortFunc(all, func(a, b *Partition) int {
		return cmp.Or(strings.Compare(a.ref.Topic, b.ref.Topic), cmp.Compare(a.ref.Partition, b.ref.Partition))
	})
	for _, p := range all {
		if bounds, known := p.knownBounds(); known {
			f(p.ref, bounds)
		}
	}
}

// Waiting counts the partitions that wait for the remote tier because Redis has lost them.
func (m *Manager) Waiting() (n int) {
	for _, p := range m.partitions() {
		if s := p.status(); s.logLost && s.closeErr == nil {
			n++
		}
	}
	return n
}

// ProducerState describes an idempotent producer of a partition.
type ProducerState struct {
	ID           int64
	Epoch        int16
	LastSequence int32 // -1 if unknown
	LastMs       int64 // largest record timestamp of its last batch

	TxnStartOffset   int64 // of its open transaction, or -1
	CoordinatorEpoch int32 // of its last marker, or -1
}

// Producers lists a partition's producers by id. Only the leader knows them, so it starts a takeover if necessary, and
// returns ErrNotLeader if that does not succeed within the request timeout.
func (m *Manager) Producers(ctx context.Context, ref Ref) (list []ProducerState, err error) {
	p, err := m.get(ref)
	if err != nil {
		return nil, err
	}
	if _, err := p.snapshot(ctx, anyStart); err != nil && !errors.Is(err, ErrNotLeader) {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, m.env.RequestTimeout)
	defer cancel()
	err = p.await(ctx, func() bool {
		current := p.currentLocked()
		if current {
			list = p.producers.describe()
		}
		return current
	})
	if err != nil {
		return nil, fmt.Errorf("%w: takeover in progress: %w", ErrNotLeader, err)
	}
	return list, nil
}
