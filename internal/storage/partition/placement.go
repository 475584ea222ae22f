package partition

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// Rebalance releases the partitions that are now placed on another broker, and forgets those of deleted topics. Requests check
// placement themselves; this covers partitions that receive none.
func (m *Manager) Rebalance() {
	for _, p := range m.partitions() {
		err := m.env.placement(p.ref)
		if err == nil {
			continue
		}
		if p.Tick() {
			m.busy(p)
		} else if errors.Is(err, ErrUnknownPartition) {
			m.evict(p)
		}
	}
}

// partitions returns the open partitions.
func (m *Manager) partitions() []*Partition {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return slices.Collect(maps.Values(m.open))
}

// evict drops an idle partition from memory.
func (m *Manager) evict(p *Partition) {
	p.Close(ErrUnknownPartition)
	tokens := p.deadTokens()
	p.tidy(&effects{sweep: tokens[:len(tokens)-1]}) // the last token's state goes with the partition's other keys
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.open[p.ref] == p {
		delete(m.open, p.ref)
	}
}

// leaseRelease ends a lease early.
type leaseRelease struct {
	conn    redisstream.Conn
	token   string
	stamped uint64
}

// resign hands over a partition that is placed elsewhere: it refuses what is queued, waits for the outcome of what was sent,
// and then releases the lease. The lock is held, and no append or fence is in flight.
func (p *Partition) resign(reason error, now time.Duration, fx *effects) {
	p.failQueue(reason, fx)
	p.wanted, p.isLost = false, false
	if p.unknown != nil {
		p.fence(now, fx)
		return
	}
	if p.phase == leading {
		if len(p.confirm.waiting) > 0 || p.open.asked {
			return
		}
		fx.release = &leaseRelease{p.term.conn, p.term.token, max(p.stamped, p.term.floor)}
	}
	p.confirm.fail(ErrNotEnoughReplicasAfter, fx)
	p.stepDown(fx)
}

// stepDown stops serving the log from memory until the next fence. The lock is held.
func (p *Partition) stepDown(fx *effects) {
	p.phase, p.ends.known = resting, false
	p.env.budget.reset(&p.tail)
	p.dropAhead(p.env.now())
	fx.wakeAll = true
}

// epochsWait bounds how long LeaderEpochs waits for Redis: clients need metadata most when Redis is away.
const epochsWait = 500 * time.Millisecond

// LeaderEpochs returns the leader epoch of each partition, wherever it is placed: from memory if this broker leads it, otherwise
// from Redis. A partition that nobody has led has epoch 0. An epoch that cannot be read is -1.
func (m *Manager) LeaderEpochs(ctx context.Context, refs []Ref) []int32 {
	epochs := make([]int32, len(refs))
	var unknown []int
	var keys []redisstream.Keys
	for i, ref := range refs {
		if epochs[i] = m.LeaderEpoch(ref); epochs[i] < 0 {
			unknown, keys = append(unknown, i), append(keys, redisstream.NewKeys(m.env.Namespace, ref.Topic, ref.Partition))
		}
	}
	ctx, cancel := context.WithTimeout(ctx, epochsWait)
	defer cancel()
	leaders, err := m.env.shard.Leaders(ctx, keys)
	if err != nil {
		m.env.log.Debug("cannot read leader epochs", "error", err)
	}
	for n, leader := range leaders {
		i := unknown[n]
		if epochs[i] = 0; leader.TopicID == refs[i].TopicID() {
			epochs[i] = leader.Epoch
		}
	}
	return epochs
}

// StoredBounds reads LogStart and LogEnd from Redis, wherever the partitions are placed and without taking their leases.
// Partitions that cannot be read are left out.
func (m *Manager) StoredBounds(ctx context.Context, refs []Ref) map[Ref]Bounds {
	keys := make([]redisstream.Keys, len(refs))
	for i, ref := range refs {
		keys[i] = redisstream.NewKeys(m.env.Namespace, ref.Topic, ref.Partition)
	}
	extents, err := m.env.shard.Extents(ctx, keys)
	if err != nil {
		m.env.log.Debug("cannot read the ends of logs", "error", err)
	}
	bounds := make(map[Ref]Bounds, len(extents))
	for i, e := range extents {
		switch {
		case e.TopicID != refs[i].TopicID(): // never written
			bounds[refs[i]] = Bounds{}
		case e.End >= 0:
			bounds[refs[i]] = Bounds{LogStart: e.Start, LogEnd: e.End}
		}
	}
	return bounds
}
