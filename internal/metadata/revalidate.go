package metadata

import (
	"context"
	"slices"
	"sync"
	"time"
)

const (
	// refreshAge is the age of the cached brokers and topics at which a request starts a refresh in the background.
	refreshAge = 150 * time.Millisecond
	// maxAge is the age at which requests wait for that refresh.
	maxAge = 250 * time.Millisecond
	// refreshWait is how long a refresh holds up requests. After that they are served from the cache until Redis responds.
	refreshWait = 500 * time.Millisecond
)

// cacheAge records how current the cached brokers and topics are.
type cacheAge struct {
	mu      sync.Mutex
	checked time.Time       // when the last finished refresh began
	running <-chan struct{} // closed when requests should stop waiting for the running refresh; nil if none runs
}

// Revalidate makes sure that the cache has every change of brokers and topics older than maxAge. It is called for each request,
// so an idle broker costs Redis nothing. It does not wait on a broker that is alone, or whose Redis is not responding.
func (s *Store) Revalidate(ctx context.Context) {
	now, c := s.opt.Now(), &s.cache
	c.mu.Lock()
	age := now.Sub(c.checked)
	if age >= refreshAge && c.running == nil && s.healthy.Load() {
		c.running = s.startRefresh(now)
	}
	running := c.running
	c.mu.Unlock()
	if age < maxAge || running == nil || s.alone() {
		return
	}
	select {
	case <-running:
	case <-ctx.Done():
	}
}

func (s *Store) startRefresh(now time.Time) <-chan struct{} {
	wait, finish := context.WithTimeout(context.Background(), refreshWait)
	go func() {
		defer finish()
		if err := s.refreshCluster(context.Background(), now); err != nil {
			s.opt.Log.Debug("cannot refresh brokers and topics", "error", err) // the heartbeat reports outages
		}
		s.cache.mu.Lock()
		defer s.cache.mu.Unlock()
		s.cache.checked, s.cache.running = now, nil
	}()
	return wait.Done()
}

// refreshCluster reads the brokers, and the topics if another broker could have changed them.
func (s *Store) refreshCluster(ctx context.Context, now time.Time) error {
	before := s.snap.Load()
	answer, err := s.run(ctx, s.scripts.nodeList, s.nodesKey())
	if err != nil || len(answer) == 0 {
		return err
	}
	s.setNodes(now, integer(answer, 0), answer[1:])
	if len(before.nodes) > 1 || !s.alone() {
		err = s.refresh(ctx)
	}
	after := s.snap.Load()
	if before.revision != after.revision || !slices.EqualFunc(before.nodes, after.nodes, func(a, b Node) bool { return a.ID == b.ID }) {
		s.notify()
	}
	return err
}

// AwaitPropagation returns once the other brokers no longer serve requests from a cache older than this call.
func (s *Store) AwaitPropagation(ctx context.Context) {
	if s.alone() {
		return
	}
	select {
	case <-time.After(maxAge):
	case <-ctx.Done():
	}
}

func (s *Store) alone() bool { return len(s.Nodes()) <= 1 }

// Changes receives when brokers or topics may have changed, and after every heartbeat. It is for one receiver.
func (s *Store) Changes() <-chan struct{} { return s.changes }

func (s *Store) notify() {
	select {
	case s.changes <- struct{}{}:
	default:
	}
}
