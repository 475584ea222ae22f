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
	"github.com/korvet-io/korvet/internal/storage/batchcache"
	"github.com/korvet-io/korvet/internal/storage/dictionary"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// Dependencies are the components that a Manager uses.
type Dependencies struct {
	LocalStore LocalStore
	Replicas   Replicator // nil if appends never wait for replicas or the AOF
	Remote     Remote     // nil without a remote tier
	L0         L0         // nil without a remote tier
	// Tiered reports, without I/O, whether the remote tier may have records of a partition. If it is nil, that is
	// assumed whenever there is a remote tier.
	Tiered func(Ref) bool
	// Compacted reports, without I/O, whether a partition is compacted in the remote tier. It may be nil.
	Compacted func(Ref) bool
	// Held reports, without blocking, whether a partition must wait because Redis may have forgotten what the object
	// store knows of its topic. It may be nil.
	Held func(Ref) bool
	// Mirrored reports, without I/O, whether a partition belongs to a mirror topic. It may be nil.
	Mirrored func(Ref) bool
	// OnLoss is called when acknowledged records are lost for good. It must not block, and may be nil.
	OnLoss   func(Loss)
	Observer Observer
	// Dictionaries holds the topics' zstd dictionaries. If it is nil, none are used.
	Dictionaries *dictionary.Registry
	Log          *slog.Logger
	// Placement returns nil for a partition that is placed on this broker, ErrNotLeader for one placed elsewhere, and
	// ErrUnknownPartition if its topic is deleted. It must not block. Without it, every partition is placed here.
	Placement func(Ref) error
	// PlacedOn returns the owner that a partition is placed on, without I/O. If it is nil, that is this broker.
	PlacedOn func(Ref) string
	// CreatedOn returns, without I/O, what Manager.Servers was when a topic was created, or "" if that is unknown. If it
	// is nil, a partition of which Redis has no trace counts as new.
	CreatedOn func(Ref) string
	// AssignsEpochs reports, without I/O, whether leader epochs may be assigned ahead of takeovers. Nil means always.
	AssignsEpochs func() bool
	EpochMemory   EpochMemory // may be nil
	// OwnerDead reports whether an owner's process is known to be dead, so that its lease need not be waited for.
	OwnerDead func(owner string) bool
	// MinReplicas returns a topic's min.insync.replicas.
	MinReplicas func(Ref) int
	// OnLogStartRaised is called after DeleteBefore has raised a log start. It must not block, and may be nil.
	OnLogStartRaised func(Ref)
	// Clock replaces time and randomness in a simulation. It is nil in production.
	Clock *Clock
}

// Clock is a simulation's source of time and randomness. A Manager with a Clock has no ticker: the simulation calls
// Manager.Tick.
type Clock struct {
	Now       func() time.Duration // this broker's monotonic clock
	RedisTime uint64               // used by fences in place of Redis's time, in ms
	Token     func() string        // returns a unique fence token
}

// Manager holds a broker's partitions. It is safe for concurrent use.
type Manager struct {
	env              *env
	onLogStartRaised func(Ref) // may be nil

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
		onLogStartRaised: d.OnLogStartRaised,
		open:             map[Ref]*Partition{},
		active:           map[*Partition]struct{}{},
		wakeSweeper:      make(chan struct{}, 1),
		stop:             make(chan struct{}),
		done:             make(chan struct{}),
	}
	start := time.Now()
	m.env = &env{
		Settings:     s,
		localStore:   d.LocalStore,
		replicas:     d.Replicas,
		remote:       d.Remote,
		l0:           d.L0,
		placement:    d.Placement,
		tiered:       d.Tiered,
		compacted:    d.Compacted,
		held:         d.Held,
		mirrored:     d.Mirrored,
		onLoss:       d.OnLoss,
		observer:     d.Observer,
		dictionaries: d.Dictionaries,
		log:          d.Log,
		ownerDead:    d.OwnerDead,
		minReplicas:  d.MinReplicas,
		now:          func() time.Duration { return time.Since(start) },
		token:        rand.Text,
		schedule:     m.schedule,

		placedOn:      d.PlacedOn,
		createdOn:     d.CreatedOn,
		assignsEpochs: d.AssignsEpochs,
		usedEpochs:    newUsedEpochs(d.EpochMemory),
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
	m.env.setDefaults()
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
	if err == nil && m.onLogStartRaised != nil {
		m.onLogStartRaised(ref)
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
