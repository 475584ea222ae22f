package redisconn

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
)

// ErrReplicasBehind means that too few replicas acknowledged in time, or that the AOF was not synced in time.
var ErrReplicasBehind = errors.New("replicas have not acknowledged the write yet")

var errReplaced = fmt.Errorf("%w: redis restarted or failed over", ErrReplicasBehind)

// Replicas confirms that writes have reached every replica that is in sync, and that they are on disk if
// Options.WaitsForDisk. See docs/adr/redis-failover.md. It is safe for concurrent use, and only its methods with a
// context block.
type Replicas struct {
	topology  *Topology
	positions positions
	ctx       context.Context
	stop      context.CancelFunc
	running   sync.WaitGroup

	mu      sync.Mutex                            // serializes changes of waiters
	waiters atomic.Pointer[map[*Endpoint]*waiter] // replaced, never modified
}

// NewReplicas returns the Replicas of a topology, or nil if its options wait for nothing.
func NewReplicas(t *Topology) *Replicas {
	if t.opts.Durability.Replicas == 0 && !t.opts.WaitsForDisk() {
		return nil
	}
	r := &Replicas{topology: t}
	r.ctx, r.stop = context.WithCancel(context.Background())
	r.waiters.Store(&map[*Endpoint]*waiter{})
	return r
}

// Close fails all pending confirmations.
func (r *Replicas) Close() {
	r.mu.Lock()
	r.stop()
	r.mu.Unlock()
	r.running.Wait()
}

// Count counts the replicas of every primary now. Without it, each is counted when it is first used.
func (r *Replicas) Count(ctx context.Context) {
	var counting sync.WaitGroup
	for _, e := range r.topology.Primaries() {
		if w := r.waiter(e); w != nil {
			counting.Go(func() { _ = w.count(ctx) }) // the tracker keeps trying
		}
	}
	counting.Wait()
}

// Fewest returns the number of known replicas of the primary that has the fewest.
func (r *Replicas) Fewest() int {
	fewest := -1
	for _, e := range r.topology.Primaries() {
		w := r.waiter(e)
		if w == nil {
			continue
		}
		if known := w.state.Load().known; fewest < 0 || known < fewest {
			fewest = known
		}
	}
	return max(fewest, 0)
}

// Awaited reports whether writes of a key need a confirmation.
func (r *Replicas) Awaited(key string) bool {
	w := r.waiter(r.topology.Owner(key))
	return w == nil || w.awaited()
}

// Admit fails if, at the last count, the primary with this identity had too few replicas in sync for a topic with this
// min.insync.replicas.
func (r *Replicas) Admit(id Identity, minInSync int) error {
	w := r.waiter(r.primary(id))
	if w == nil {
		return nil // the write will find out
	}
	s := w.state.Load()
	if s.identity != id {
		return nil
	}
	return s.admit(minInSync)
}

// Confirm calls done once. The error is nil when every write that the primary with this identity accepted before the
// call is on all replicas that are in sync, and those are enough for a topic with this min.insync.replicas.
func (r *Replicas) Confirm(id Identity, minInSync int, done func(error)) {
	r.submit(r.primary(id), request{identity: id, minInSync: minInSync, done: done})
}

// ConfirmMajority returns nil if a majority of the servers follow the primary of a key, so that it has not been
// replaced. Unlike Confirm, it is not delayed by one replica of several.
func (r *Replicas) ConfirmMajority(ctx context.Context, key string) error {
	w := r.waiter(r.topology.Owner(key))
	if w == nil {
		return ErrNoPrimary
	}
	return w.confirmMajority(ctx)
}

// Shortages describes each primary that has too few replicas in sync for this min.insync.replicas.
func (r *Replicas) Shortages(minInSync int) (list []string) {
	for _, e := range r.topology.Primaries() {
		if err := r.Admit(e.Identity(), minInSync); err != nil && e.Identity() != (Identity{}) {
			list = append(list, e.Address()+": "+err.Error())
		}
	}
	return list
}

func (r *Replicas) primary(id Identity) *Endpoint {
	if !r.topology.opts.Cluster {
		return r.topology.Owner("")
	}
	return r.topology.find(func(e *Endpoint) bool { return e.Identity() == id })
}

func (r *Replicas) submit(e *Endpoint, q request) {
	switch w := r.waiter(e); {
	case e == nil:
		q.done(errReplaced)
	case w != nil && !w.awaited() && q.identity == e.Identity():
		q.done(nil)
	case w == nil || !w.enqueue(q):
		q.done(ErrClosed)
	}
}

// waiter returns a primary's waiter, which stops when the primary is closed. It is nil if e is nil or closed, and
// after Close.
func (r *Replicas) waiter(e *Endpoint) *waiter {
	if w := (*r.waiters.Load())[e]; w != nil || e == nil {
		return w
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if w := (*r.waiters.Load())[e]; w != nil || r.ctx.Err() != nil || e.ctx.Err() != nil {
		return w
	}
	w := newWaiter(r.topology, e, &r.positions)
	waiters := maps.Clone(*r.waiters.Load())
	maps.DeleteFunc(waiters, func(e *Endpoint, _ *waiter) bool { return e.ctx.Err() != nil })
	waiters[e] = w
	r.waiters.Store(&waiters)
	ctx, stop := context.WithCancel(r.ctx)
	context.AfterFunc(e.ctx, stop)
	r.running.Go(func() { w.run(ctx) })
	r.running.Go(func() { w.track(ctx) })
	return w
}
