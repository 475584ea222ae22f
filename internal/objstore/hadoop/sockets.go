package hadoop

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// sockets are the connections of one session. Closing them is the only way to interrupt the library.
type sockets struct {
	timeout time.Duration
	life    context.Context
	close   context.CancelFunc

	lost    atomic.Bool // the library has closed the name node's connection
	foreign atomic.Bool // the server speaks another protocol

	mu        sync.Mutex
	dataNodes map[*socket]bool
}

func newSockets(timeout time.Duration) *sockets {
	s := &sockets{timeout: timeout, dataNodes: map[*socket]bool{}}
	s.life, s.close = context.WithCancel(context.Background())
	return s
}

func (s *sockets) wasInterrupted() bool { return s.life.Err() != nil }

func (s *sockets) isClosed() bool { return s.lost.Load() || s.wasInterrupted() }

func (s *sockets) dial(network, address string) (*socket, error) {
	dialer := net.Dialer{Timeout: s.timeout}
	conn, err := dialer.DialContext(s.life, network, address)
	if err != nil {
		return nil, err
	}

	detach := context.AfterFunc(s.life, func() { _ = conn.Close() })
	return &socket{Conn: conn, owner: s, detach: detach}, nil
}

// dialNameNode connects only once. The library would log in again with a ticket that may have expired.
func (s *sockets) dialNameNode(_ context.Context, network, address string) (net.Conn, error) {
	if s.lost.Load() {
		return nil, net.ErrClosed
	}

	conn, err := s.dial(network, address)
	if err != nil {
		return nil, err
	}
	return &nameNodeSocket{socket: conn}, nil
}

func (s *sockets) dialDataNode(_ context.Context, network, address string) (net.Conn, error) {
	conn, err := s.dial(network, address)
	if err != nil {
		return nil, err
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.dataNodes[conn] = true
	return conn, nil
}

// closeDataNodes closes the connections that the library leaves open when it gives a data node up.
func (s *sockets) closeDataNodes() {
	s.mu.Lock()
	open := s.dataNodes
	s.dataNodes = map[*socket]bool{}
	s.mu.Unlock()

	for conn := range open {
		_ = conn.Close()
	}
}

// socket limits how long each read and write may take. Setting a deadline fails only if the call after it fails too.
type socket struct {
	net.Conn
	owner  *sockets
	detach func() bool
}

func (c *socket) Read(p []byte) (int, error) {
	_ = c.SetReadDeadline(time.Now().Add(c.owner.timeout))
	return c.Conn.Read(p)
}

func (c *socket) Write(p []byte) (int, error) {
	_ = c.SetWriteDeadline(time.Now().Add(c.owner.timeout))
	return c.Conn.Write(p)
}

func (c *socket) Close() error {
	c.owner.mu.Lock()
	delete(c.owner.dataNodes, c)
	c.owner.mu.Unlock()

	c.detach()
	return c.Conn.Close()
}

type nameNodeSocket struct {
	*socket
	answered bool
}

// Read refuses a first response of 16 MiB or more. The library would take "HTTP" for a length, and allocate 1.2 GB.
func (c *nameNodeSocket) Read(p []byte) (int, error) {
	n, err := c.socket.Read(p)
	if n == 0 || c.answered {
		return n, err
	}

	c.answered = true
	if p[0] != 0 {
		c.owner.foreign.Store(true)
		return 0, ErrNoNameNode
	}
	return n, err
}

func (c *nameNodeSocket) Close() error {
	c.owner.lost.Store(true)
	return c.socket.Close()
}
