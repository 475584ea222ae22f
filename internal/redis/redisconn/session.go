package redisconn

import (
	"context"
	"fmt"
	"net"
	"time"

	"github.com/korvet-io/korvet/internal/redis/resp"
)

// Session sends one pipeline at a time on a connection. It is not safe for concurrent use.
type Session struct {
	conn   net.Conn
	socket net.Conn // closing it never blocks
	in     *resp.Reader
}

// NewSession returns a session on conn. socket is conn itself, or the connection below its TLS.
func NewSession(conn, socket net.Conn) *Session {
	return &Session{conn: conn, socket: socket, in: resp.NewReaderSize(conn, infoBuffer)}
}

// Call returns one reply per command, error replies included. After an error the session is closed.
func (s *Session) Call(ctx context.Context, limit time.Duration, commands ...[]string) ([]resp.Value, error) {
	_ = s.conn.SetDeadline(time.Now().Add(limit))
	return s.exchange(ctx, commands)
}

// exchange is Call without a deadline of its own.
func (s *Session) exchange(ctx context.Context, commands [][]string) ([]resp.Value, error) {
	var request []byte
	for _, command := range commands {
		request = resp.AppendCommand(request, command...)
	}
	defer context.AfterFunc(ctx, s.Close)()
	_, err := s.conn.Write(request)
	replies := make([]resp.Value, len(commands))
	for i := 0; err == nil && i < len(replies); i++ {
		replies[i], err = s.in.Value()
	}
	if err != nil {
		s.Close()
		return nil, err
	}
	return replies, nil
}

// Close closes the socket. It does nothing if s is nil.
func (s *Session) Close() {
	if s != nil {
		_ = s.socket.Close()
	}
}

// LogOut takes from an idle connection the rights that it has logged in with, so that it can be handed to a client who
// must log in itself. After an error the connection is closed.
func LogOut(ctx context.Context, conn net.Conn) error {
	replies, err := NewSession(conn, conn).exchange(ctx, [][]string{{"RESET"}})
	if err == nil {
		err = replies[0].Err()
	}
	if err != nil {
		_ = conn.Close()
		return fmt.Errorf("log out of redis: %w", err)
	}
	return nil
}

// topologySource is a Sentinel or Cluster node that is queried for the topology. It is not safe for concurrent use.
type topologySource struct {
	opts    Options
	mode    string   // that the server must run in
	session *Session // nil until it is needed
}

// query connects if necessary and sends commands. It returns an error reply as an error.
func (n *topologySource) query(ctx context.Context, commands ...[]string) ([]resp.Value, error) {
	if n.session == nil {
		dialing, cancel := context.WithTimeout(ctx, n.opts.DialTimeout)
		defer cancel()
		c, err := connect(dialing, &n.opts)
		if err != nil {
			return nil, err
		}
		if err := c.server.expect(n.mode, n.opts.Address); err != nil {
			_ = c.socket.Close()
			return nil, err
		}
		n.session = NewSession(c.Conn, c.socket)
	}
	replies, err := n.session.Call(ctx, probeTimeout, commands...)
	for i := 0; err == nil && i < len(replies); i++ {
		err = replies[i].Err()
	}
	if err != nil {
		n.close()
	}
	return replies, err
}

func (n *topologySource) close() {
	n.session.Close()
	n.session = nil
}
