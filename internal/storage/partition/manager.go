package partition

import (
	"context"
	"crypto/rand"
	"log/slog"
	"sync"
	"time"

	"github.com/google/uuid"
	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/storage/dictionary"
)

// Dependencies are what a manager is made of beside its settings.
type Dependencies struct {
	Shard    Shard
	Replicas Replicator // may be nil when Settings.RedisReplicas is 0
	Remote   Remote     // nil: there is no remote tier
	L0       L0         // nil without a remote tier
	// Tiered tells whether the remote tier may have records of a partition, by what is known without asking it; nil: it may, where
	// there is one.
	Tiered   func(Ref) bool
	Observer Observer
	// Dictionaries are the topics' zstd dictionaries; nil: none are used.
	Dictionaries *dictionary.Registry
	Log          *slog.Logger
	// Placement returns nil for a partition that is placed on this broker, ErrNotLeader for one placed elsewhere, and
	// ErrUnknownPartition if its topic is deleted. It must not block. Without it, every partition is placed here.
	Placement func(Ref) error
	// Gone tells whether an owner's process is provably dead, so that its lease need not be waited for.
	Gone func(owner string) bool
	// MinReplicas is a topic's min.insync.replicas.
	MinReplicas func(Ref) int
	// Deleted is told when DeleteBefore has raised a log start. It must not block; it may be nil.
	Deleted func(Ref)
	// Clock replaces time and chance in a simulation; nil is the real thing.
	Clock *Clock
}

// Clock is what a simulation has instead of time and chance. With one, nothing happens by itself: the simulation calls
// Manager.Tick.
type Clock struct {
	Now       func() time.Duration // this broker's monotonic clock
	RedisTime uint64               // what fences are told as Redis's time, in ms
	Token     func() string        // never the same twice
}

// Manager holds a broker's partitions. It is safe for concurrent use.
type Manager struct {
	env     *env
	deleted func(Ref) // may be nil

	mu     sync.RWMutex
	open   map[Ref]*Partition
	closed bool

	activity sync.Mutex
	active   map[*Partition]struct{}
	started  chan struct{} // tells the sweeper that there is something to wait for

	stop chan struct{}
	done chan struct{}
}

// sweepEvery is how exact deadlines are.
const sweepEvery = 20 * time.Millisecond

// NewManager returns a manager. It asks Redis nothing until a partition is used.
func NewManager(s Settings, d Dependencies) *Manager {
	m := &Manager{
		deleted: d.Deleted,
		open:    map[Ref]*Partition{}, active: map[*Partition]struct{}{},
		started: make(chan struct{}, 1), stop: make(chan struct{}), done: make(chan struct{}),
	}
	start := time.Now()
	m.env = &env{
		Settings: s, shard: d.Shard, replicas: d.Replicas, remote: d.Remote, tiered: d.Tiered, observer: d.Observer, dictionaries: d.Dictionaries, log: d.Log, gone: d.Gone,
		minReplicas: d.MinReplicas, budget: &budget{max: s.TailCacheBytes}, aheadSlots: make(chan struct{}, s.ReadAhead),
		now: func() time.Duration { return time.Since(start) }, token: rand.Text, schedule: m.schedule,
	}
	m.SetProducerExpiry(s.ProducerExpiry)
	m.SetRemoteWaits(s.RemoteMaxWait, s.RemoteSearch)
	if c := d.Clock; c != nil {
		m.env.now, m.env.redisTime, m.env.token = c.Now, c.RedisTime, c.Token
	}
	if m.env.minReplicas == nil {
		m.env.minReplicas = func(Ref) int { return 1 }
	}
	if m.env.placement = d.Placement; d.Placement == nil {
		m.env.placement = func(Ref) error { return nil }
	}
	if m.env.l0 = d.L0; d.L0 == nil {
		m.env.l0 = noL0{}
	}
	if m.env.tiered == nil {
		m.env.tiered = func(Ref) bool { return d.Remote != nil }
	}
	if d.Clock == nil {
		go m.sweep()
	} else {
		close(m.done)
	}
	return m
}

// SetProducerExpiry changes how long an idempotent producer may be idle before it is forgotten.
func (m *Manager) SetProducerExpiry(d time.Duration) { m.env.expiryMs.Store(d.Milliseconds()) }

// SetRemoteWaits changes how long a read and a search by time wait for the remote tier.
func (m *Manager) SetRemoteWaits(read, search time.Duration) {
	m.env.remoteWait.Store(int64(read))
	m.env.remoteSearch.Store(int64(search))
}

// schedule puts a partition on the list of those to which time matters.
func (m *Manager) schedule(p *Partition) {
	if p.scheduled.Swap(true) {
		return
	}
	m.activity.Lock()
	m.active[p] = struct{}{}
	m.activity.Unlock()
	select {
	case m.started <- struct{}{}:
	default:
	}
}

// sweep lets time pass for the partitions that wait for something, and sleeps when none does.
func (m *Manager) sweep() {
	defer close(m.done)
	ticker := time.NewTicker(sweepEvery)
	defer ticker.Stop()
	for {
		select {
		case <-m.started:
		case <-m.stop:
			return
		}
		for m.Tick() {
			ticker.Reset(m.sweepPause())
			select {
			case <-ticker.C:
			case <-m.stop:
				return
			}
		}
		ticker.Stop()
	}
}

// sweepPause grows beyond sweepEvery while thousands of partitions wait. At a fixed rate, the cost of sweeping during a
// takeover would be quadratic in their number.
func (m *Manager) sweepPause() time.Duration {
	const perPartition = 20 * time.Microsecond
	m.activity.Lock()
	defer m.activity.Unlock()
	return max(sweepEvery, time.Duration(len(m.active))*perPartition)
}

// Tick visits the partitions that wait for something and reports whether any still does.
func (m *Manager) Tick() bool {
	m.activity.Lock()
	visit := make([]*Partition, 0, len(m.active))
	for p := range m.active {
		visit = append(visit, p)
	}
	m.activity.Unlock()
	for _, p := range visit {
		m.activity.Lock()
		delete(m.active, p)
		m.activity.Unlock()
		p.scheduled.Store(false)
		if p.tick() {
			m.schedule(p)
		}
	}
	m.activity.Lock()
	defer m.activity.Unlock()
	return len(m.active) > 0
}

// get returns the partition, opening it.
func (m *Manager) get(ref Ref) (*Partition, error) {
	m.mu.RLock()
	p, closed := m.open[ref], m.closed
	m.mu.RUnlock()
	if closed {
		return nil, ErrClosed
	}
	if p != nil {
		return p, nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return nil, ErrClosed
	}
	if p = m.open[ref]; p == nil {
		p = newPartition(ref, m.env)
		m.open[ref] = p
		m.env.tailRefresh.partitions.Store(int64(len(m.open)))
	}
	return p, nil
}

// Append queues a batch; see kafka/api's port Logs for this and the following methods.
func (m *Manager) Append(ref Ref, b *batch.Batch, opt AppendOptions, done func(Appended, error)) {
	p, err := m.get(ref)
	if err != nil {
		done(Appended{}, err)
		return
	}
	p.append(b, opt, done)
}

// Read appends record batches to dst.
func (m *Manager) Read(ctx context.Context, ref Ref, req ReadRequest, dst []byte) (ReadResult, error) {
	p, err := m.get(ref)
	if err != nil {
		return ReadResult{Batches: dst}, err
	}
	return p.reader.read(ctx, req, dst)
}

// Watch waits for the high watermark.
func (m *Manager) Watch(ref Ref, offset int64, wake func()) (cancel func()) {
	p, err := m.get(ref)
	if err != nil {
		wake()
		return func() {}
	}
	return p.watch(offset, wake)
}

// Bounds tells the ends of the log.
func (m *Manager) Bounds(ctx context.Context, ref Ref) (Bounds, error) {
	p, err := m.get(ref)
	if err != nil {
		return Bounds{}, err
	}
	return p.reader.bounds(ctx)
}

// OffsetForTime finds the first record at or after a time.
func (m *Manager) OffsetForTime(ctx context.Context, ref Ref, ms int64) (TimeOffset, error) {
	p, err := m.get(ref)
	if err != nil {
		return notFound, err
	}
	return p.reader.offsetForTime(ctx, ms)
}

// MaxTimestamp finds the first record of the largest timestamp.
func (m *Manager) MaxTimestamp(ctx context.Context, ref Ref) (TimeOffset, error) {
	p, err := m.get(ref)
	if err != nil {
		return notFound, err
	}
	return p.reader.maxTimestamp(ctx)
}

// EndOfEpoch tells where a leader epoch ends.
func (m *Manager) EndOfEpoch(ctx context.Context, ref Ref, epoch int32) (int32, int64, error) {
	p, err := m.get(ref)
	if err != nil {
		return -1, -1, err
	}
	return p.reader.endOfEpoch(ctx, epoch)
}

// DeleteBefore raises the log start.
func (m *Manager) DeleteBefore(ctx context.Context, ref Ref, offset int64) (int64, error) {
	p, err := m.get(ref)
	if err != nil {
		return -1, err
	}
	start, err := p.deleteBefore(ctx, offset)
	if err == nil && m.deleted != nil {
		m.deleted(ref)
	}
	return start, err
}

// Size tells the bytes the partition uses in Redis.
func (m *Manager) Size(ctx context.Context, ref Ref) (int64, error) {
	p, err := m.get(ref)
	if err != nil {
		return 0, err
	}
	return p.reader.size(ctx)
}

// DeletePartition ends one life of a partition, in memory and in Redis. It may be repeated.
func (m *Manager) DeletePartition(ctx context.Context, ref Ref) error {
	m.mu.Lock()
	p := m.open[ref]
	if p == nil {
		p = newPartition(ref, m.env)
		m.open[ref] = p // refuses whoever comes meanwhile
	}
	m.mu.Unlock()
	if err := p.delete(ctx); err != nil {
		return err
	}
	m.mu.Lock()
	delete(m.open, ref)
	m.mu.Unlock()
	return nil
}

// DeleteTopic removes what a life of a topic has beside its partitions, once those are gone. It may be repeated.
func (m *Manager) DeleteTopic(ctx context.Context, topic string, id uuid.UUID) error {
	if m.env.dictionaries == nil {
		return nil
	}
	return m.env.dictionaries.Remove(ctx, topic, Ref{ID: id}.TopicID())
}

// concurrentShutdowns is how many partitions share a round trip to Redis when they release their leases.
const concurrentShutdowns = 512

// Close stops taking batches, waits for those in flight until ctx ends, and gives the leases back, so that another broker
// need not wait for them. Closing again does nothing.
func (m *Manager) Close(ctx context.Context) error {
	m.mu.Lock()
	if m.closed {
		m.mu.Unlock()
		return nil
	}
	m.closed = true
	all := make([]*Partition, 0, len(m.open))
	for _, p := range m.open {
		all = append(all, p)
	}
	m.mu.Unlock()
	var closing errgroup.Group
	closing.SetLimit(concurrentShutdowns)
	for _, p := range all {
		closing.Go(func() error { return p.shutdown(ctx) })
	}
	err := closing.Wait()
	close(m.stop)
	<-m.done
	return err
}

// InMemory reports whether a Read at offset would probably not wait for storage.
func (m *Manager) InMemory(ref Ref, offset int64) bool {
	p, err := m.get(ref)
	return err != nil || p.inMemory(offset)
}
