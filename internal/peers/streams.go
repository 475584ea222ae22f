package peers

import (
	"context"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// absenceWait is how long Raft's attempt to connect waits for a member to return. After quick failures, Raft would wait
// up to ten seconds before it tries again.
const absenceWait = 30 * time.Second

// streams implements raft.StreamLayer on the links between members.
type streams struct {
	address  raft.ServerAddress
	board    *board
	caller   *caller
	incoming chan net.Conn
	ctx      context.Context
	stop     context.CancelFunc
}

func newStreams(address raft.ServerAddress, b *board, c *caller) *streams {
	ctx, stop := context.WithCancel(context.Background())
	return &streams{address: address, board: b, caller: c, incoming: make(chan net.Conn), ctx: ctx, stop: stop}
}

func (s *streams) Dial(address raft.ServerAddress, _ time.Duration) (net.Conn, error) {
	id, identity, err := parseRaftAddress(address)
	if err != nil || id < 0 || id >= len(s.caller.Addresses) {
		return nil, fmt.Errorf("no member has the Raft address %q", address)
	}
	responds := func(v *view) bool {
		r := v.reports[id]
		return r != nil && r.Identity == identity && r.runsRaft() && v.own().runsRaft()
	}
	ready := func(v *view) bool { return responds(v) && v.failures[id] == nil && v.reports[id].Cluster != "" }
	ctx, cancel := context.WithTimeout(s.ctx, absenceWait)
	defer cancel()
	if _, err := s.board.await(ctx, ready); err != nil {
		return nil, errNoAnswer
	}
	c, _, err := s.caller.call(s.ctx, id, request{Purpose: runRaft, ToIdentity: identity})
	if err != nil {
		return nil, err
	}
	return s.board.hold(c, responds), nil
}

// serve gives an incoming connection to Raft, and returns when Raft has closed it.
func (s *streams) serve(ctx context.Context, c net.Conn) {
	c = s.board.hold(c, func(v *view) bool { return v.own().runsRaft() })
	closed := make(chan struct{})
	select {
	case s.incoming <- &servedConn{Conn: c, closed: sync.OnceFunc(func() { close(closed) })}:
	case <-ctx.Done():
	}
	select {
	case <-closed:
	case <-ctx.Done():
	}
}

// servedConn tells when it is closed.
type servedConn struct {
	net.Conn
	closed func()
}

func (c *servedConn) Close() error {
	c.closed()
	return c.Conn.Close()
}

func (s *streams) Accept() (net.Conn, error) {
	select {
	case c := <-s.incoming:
		return c, nil
	case <-s.ctx.Done():
		return nil, net.ErrClosed
	}
}

func (s *streams) Close() error {
	s.stop()
	return nil
}

func (s *streams) Addr() net.Addr { return raftAddr(s.address) }

type raftAddr string

func (raftAddr) Network() string  { return "korvet" }
func (a raftAddr) String() string { return string(a) }
