// Package dispatch serves share fetches and acknowledgements at a partition's leader. It keeps the share sessions, runs
// the state machines of package delivery, and stores their state.
//
// A request changes a window in memory, and then waits for a commit: one write of the whole window, shared by all the
// requests that wait meanwhile. No acknowledgement is confirmed and no record is sent before that. The write fails on a
// broker that has been replaced, so such a broker cannot deliver what its successor has confirmed.
//
// # Lock order
//
// sharePartition.mu, then Manager.mu. sessions.mu is a leaf. No lock is held during I/O.
package dispatch

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/share"
	"github.com/korvet-io/korvet/internal/share/deadletter"
	"github.com/korvet-io/korvet/internal/share/delivery"
	"github.com/korvet-io/korvet/internal/share/sharestore"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// ErrNotAssigned is a fetch from a topic that the group's coordinator has never assigned to a member.
var ErrNotAssigned = errors.New("the share group is not subscribed to the topic")

// Logs is the partitions of this broker. See partition.Manager for the contracts.
type Logs interface {
	share.Reader
	Placement(p partition.Ref) error
	Lead(ctx context.Context, p partition.Ref) (partition.Bounds, error)
	LeaderBounds(p partition.Ref) (b partition.Bounds, ok bool)
	Watch(p partition.Ref, offset int64, wake func()) (cancel func())
	OffsetForTime(ctx context.Context, p partition.Ref, ms int64) (partition.TimeOffset, error)
	EndOfEpoch(ctx context.Context, p partition.Ref, epoch int32) (leaderEpoch int32, endOffset int64, err error)
}

// Store keeps the windows. See sharestore.Store for the contracts.
type Store interface {
	Claim(
		ctx context.Context, group string, p partition.Ref, leaderEpoch int32, create bool,
	) (sharestore.Claim, delivery.Stored, error)
	Write(ctx context.Context, c sharestore.Claim, version uint64, encoded string) error
}

// Observer receives events for metrics. Its methods must not block.
type Observer interface {
	// ShareStored reports a commit.
	ShareStored(took time.Duration, err error)
	// ShareRecords counts records by an event in their delivery.
	ShareRecords(event string, n int64)
	ShareSessions(open int)
}

// Dependencies are a Manager's collaborators. All are safe for concurrent use.
type Dependencies struct {
	Logs  Logs
	Store Store
	// Config returns a group's settings from memory.
	Config func(group string) share.Config
	// Topics reads the topics that a group may have state in, each with its number of partitions when it was first
	// assigned, or 0.
	Topics func(ctx context.Context, group string) (map[uuid.UUID]int32, error)
	// DeadLetters is deadletter.Writer.Write.
	DeadLetters func(ctx context.Context, job deadletter.Job) (deadletter.Result, error)
	Observer    Observer
	Log         *slog.Logger
}

// Key names a partition as requests do.
type Key struct {
	Topic     uuid.UUID
	Partition int32
}

type groupKey struct {
	group string
	Key
}

// Manager holds a broker's share sessions and share-partitions. It is safe for concurrent use.
type Manager struct {
	Dependencies
	sessions sessions

	work    context.Context // of all background work; Close cancels it
	stop    context.CancelFunc
	running sync.WaitGroup

	mu         sync.Mutex
	partitions map[groupKey]*sharePartition
}

// New returns a manager that keeps at most maxSessions share sessions.
func New(maxSessions int, d Dependencies) *Manager {
	m := &Manager{
		Dependencies: d, partitions: map[groupKey]*sharePartition{},
		sessions: sessions{limit: maxSessions, byMember: map[memberKey]*session{}, report: d.Observer.ShareSessions},
	}
	m.work, m.stop = context.WithCancel(context.Background())
	return m
}

// idleTime is the least time that a share-partition stays in memory after its last use.
const idleTime = time.Minute

// Run drops the share-partitions that nobody uses, until ctx ends.
func (m *Manager) Run(ctx context.Context) {
	for tick := time.Tick(idleTime); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick:
		}
		for _, p := range m.all() {
			p.closeIfIdle()
		}
	}
}

// Drain announces that the broker is about to close its connections. That then releases no records, so that a restart
// does not use up one of their deliveries.
func (m *Manager) Drain() { m.sessions.draining.Store(true) }

// Close stops all background work. Call it after the last request.
func (m *Manager) Close() {
	m.mu.Lock()
	m.stop()
	m.mu.Unlock()
	for _, p := range m.all() {
		p.lockAndClose(partition.ErrClosed)
	}
	m.running.Wait()
}

// spawn runs background work. Close waits for it, unless it starts so late that it can only fail at once.
func (m *Manager) spawn(work func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.work.Err() != nil {
		go work()
		return
	}
	m.running.Go(work)
}

func (m *Manager) all() []*sharePartition {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Collect(maps.Values(m.partitions))
}

// lookup returns a share-partition that is in memory, or nil.
func (m *Manager) lookup(key groupKey) *sharePartition {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.partitions[key]
}

// open returns a share-partition, and starts loading it if it is not in memory.
func (m *Manager) open(key groupKey, source share.Source) *sharePartition {
	m.mu.Lock()
	p, found := m.partitions[key]
	if !found {
		p = &sharePartition{m: m, key: key, ref: source.Ref, source: source, used: true}
		m.partitions[key] = p
	}
	m.mu.Unlock()
	if !found {
		m.spawn(p.load)
	}
	return p
}

func (m *Manager) remove(p *sharePartition) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.partitions[p.key] == p {
		delete(m.partitions, p.key)
	}
}

// release makes the records of a member whose session has ended available again.
func (m *Manager) release(member memberKey, held []Key) {
	rules := m.Config(member.group).Rules
	for _, key := range held {
		if p := m.lookup(groupKey{member.group, key}); p != nil {
			_, _ = p.change(func(w *delivery.Window) (bool, error) { return w.ReleaseAll(rules, member.id), nil })
			p.flush()
		}
	}
}
