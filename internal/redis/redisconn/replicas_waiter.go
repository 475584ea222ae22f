package redisconn

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/util/wait"
)

// request is one pending confirmation.
type request struct {
	identity  Identity
	minInSync int
	key       string // if set, the primary must still own this key's slot
	done      func(error)
}

// waiter serves the confirmations of one primary, one sync and WAIT at a time. Each WAIT is for the replicas that are
// in sync, so a request that needs more than those fails at once and delays no other.
type waiter struct {
	*replicaTracker
	kick chan struct{}
	conn counterConn // belongs to run

	mu     sync.Mutex
	queue  []request
	closed bool
}

func newWaiter(t *Topology, e *Endpoint, p *positions) *waiter {
	return &waiter{
		replicaTracker: newReplicaTracker(t, e, p), kick: make(chan struct{}, 1),
		conn: counterConn{topology: t, endpoint: e},
	}
}

func (w *waiter) enqueue(q request) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.closed {
		return false
	}
	w.queue = append(w.queue, q)
	wait.Notify(w.kick)
	return true
}

func (w *waiter) dequeue(closing bool) []request {
	w.mu.Lock()
	defer w.mu.Unlock()
	batch := w.queue
	w.queue = nil
	w.closed = closing
	return batch
}

// run serves requests until ctx ends.
func (w *waiter) run(ctx context.Context) {
	defer w.conn.close()
	for {
		select {
		case <-w.kick:
			batch := w.dequeue(false)
			if len(batch) == 0 {
				continue
			}
			if err := w.conn.use(ctx, func() error { return w.serve(ctx, batch) }); err != nil {
				failAll(batch, err)
			}
		case <-ctx.Done():
			failAll(w.dequeue(true), ErrClosed)
			return
		}
	}
}

func failAll(batch []request, err error) {
	for _, q := range batch {
		q.done(err)
	}
}

// serve completes all requests, or none if it returns an error.
func (w *waiter) serve(ctx context.Context, batch []request) error {
	if w.state.Load().identity != w.conn.identity {
		if err := w.count(ctx); err != nil {
			return err
		}
	}
	s := w.state.Load()
	if s.identity != w.conn.identity {
		return errReplaced
	}
	if err := w.syncDisk(ctx, s.identity); err != nil {
		failAll(batch, err)
		return nil
	}

	mayBeConfirmed := func(q request) bool { return q.identity == s.identity && s.required(q.minInSync) <= s.inSync }
	needsWait := s.replicated() || w.topology.opts.WaitAOF
	if !needsWait || !slices.ContainsFunc(batch, mayBeConfirmed) {
		for _, q := range batch {
			q.done(q.result(s, waited{replicas: s.inSync}))
		}
		return nil
	}
	awaited := 0
	for _, q := range batch {
		if mayBeConfirmed(q) {
			awaited = max(awaited, s.awaited(q.minInSync))
		}
	}
	result, err := w.await(ctx, batch, awaited, s.patience(time.Now()))
	if err != nil {
		return err
	}
	if result.replicas < awaited && !result.unsynced {
		s = w.dropTo(s.identity, result.replicas)
	}
	if result.replicas >= s.required(1) && !result.unsynced {
		w.positions.confirm(w.conn.key, s.identity, result.position)
	}
	owned := result.checks
	for _, q := range batch {
		var moved error
		if q.key != "" {
			moved = owned[0].Err()
			owned = owned[1:]
		}
		q.done(cmp.Or(moved, q.result(s, result)))
	}
	return nil
}

// syncDisk puts a server's writes so far on Options.Disk, if there is one. The requests that arrive meanwhile share the
// next sync.
func (w *waiter) syncDisk(ctx context.Context, server Identity) error {
	disk := w.topology.opts.Disk
	if disk == nil {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, durableTimeout)
	defer cancel()
	if err := disk.SyncRun(ctx, server.RunID); err != nil {
		w.endpoint.log.Warn("writes are not acknowledged until they are on disk", "error", err)
		return fmt.Errorf("%w: %v", ErrReplicasBehind, err)
	}
	return nil
}

// await waits for a number of replicas, and checks that the primary still owns the requests' keys.
func (w *waiter) await(ctx context.Context, batch []request, replicas int, timeout time.Duration) (waited, error) {
	all := waitRequest{replicas: replicas, aof: w.topology.opts.WaitAOF, timeout: timeout}
	for _, q := range batch {
		if q.key != "" {
			all.checks = append(all.checks, []string{"EXISTS", q.key})
		}
	}
	return w.conn.await(ctx, all)
}

func (q *request) result(s *replicaState, w waited) error {
	switch required := s.required(q.minInSync); {
	case q.identity != s.identity:
		return errReplaced
	case w.unsynced:
		return fmt.Errorf("%w: the primary has not synced its AOF", ErrReplicasBehind)
	case w.replicas < required:
		return behind(w.replicas, required)
	}
	return nil
}

func behind(confirmed, required int) error {
	return fmt.Errorf("%w: %d of %d", ErrReplicasBehind, confirmed, required)
}
