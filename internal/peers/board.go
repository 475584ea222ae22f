package peers

import (
	"context"
	"net"
	"reflect"
	"slices"
	"sync"

	"github.com/korvet-io/korvet/internal/peers/election"
	"github.com/korvet-io/korvet/internal/peers/link"
)

// board holds what a member knows about itself and the others. Its parts communicate through it. It is safe for
// concurrent use.
type board struct {
	mu      sync.Mutex
	current *view
	changed chan struct{} // closed when current is replaced
	held    map[*heldConn]struct{}
	closed  bool
}

func newBoard(self int, addresses []string, own report) *board {
	size := len(own.State.Members)
	own.Fault = "it is starting"
	v := &view{
		self: self, addresses: addresses, state: own.State, reports: make([]*report, size), failures: make([]error, size),
	}
	v.reports[self] = &own
	v.health = election.Assess(v.forElection())
	return &board{current: v, changed: make(chan struct{}), held: map[*heldConn]struct{}{}}
}

// view returns the current view.
func (b *board) view() *view {
	v, _ := b.follow()
	return v
}

// follow returns the current view, and a channel that is closed when there is a newer one.
func (b *board) follow() (*view, <-chan struct{}) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.current, b.changed
}

// await returns the first view for which a condition holds.
func (b *board) await(ctx context.Context, holds func(*view) bool) (*view, error) {
	for {
		v, changed := b.follow()
		if holds(v) {
			return v, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return v, ctx.Err()
		}
	}
}

// update replaces the view with a changed copy, and closes the connections that it no longer allows. change also gets
// a copy of the member's own report.
func (b *board) update(change func(next *view, own *report)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	next := *b.current
	next.reports = slices.Clone(next.reports)
	next.failures = slices.Clone(next.failures)
	own := *next.own()
	next.reports[next.self] = &own
	change(&next, &own)

	situation := next.forElection()
	own.Hears = situation.Runs()
	own.Isolated = !next.hearsMajority()
	own.Complaint = election.Judge(own.State, next.primaryReport(own.State))
	next.health = election.Assess(situation)
	if before := b.current.own(); reflect.DeepEqual(&own, before) {
		next.reports[next.self] = before // so that a new pointer means new content
	}

	b.current = &next
	close(b.changed)
	b.changed = make(chan struct{})
	for c := range b.held {
		if !c.allowed(&next) {
			b.release(c)
		}
	}
}

// publish changes the member's own report.
func (b *board) publish(change func(own *report)) {
	b.update(func(_ *view, own *report) { change(own) })
}

// receive takes in another member's report. The state in it was committed, and may be ahead of this member's Raft.
func (b *board) receive(id int, r *report) {
	b.update(func(next *view, own *report) {
		next.reports[id] = r
		next.failures[id] = nil
		if own.Cluster != "" && r.Cluster == own.Cluster {
			next.learn(r.State)
		}
	})
}

// learn takes in a state that Raft has committed.
func (b *board) learn(s election.State) {
	b.update(func(next *view, _ *report) { next.learn(s) })
}

// forget drops the report of a member that has been silent for too long.
func (b *board) forget(id int) {
	b.update(func(next *view, _ *report) { next.reports[id] = nil })
}

// noteFailure records why a member's reports have stopped.
func (b *board) noteFailure(id int, err error) {
	b.update(func(next *view, _ *report) { next.failures[id] = err })
}

// heldConn is a connection that the board closes when a condition ends.
type heldConn struct {
	net.Conn
	board *board
	while func(*view) bool
}

func always(*view) bool { return true }

// hold returns a connection that is closed as soon as a condition does not hold, its secret is removed or the board is
// closed.
func (b *board) hold(c net.Conn, while func(*view) bool) net.Conn {
	held := &heldConn{Conn: c, board: b, while: while}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.held[held] = struct{}{}
	if b.closed || !held.allowed(b.current) {
		b.release(held)
	}
	return held
}

func (c *heldConn) allowed(v *view) bool {
	if secured, ok := c.Conn.(*link.Conn); ok && secured.Revoked() {
		return false
	}
	return c.while(v)
}

func (c *heldConn) Close() error {
	c.board.mu.Lock()
	defer c.board.mu.Unlock()
	c.board.release(c)
	return nil
}

// release closes a connection. mu is held.
func (b *board) release(c *heldConn) {
	delete(b.held, c)
	_ = c.Conn.Close()
}

// close closes all connections, now and in future.
func (b *board) close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.closed = true
	for c := range b.held {
		b.release(c)
	}
}
