// Package postgres serves queries and the statements about views in PostgreSQL's protocol, on the engine of the query
// API. See docs/adr/postgres-port.md.
package postgres

import (
	"context"
	"crypto/subtle"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"
	"golang.org/x/sync/semaphore"

	"github.com/korvet-io/korvet/internal/postgres/catalog"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/query/engine"
	"github.com/korvet-io/korvet/internal/query/viewcatalog"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// ListenerName names the port in logs and metrics.
const ListenerName = "postgres"

const (
	// revocationInterval is how often the logins of open connections are checked.
	revocationInterval   = 250 * time.Millisecond
	maxLargeCompilations = 2
	acceptPause          = 100 * time.Millisecond
)

// Options configure a Server. Their functions must be safe for concurrent use.
type Options struct {
	Database string // the only name that a client may ask for
	Engine   *engine.Engine
	Tables   catalog.Source
	// Views returns the catalog of views. It is called only once IsReady is true. Without it, the server has no views.
	Views  func() *viewcatalog.Catalog
	TLS    *tls.Config // nil: the port has no TLS. Otherwise clients must use it.
	Logins *Logins     // nil: all clients are anonymous
	// IsReady reports whether the broker has started.
	IsReady func() bool
	// Refuse returns why the security.Caller in a context may run no queries, or nil.
	Refuse func(context.Context) error
	// ExplainMissing returns advice about a table that the caller in a context cannot find, or "".
	ExplainMissing func(ctx context.Context, table string) string

	MaxConnections int
	// MemoryBytes is for all connections' large messages, prepared statements and portals.
	MemoryBytes int64
	Log         *slog.Logger
}

// Server is safe for concurrent use.
type Server struct {
	opt     Options
	catalog *catalog.Catalog
	memory  *semaphore.Weighted
	// starting has a place for each connection that has not logged in. They do not count as connections, so a cancel
	// request still arrives when the server is full.
	starting *semaphore.Weighted
	// largeCompilations bounds the memory of those that build much SQL, which memory does not count.
	largeCompilations *semaphore.Weighted

	mu       sync.Mutex
	sessions map[uint32]*session // by their process ids
}

// New returns a server that does nothing until Serve is called.
func New(o Options) *Server {
	const minStarting = 100
	return &Server{
		opt: o, catalog: catalog.New(o.Tables),
		memory: semaphore.NewWeighted(o.MemoryBytes), sessions: map[uint32]*session{},
		largeCompilations: semaphore.NewWeighted(maxLargeCompilations),
		starting:          semaphore.NewWeighted(int64(max(o.MaxConnections, minStarting))),
	}
}

// Serve serves a listener until ctx ends. It then closes the listener, and waits for the connections to end.
func (s *Server) Serve(ctx context.Context, l net.Listener) error {
	var running sync.WaitGroup
	defer running.Wait()
	connections, stop := context.WithCancelCause(context.WithoutCancel(ctx))
	defer stop(sqlstate.New(sqlstate.AdminShutdown, "terminating connection because the broker is stopping"))
	defer context.AfterFunc(ctx, func() { _ = l.Close() })()
	running.Go(func() { s.endRevokedSessions(connections) })

	for s.starting.Acquire(ctx, 1) == nil {
		socket, err := l.Accept()
		if err == nil {
			running.Go(func() { s.serveConnection(connections, socket) })
			continue
		}

		s.starting.Release(1)
		switch {
		case ctx.Err() != nil:
		case errors.Is(err, net.ErrClosed):
			return fmt.Errorf("accept connection on %s: %w", l.Addr(), err)
		default: // The process may be out of file descriptors.
			s.opt.Log.Warn("cannot accept a PostgreSQL connection", "error", err)
			wait.Sleep(ctx, acceptPause)
		}
	}
	return nil
}

// Connections returns how many clients are logged in.
func (s *Server) Connections() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.sessions)
}

// register gives a session its process id. The ids are random, so that those of several brokers rarely collide.
func (s *Server) register(c *session) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.sessions) >= s.opt.MaxConnections {
		s.opt.Log.Warn("refusing a PostgreSQL connection: raise korvet.postgres.max-connections", "limit", s.opt.MaxConnections)
		return sqlstate.New(sqlstate.TooManyConnections, "sorry, too many clients already (korvet.postgres.max-connections)")
	}

	for c.key.ProcessID == 0 || s.sessions[c.key.ProcessID] != nil {
		c.key.ProcessID = uint32(rand.Int32())
	}
	s.sessions[c.key.ProcessID] = c
	return nil
}

func (s *Server) unregister(c *session) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.sessions, c.key.ProcessID)
}

// cancel gives no response, as in PostgreSQL, so that nobody learns whether a key was right.
func (s *Server) cancel(request *pgproto3.CancelRequest) {
	s.mu.Lock()
	c := s.sessions[request.ProcessID]
	s.mu.Unlock()

	if c != nil && subtle.ConstantTimeCompare(c.key.SecretKey, request.SecretKey) == 1 {
		c.cancelStatement()
	}
}

func (s *Server) endRevokedSessions(ctx context.Context) {
	for s.opt.Logins != nil && wait.Sleep(ctx, revocationInterval) {
		s.mu.Lock()
		all := slices.Collect(maps.Values(s.sessions))
		s.mu.Unlock()

		for _, c := range all {
			if isRevoked(c.identity) {
				c.end(sqlstate.New(sqlstate.AdminShutdown,
					"terminating connection because its user was deleted or has other groups, or its password is no longer valid"))
			}
		}
	}
}
