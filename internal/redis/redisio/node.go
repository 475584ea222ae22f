package redisio

import (
	"context"
	"errors"
	"hash/maphash"
	"log/slog"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// node holds the connections to one primary. Write connections are chosen by stream, and reads use pools. It is safe
// for concurrent use.
type node struct {
	address  string
	topology *redisconn.Topology
	endpoint *redisconn.Endpoint

	opts     Options
	log      *slog.Logger
	seed     maphash.Seed
	ctx      context.Context
	stop     context.CancelCauseFunc
	commands *readPool // small commands
	fetches  *readPool // entries for clients
	scans    *readPool // entries for copying and compaction
	farScans *readPool // the same, while the server is distant
	clock    Clock
	distance distance
	drained  chan struct{} // signals that a write connection has read its last reply

	machineMemory atomic.Int64 // bytes, at the last reading of the server's memory

	mu           sync.Mutex
	slots        []slot
	failingSince time.Time // when connecting began to fail; zero after a success
	outageLogged bool      // the current outage has been logged
	running      sync.WaitGroup
}

// slot holds one write connection, or the callers that wait for it.
type slot struct {
	conn    *netConn
	dialing bool
	waiting []func(Conn, error)
}

// breakerAfter is how long connecting must fail before the circuit breaker opens and callers fail fast.
const breakerAfter = time.Second

func newNode(c *Client, e *redisconn.Endpoint, address string) *node {
	ctx, stop := context.WithCancelCause(context.Background())
	n := &node{
		address: address, topology: c.topology, endpoint: e, opts: c.opts, log: c.log.With("redis", address),
		seed: maphash.MakeSeed(), ctx: ctx, stop: stop, slots: make([]slot, c.opts.WriteConnections),
		drained: make(chan struct{}, 1),
	}
	n.commands = newReadPool(n, commandConnections, pipelineBuffer)
	n.fetches = newReadPool(n, n.opts.ReadConnections, pageBuffer)
	n.scans = newReadPool(n, nearScanConnections(runtime.GOMAXPROCS(0)), pageBuffer)
	n.farScans = newReadPool(n, scanConnections, pageBuffer)
	return n
}

// run keeps the node connected until it is stopped or its server is no longer a primary.
func (n *node) run() {
	n.mu.Lock()
	if n.slots[0].conn == nil {
		n.dialSlot(0)
	}
	n.mu.Unlock()
	select {
	case <-n.ctx.Done():
	case <-n.endpoint.Closed():
	}
	n.close()
}

func (n *node) close() {
	n.stop(ErrConnClosed)
	n.mu.Lock()
	var conns []Conn
	for i := range n.slots {
		if c := n.slots[i].conn; c != nil {
			conns = append(conns, c)
		}
	}
	n.mu.Unlock()
	for _, c := range conns {
		c.Close(ErrConnClosed)
	}
	n.commands.close()
	n.fetches.close()
	n.scans.close()
	n.farScans.close()
	n.running.Wait()
}

// available reports whether the latest attempt to connect succeeded.
func (n *node) available() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.failingSince.IsZero() && n.endpoint != nil && n.endpoint.Identity() != Identity{} && !n.frozen()
}

// frozen reports that a Cluster node does not respond. Requests to it then fail at once, because they share Kafka
// connections with requests to other nodes.
func (n *node) frozen() bool {
	return n.opts.Cluster && n.opts.Breaker && n.endpoint != nil && n.endpoint.Silent()
}

func (n *node) acquire(stream string, done func(Conn, error)) {
	if n.frozen() {
		done(nil, ErrUnavailable)
		return
	}
	i := int(maphash.String(n.seed, stream) % uint64(len(n.slots)))
	n.mu.Lock()
	sl := &n.slots[i]
	if sl.conn != nil && sl.conn.Alive() {
		c := sl.conn
		n.mu.Unlock()
		done(c, nil)
		return
	}
	if n.breakerOpen() || n.ctx.Err() != nil {
		n.mu.Unlock()
		done(nil, ErrUnavailable)
		return
	}
	sl.conn = nil
	sl.waiting = append(sl.waiting, done)
	n.dialSlot(i)
	n.mu.Unlock()
}

// breakerOpen reports whether callers must fail fast. The caller holds mu.
func (n *node) breakerOpen() bool {
	return n.opts.Breaker && !n.failingSince.IsZero() && time.Since(n.failingSince) > breakerAfter
}

// dialSlot starts connecting slot i, unless that is in progress. The caller holds mu.
func (n *node) dialSlot(i int) {
	if n.slots[i].dialing || n.ctx.Err() != nil {
		return
	}
	n.slots[i].dialing = true
	n.running.Add(1)
	go n.connect(i)
}

// connect retries until slot i is connected, even if no caller waits for it. Only a successful connection closes the
// breaker, and callers do not dial while it is open.
func (n *node) connect(i int) {
	defer n.running.Done()

	backoff := wait.Backoff{First: 20 * time.Millisecond, Max: min(time.Second, n.opts.OpenDuration)}
	for {
		c, err := n.dial(n.ctx, n.connLost)
		if err == nil {
			n.connected(i, c)
			return
		}
		if !n.dialFailed(i, err) {
			return
		}
		backoff.Sleep(n.ctx)
	}
}

func (n *node) connected(i int, c *netConn) {
	n.mu.Lock()
	sl := &n.slots[i]
	sl.dialing = false
	sl.conn = c
	waiting := sl.waiting
	sl.waiting = nil
	n.markReachable()
	stopped := n.ctx.Err() != nil
	n.mu.Unlock()
	if stopped {
		c.Close(ErrConnClosed)
	}
	for _, done := range waiting {
		done(c, nil)
	}
}

// markReachable closes the breaker after a successful connection. The caller holds mu.
func (n *node) markReachable() {
	n.failingSince = time.Time{}
	if n.outageLogged {
		n.outageLogged = false
		n.log.Info("redis is reachable again")
	}
}

// dialFailed records a failed attempt and reports whether to retry.
func (n *node) dialFailed(i int, err error) bool {
	n.mu.Lock()
	if n.failingSince.IsZero() {
		n.failingSince = time.Now()
	}
	sl := &n.slots[i]
	open, stopped := n.breakerOpen(), n.ctx.Err() != nil
	var refuse []func(Conn, error)
	if open || stopped {
		refuse, sl.waiting = sl.waiting, nil
	}
	sl.dialing = !stopped
	logOutage := open && !n.outageLogged
	n.outageLogged = n.outageLogged || logOutage
	n.mu.Unlock()
	if logOutage {
		n.log.Error("redis cannot be reached: refusing produce requests", "err", err)
	}
	for _, done := range refuse {
		done(nil, errors.Join(ErrUnavailable, err))
	}
	return !stopped
}

// connLost keeps slot 0 connected, so that a restart or failover is noticed even without writes.
func (n *node) connLost(c *netConn, cause error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.ctx.Err() != nil {
		return
	}
	if !errors.Is(cause, ErrConnClosed) {
		n.log.Warn("redis connection lost", "err", cause)
	}
	if n.slots[0].conn == c {
		n.slots[0].conn = nil
		n.dialSlot(0)
	}
}
