package redisconn

import (
	"context"

	"github.com/korvet-io/korvet/internal/redis/resp"
)

// Server is a connection to one Redis server, whatever its role, for a command's few questions about that server. It
// follows no failover, and is not safe for concurrent use.
type Server struct {
	session *Session
	runID   string
}

// DialServer connects to the server at the options' Address, or through their Dial.
func DialServer(ctx context.Context, o Options) (*Server, error) {
	ctx, cancel := context.WithTimeout(ctx, o.DialTimeout)
	defer cancel()
	c, err := connect(ctx, &o)
	if err != nil {
		return nil, err
	}
	return &Server{session: NewSession(c.Conn, c.socket), runID: c.server.runID}, nil
}

// At returns the options for another server with the same credentials, such as a replica.
func (o Options) At(address string) Options {
	if address != o.Address {
		o.Network, o.Address = "tcp", address
		o.DialChild = nil
	}
	return o
}

// Do sends a command. An error reply is returned as a resp.Error. If ctx ends, the connection is closed.
func (s *Server) Do(ctx context.Context, command ...string) (resp.Value, error) {
	replies, err := s.DoAll(ctx, command)
	if err != nil {
		return resp.Value{}, err
	}
	return replies[0], replies[0].Err()
}

// DoAll sends a pipeline, and returns one reply per command, error replies included. If ctx ends, the connection is
// closed.
func (s *Server) DoAll(ctx context.Context, commands ...[]string) ([]resp.Value, error) {
	return s.session.exchange(ctx, commands)
}

// Close closes the connection.
func (s *Server) Close() { s.session.Close() }
