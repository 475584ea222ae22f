package redisconn

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// ErrHalted is returned for every connection after a Guard has found a server without the installation's data.
var ErrHalted = errors.New("redis is not used any more")

// Halt stops all Redis clients of a process at once and permanently. The zero value is not usable.
type Halt struct {
	done chan struct{}

	mu        sync.Mutex // taken before Endpoint.mu
	cause     error      // written once, before done is closed
	endpoints map[*Endpoint]struct{}
}

// NewHalt returns a Halt that is not triggered.
func NewHalt() *Halt { return &Halt{done: make(chan struct{}), endpoints: map[*Endpoint]struct{}{}} }

// Done is closed when the clients are halted.
func (h *Halt) Done() <-chan struct{} { return h.done }

// Err is nil until the clients are halted. Then it wraps ErrHalted and says what was found.
func (h *Halt) Err() error {
	select {
	case <-h.done:
		return h.cause
	default:
		return nil
	}
}

// trigger closes every connection before it returns. The first cause is kept.
func (h *Halt) trigger(cause error) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.cause == nil {
		h.cause = fmt.Errorf("%w: %w", ErrHalted, cause)
		close(h.done)
		for e := range h.endpoints {
			e.mu.Lock()
			e.closeAll()
			e.mu.Unlock()
		}
	}
	return h.cause
}

// Installation identifies the data in a Redis, as its marker records it. It is zero if there is no installation marker.
type Installation struct {
	ClusterID string
	// Generation changes whenever the data is rebuilt. It is empty in an installation marker that an earlier release
	// wrote.
	Generation string
	Recovering bool
}

// Guard compares each server with the installation that a process started on. It checks every new connection before
// the client gets it, and halts the process's clients if a primary has other data or none. See
// docs/adr/redis-loss.md. It is safe for concurrent use, and a nil Guard checks nothing.
type Guard struct {
	halt      *Halt
	namespace string
	expected  atomic.Pointer[Expectation]
}

// Expectation is the installation that a Guard requires each server to hold.
type Expectation struct {
	Installation
	// ShardMarkers is set if the Cluster has the keys that ShardMarkerKeys lists.
	ShardMarkers bool
	// OnEmpty, if set, is called in place of halting when the installation marker is missing, and the generation is
	// then ignored. It must not block.
	OnEmpty func()
	// Prepare, if set, must succeed on a primary before any new connection leads there. After a failure, the next
	// attempt to connect calls it again.
	Prepare func(context.Context, NewPrimary) error

	seenMs       *atomic.Int64
	preparations *preparations
}

// NewGuard returns the guard of one Redis. It accepts every server until Expect is called.
func NewGuard(halt *Halt, namespace string) *Guard { return &Guard{halt: halt, namespace: namespace} }

// Expect starts the checks.
func (g *Guard) Expect(x Expectation) {
	x.seenMs = new(atomic.Int64)
	x.seenMs.Store(time.Now().UnixMilli())
	x.preparations = &preparations{byRunID: map[string]*preparation{}}
	g.expected.Store(&x)
}

// Expected returns the installation, and when a server last confirmed it. Expect must have been called.
func (g *Guard) Expected() (Installation, time.Time) {
	x := g.expected.Load()
	return x.Installation, time.UnixMilli(x.seenMs.Load())
}

func (g *Guard) expectation() *Expectation {
	if g == nil {
		return nil
	}
	return g.expected.Load()
}

func (g *Guard) halted() error {
	if g == nil {
		return nil
	}
	return g.halt.Err()
}

func (g *Guard) watch(e *Endpoint) {
	if g != nil {
		g.halt.mu.Lock()
		defer g.halt.mu.Unlock()
		g.halt.endpoints[e] = struct{}{}
	}
}

func (g *Guard) unwatch(e *Endpoint) {
	if g != nil {
		g.halt.mu.Lock()
		defer g.halt.mu.Unlock()
		delete(g.halt.endpoints, e)
	}
}

// mismatch returns an error if an installation marker on the server at address is not the expected one.
func (x *Expectation) mismatch(address string, found Installation) error {
	switch {
	case found.ClusterID == "" && x.OnEmpty != nil:
		x.OnEmpty()
		return nil
	case found.ClusterID == "":
		return fmt.Errorf("the server at %s has lost its data", address)
	case found.ClusterID != x.ClusterID:
		return fmt.Errorf("the server at %s belongs to cluster %s, not to %s", address, found.ClusterID, x.ClusterID)
	case found.Recovering:
		return fmt.Errorf("the server at %s is being recovered", address)
	case found.Generation != x.Generation && x.OnEmpty == nil:
		return fmt.Errorf("the data at %s was replaced", address)
	}
	x.seenMs.Store(time.Now().UnixMilli())
	return nil
}

// enforce halts the clients unless an installation marker on a primary is the expected one.
func (g *Guard) enforce(address string, found Installation) error {
	if err := g.expected.Load().mismatch(address, found); err != nil {
		return g.halt.trigger(err)
	}
	return nil
}
