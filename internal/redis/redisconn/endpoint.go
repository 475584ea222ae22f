// Package redisconn opens the connections to a Redis address, for korvet's own client and for rueidis, and handles
// failover.
//
// A demoted or frozen primary keeps its connections open, so clients would not notice that the address leads elsewhere.
// An Endpoint monitors the address and closes every connection once another primary answers there. Clients only need to
// reconnect. A Topology has an Endpoint for each primary that Sentinel or Cluster names. See
// docs/adr/redis-failover.md.
package redisconn

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
)

// ErrClosed is the cause of a connection that was closed on purpose.
var ErrClosed = errors.New("redis connection closed")

var (
	errReplica    = errors.New("the address leads to a replica, not to the primary")
	errFailedOver = errors.New("redis failed over while connecting")
)

// Endpoint is one Redis address and the connections opened to it. It is safe for concurrent use.
type Endpoint struct {
	opts Options
	log  *slog.Logger
	ctx  context.Context
	stop context.CancelFunc
	done chan struct{}

	failing     atomic.Bool // the last attempt to connect failed
	silent      atomic.Bool
	hasReplicas atomic.Bool // as of the last probe or new connection

	// probing is a lock that guards probe. It is taken before mu.
	probing chan struct{}
	probe   probe

	mu               sync.Mutex
	server           serverInfo // the server that the open connections lead to
	identity         Identity
	generation       int // how often the server was replaced
	conns            map[*Conn]struct{}
	installationKeys []string // those that the Guard last read in full
}

// Open starts monitoring an address and returns at once.
func Open(o Options, log *slog.Logger) *Endpoint {
	ctx, stop := context.WithCancel(context.Background())
	e := &Endpoint{
		opts: o, log: log, ctx: ctx, stop: stop, done: make(chan struct{}), probing: make(chan struct{}, 1),
		conns: map[*Conn]struct{}{},
	}
	o.Guard.watch(e)
	go e.monitor(ctx)
	return e
}

// Close stops monitoring and closes all connections.
func (e *Endpoint) Close() {
	e.stop()
	<-e.done
	e.opts.Guard.unwatch(e)
	e.mu.Lock()
	defer e.mu.Unlock()
	e.closeAll()
}

// Closed is closed when Close is called.
func (e *Endpoint) Closed() <-chan struct{} { return e.ctx.Done() }

// Address is the host:port or socket path.
func (e *Endpoint) Address() string { return e.opts.Address }

// Silent reports that the server has not responded for two seconds.
func (e *Endpoint) Silent() bool { return e.silent.Load() }

func (e *Endpoint) unreachable() bool { return e.failing.Load() || e.Silent() }

// Identity identifies the server that all open connections lead to. It is zero before the first connection.
func (e *Endpoint) Identity() Identity {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.identity
}

// Dial opens a connection within Options.DialTimeout. If it reaches another primary than before, all earlier
// connections are closed.
func (e *Endpoint) Dial(ctx context.Context) (*Conn, error) {
	if e.opts.dropSilent && e.Silent() {
		return nil, fmt.Errorf("connect to redis at %s: %w", e.opts.Address, errNoReply)
	}
	ctx, cancel := context.WithTimeout(ctx, e.opts.DialTimeout)
	defer cancel()
	defer context.AfterFunc(e.ctx, cancel)()
	for {
		c, err := e.open(ctx)
		if err != nil {
			return nil, err
		}
		taken := false
		if c.server.hidden() {
			taken, err = e.compare(ctx, c)
		}
		if taken {
			continue
		}
		if err == nil {
			err = e.register(c, func(current serverInfo) bool {
				return c.server.runID != current.runID || c.server.replID != current.replID
			})
		}
		if err == nil {
			return c, nil
		}
		_ = c.Close()
		if !errors.Is(err, errFailedOver) {
			return nil, err
		}
	}
}

// register tracks a new connection. If its server replaces the current one, all other connections are closed.
func (e *Endpoint) register(c *Conn, replaces func(current serverInfo) bool) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	first, hidden := e.generation == 0, c.server.hidden()
	replaced := first || replaces(e.server)
	switch {
	case e.ctx.Err() != nil:
		return ErrClosed
	case e.opts.Guard.halted() != nil:
		return e.opts.Guard.halted()
	case c.generation != e.generation && (replaced || hidden): // it may lead to the previous server
		return errFailedOver
	case !first && c.server.replica && !e.server.replica && (hidden || c.server.runID != e.server.runID):
		return errReplica // such as a stale DNS answer: reads there would miss records
	case replaced:
		if !first {
			e.log.Warn("redis restarted, failed over or stopped answering: reconnecting", "run_id", c.server.runID,
				"before", e.server.runID)
		}
		e.closeAll()
		e.generation++
		e.server, e.identity = c.server, Identity{c.server.runID, c.server.replID}
		if hidden {
			e.identity = Identity{RunID: rand.Text()}
		}
		if e.opts.onReplaced != nil {
			e.opts.onReplaced()
		}
	}
	e.hasReplicas.Store(c.server.hasReplicas)
	c.Identity = e.identity
	e.conns[c] = struct{}{}
	return nil
}

// closeAll closes every connection. mu is held.
func (e *Endpoint) closeAll() {
	for c := range e.conns {
		_ = c.socket.Close()
	}
	clear(e.conns)
}

func (e *Endpoint) forget(c *Conn) {
	e.mu.Lock()
	defer e.mu.Unlock()
	delete(e.conns, c)
}
