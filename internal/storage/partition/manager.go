package partition

import (
	"context"
	"crypto/rand"
	"sync"
	"time"

	"github.com/google/uuid"
	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/storage/batchcache"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// Manager holds a broker's partitions. It is safe for concurrent use.
type Manager struct {
	env *env

	mu     sync.RWMutex
	open   map[Ref]*Partition
	closed bool

	activeMu    sync.Mutex
	active      map[*Partition]struct{}
	wakeSweeper chan struct{} // wakes the sweeper when a partition becomes active

	stop chan struct{}
	done chan struct{}
}

// sweepInterval is the usual time between ticks, and so the precision of deadlines.
const sweepInterval = 20 * time.Millisecond

// NewManager returns a Manager. It sends nothing to Redis until a partition is used.
func NewManager(s Settings, d Dependencies) *Manager {
	m := &Manager{
		open:        map[Ref]*Partition{},
		active:      map[*Partition]struct{}{},
		wakeSweeper: make(chan struct{}, 1),
		stop:        make(chan struct{}),
		done:        make(chan struct{}),
	}

	d = d.withDefaults()
	start := time.Now()
	m.env = &env{
		Settings:     s,
		localStore:   d.LocalStore,
		replicas:     d.Replicas,
		notRewound:   d.NotRewound,
		remote:       d.Remote,
		l0:           d.L0,
		topics:       d.Topics,
		cluster:      d.Cluster,
		observer:     d.Observer,
		dictionaries: d.Dictionaries,
		log:          d.Log,
		now:          func() time.Duration { return time.Since(start) },
		token:        rand.Text,
		schedule:     m.schedule,
		usedEpochs:   newUsedEpochs(d.EpochMemory),
	}
	m.SetProducerExpiry(s.ProducerExpiry)
	m.SetRemoteWaits(s.RemoteMaxWait, s.RemoteSearch)
	if c := d.Clock; c != nil {
		m.env.now = c.Now
		m.env.redisTime = c.RedisTime
		m.env.token = c.Token
		m.env.TakeoverWait = 0 // nothing happens while a simulation waits
	}
	m.env.cache = batchcache.New(batchcache.Settings{
		Bytes: s.TailCacheBytes, ReadAhead: s.ReadAhead, ReadAheadTTL: s.ReadAheadTTL,
	}, m.env.now)

	if d.Clock == nil {
		go m.sweep()
		go m.sweepProducers()
	} else {
		close(m.done)
	}
	return m
}

// SetProducerExpiry changes how long an idempotent producer may be idle before its state expires.
func (m *Manager) SetProducerExpiry(d time.Duration) { m.env.expiryMs.Store(d.Milliseconds()) }

// SetRemoteWaits changes how long a read and a search by time wait for the remote tier.
func (m *Manager) SetRemoteWaits(read, search time.Duration) {
	m.env.remoteWait.Store(int64(read))
	m.env.remoteSearch.Store(int64(search))
}

// schedule adds a partition to the set that receives ticks.
func (m *Manager) schedule(p *Partition) {
	if p.scheduled.Swap(true) {
		return
	}
	m.activeMu.Lock()
	m.active[p] = struct{}{}
	m.activeMu.Unlock()
	wait.Notify(m.wakeSweeper)
}

// sweep ticks the active partitions until the manager closes. It sleeps while there are none.
func (m *Manager) sweep() {
	defer close(m.done)
	ticker := time.NewTicker(sweepInterval)
	defer ticker.Stop()
	for {
		select {
		case <-m.wakeSweeper:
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

// sweepPause grows beyond sweepInterval while thousands of partitions wait. At a fixed rate, the cost of sweeping
// during a takeover would be quadratic in their number.
func (m *Manager) sweepPause() time.Duration {
	const perPartition = 20 * time.Microsecond
	m.activeMu.Lock()
	defer m.activeMu.Unlock()
	return max(sweepInterval, time.Duration(len(m.active))*perPartition)
}

// Tick ticks the partitions that are waiting for something, and reports whether any still is.
func (m *Manager) Tick() bool {
	m.activeMu.Lock()
	visit := make([]*Partition, 0, len(m.active))
	for p := range m.active {
		visit = append(visit, p)
	}
	m.activeMu.Unlock()
	for _, p := range visit {
		m.activeMu.Lock()
		delete(m.active, p)
		m.activeMu.Unlock()
		p.scheduled.Store(false)
		if p.tick() {
			m.schedule(p)
		}
	}
	m.activeMu.Lock()
	defer m.activeMu.Unlock()
	return len(m.active) > 0
}

// get returns a partition, and opens it if necessary.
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
	p = m.open[ref]
	if p == nil {
		p = newPartition(ref, m.env)
		m.open[ref] = p
		m.env.tailRefresh.partitions.Store(int64(len(m.open)))
	}
	return p, nil
}

// Append queues a batch. The Logs interface of kafka/api has the contracts of this and the following methods.
func (m *Manager) Append(ref Ref, b *batch.Batch, opt AppendOptions, done func(Appended, error)) {
	p, err := m.get(ref)
	if err != nil {
		opt.Buffer.Release()
		done(Appended{}, err)
		return
	}
	p.append(b, opt, done)
}

// ReadPinned returns record batches without copying them. The caller must release them.
func (m *Manager) ReadPinned(ctx context.Context, ref Ref, req ReadRequest) (PinnedResult, error) {
	p, err := m.get(ref)
	if err != nil {
		return PinnedResult{}, err
	}
	return p.reader.read(ctx, req)
}

// Read is ReadPinned for callers that want a copy, which it appends to dst.
func (m *Manager) Read(ctx context.Context, ref Ref, req ReadRequest, dst []byte) (ReadResult, error) {
	res, err := m.ReadPinned(ctx, ref, req)
	defer res.Batches.Release()
	return ReadResult{Bounds: res.Bounds, Batches: res.Batches.AppendTo(dst), Aborted: res.Aborted}, err
}

// Watch calls wake once when the high watermark passes offset.
func (m *Manager) Watch(ref Ref, offset int64, wake func()) (cancel func()) {
	p, err := m.get(ref)
	if err != nil {
		wake()
		return func() {}
	}
	return p.watch(offset, wake)
}

// Bounds returns the log's offsets and leader epochs.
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

// MaxTimestamp finds the first record with the largest timestamp.
func (m *Manager) MaxTimestamp(ctx context.Context, ref Ref) (TimeOffset, error) {
	p, err := m.get(ref)
	if err != nil {
		return notFound, err
	}
	return p.reader.maxTimestamp(ctx)
}

// EndOfEpoch returns the largest leader epoch that is not above the given one, and its end offset.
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
	if err == nil {
		m.env.observer.LogStartRaised(ref)
	}
	return start, err
}

// Size returns the bytes that the partition uses in Redis.
func (m *Manager) Size(ctx context.Context, ref Ref) (int64, error) {
	p, err := m.get(ref)
	if err != nil {
		return 0, err
	}
	return p.reader.size(ctx)
}

// DeletePartition deletes a partition from memory and from Redis. It may be repeated.
func (m *Manager) DeletePartition(ctx context.Context, ref Ref) error {
	m.mu.Lock()
	p := m.open[ref]
	if p == nil {
		p = newPartition(ref, m.env)
		m.open[ref] = p // so that concurrent requests are refused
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

// DeleteTopic removes a topic's dictionaries. Call it after its partitions are deleted. It may be repeated.
func (m *Manager) DeleteTopic(ctx context.Context, topic string, id uuid.UUID) error {
	if m.env.dictionaries == nil {
		return nil
	}
	return m.env.dictionaries.Remove(ctx, topic, Ref{ID: id}.TopicID())
}

// concurrentShutdowns is how many partitions share a round trip to Redis when they release their leases.
const concurrentShutdowns = 512

// Close stops accepting batches, waits for those in flight until ctx ends, and releases the leases, so that another
// broker need not wait for them. Closing again does nothing.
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
