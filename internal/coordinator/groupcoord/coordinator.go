package groupcoord

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/coordinator/group"
)

// Settings are the broker's settings for the groups that it coordinates.
type Settings struct {
	Group         group.Settings
	Retention     time.Duration // offsets.retention.minutes: for offsets that no member uses any more
	CheckInterval time.Duration // between checks for expired offsets
	CommitTimeout time.Duration // after which a pending commit fails, so that it does not block heartbeats; 0 waits indefinitely
	MirrorEvery   time.Duration // how often commits are mirrored to native stream groups; 0: never
	LoadParallel  int           // groups that are loaded at once when the broker starts
}

// Cluster provides group placement and the topics. Its methods are safe for concurrent use.
type Cluster interface {
	// Coordinator returns the live broker that a group belongs to. ok is false while no broker is known.
	Coordinator(name string) (id int32, ok bool)
	// Self is this broker's id.
	Self() int32
	// MembershipGeneration changes whenever groups may have moved between brokers.
	MembershipGeneration() uint64
	// Resuming reports that this process was paused, so that the requests it reads may be outdated.
	Resuming() bool
	// Image returns the current view of the topics.
	Image() group.Image
	// RefreshTopics brings Image up to date. It is the only method that waits for Redis.
	RefreshTopics(ctx context.Context) error
}

// Mirror mirrors commits to native Redis stream groups. A failed update is not retried; the next commit repairs it.
type Mirror interface {
	// Show sets the native group of a partition to the committed offset, and Hide removes it.
	Show(ctx context.Context, name string, o Offset) error
	Hide(ctx context.Context, name string, o Offset) error
}

// Observer receives events for metrics. Its methods must not block.
type Observer interface {
	// Stored reports the outcome of every write to the store.
	Stored(err error)
	Committed(offsets int, took time.Duration, err error)
	Saved(took time.Duration, err error)
	Loaded(took time.Duration, err error)
	Rebalanced(phase string)
	Expired(offsets int)
}

// Dependencies are a coordinator's collaborators.
type Dependencies struct {
	Store   Store
	Cluster Cluster
	Mirror  Mirror // may be nil
	// Own returns a group's effective settings, from memory: all, which it must not modify, or a copy with the group's
	// overrides. If Own is nil, no group has overrides.
	Own func(name string, all *group.Settings) *group.Settings
	// Server identifies the store's servers, without I/O. It changes when one restarts or fails over. It may be nil.
	Server   func() string
	Observer Observer
	Log      *slog.Logger
	Now      func() time.Time
}

// Coordinator runs the groups that this broker coordinates. Its methods are safe for concurrent use.
type Coordinator struct {
	Dependencies
	set Settings

	work      context.Context // context of all store calls; Close cancels it
	stop      context.CancelFunc
	wg        sync.WaitGroup
	scanState scanState
	recent    recentCommits

	mu      sync.RWMutex
	closed  bool
	entries map[string]*entry
	dirty   map[*entry]struct{} // entries with unmirrored changes
}

// New returns a coordinator with no groups loaded. Run loads them.
func New(s Settings, d Dependencies) *Coordinator {
	c := &Coordinator{
		Dependencies: d, set: s, entries: map[string]*entry{}, dirty: map[*entry]struct{}{},
		scanState: scanState{invalidations: 1},
	}
	c.recent.byGroup = map[string]map[TopicPartition]recentCommit{}
	if c.Server == nil {
		c.Server = func() string { return "" }
	}
	c.work, c.stop = context.WithCancel(context.Background())
	return c
}

// Close evicts all groups and waits, until ctx ends, for their queued writes to be stored.
func (c *Coordinator) Close(ctx context.Context) {
	c.mu.Lock()
	c.closed = true
	entries := make([]*entry, 0, len(c.entries))
	for _, e := range c.entries {
		entries = append(entries, e)
	}
	c.mu.Unlock()
	for _, e := range entries {
		e.close()
	}
	drained := make(chan struct{})
	go func() {
		c.wg.Wait()
		close(drained)
	}()
	select {
	case <-drained:
	case <-ctx.Done():
	}
	c.stop()
	<-drained
}

// checkCoordinator returns an error unless this broker coordinates the group.
func (c *Coordinator) checkCoordinator(name string) error {
	id, ok := c.Cluster.Coordinator(name)
	switch {
	case !ok, c.Cluster.Resuming():
		return group.ErrCoordinatorUnavailable
	case id != c.Cluster.Self():
		return group.ErrNotCoordinator
	}
	return nil
}

// entryFunc operates on a loaded group. If err is not nil, the group is unavailable and e is nil.
type entryFunc func(e *entry, err error)

// with calls f, possibly later, with the group's entry loaded and locked. f must not block or call the coordinator. It
// can use entry.after to run code once the lock is released.
func (c *Coordinator) with(name string, f entryFunc) {
	if err := c.checkCoordinator(name); err != nil {
		c.drop(name, err)
		f(nil, err)
		return
	}
	for {
		e := c.entry(name)
		if e.enter(f) {
			return
		}
		c.remove(e) // it was evicted meanwhile, so retry with a new entry
	}
}

// entry returns the group's entry, creating it if necessary.
func (c *Coordinator) entry(name string) *entry {
	c.mu.RLock()
	e := c.entries[name]
	c.mu.RUnlock()
	if e != nil {
		return e
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.entries[name]; e != nil {
		return e
	}
	e = newEntry(c, name)
	if c.closed {
		e.state = closed
	} else {
		c.entries[name] = e
	}
	return e
}

// remove deletes an evicted entry from the map.
func (c *Coordinator) remove(e *entry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.entries[e.name] == e {
		delete(c.entries, e.name)
	}
}

// drop evicts a group that this broker no longer coordinates.
func (c *Coordinator) drop(name string, why error) {
	c.mu.RLock()
	e := c.entries[name]
	c.mu.RUnlock()
	if e != nil {
		e.lockAndEvict(why)
	}
}

// all returns the current entries.
func (c *Coordinator) all() []*entry {
	c.mu.RLock()
	defer c.mu.RUnlock()
	list := make([]*entry, 0, len(c.entries))
	for _, e := range c.entries {
		list = append(list, e)
	}
	return list
}
