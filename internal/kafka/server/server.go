package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/korvet-io/korvet/internal/util/wait"
)

// Options configures a Server. Handler, Log and Now are required.
type Options struct {
	Handler  Handler
	Settings Settings
	Log      *slog.Logger
	Metrics  Metrics // nil: none
	Now      func() time.Time
	// Responses is the pool from which the handler's Encoded responses lease memory. It may be nil.
	Responses *Pool
	// LargestRequest, if set, returns a limit that replaces Settings.MaxRequestBytes. It is called only for larger frames.
	LargestRequest func() int
}

// Server serves Kafka connections of one or more listeners.
type Server struct {
	handler   Handler
	set       Settings
	largest   func() int // see Options.LargestRequest
	log       *slog.Logger
	metrics   Metrics
	now       func() time.Time
	flexible  flexibleFrom
	pending   *budget // bytes of requests awaiting a response
	arriving  *Pool   // frames below largeFrame, while they are read
	large     *Pool   // larger frames, until the handler replies
	logins    *Pool   // frames of connections that have not logged in, while they are read
	responses *Pool
	writers   *writers
	quota     *quota
	limitLog  *rate.Limiter // allows one warning per second about accepting connections
	connID    atomic.Uint64

	mu        sync.Mutex
	closing   chan struct{} // closed by Shutdown
	stopped   bool
	watching  bool
	listeners map[net.Listener]struct{}
	conns     map[*conn]struct{}
	empty     chan struct{} // non-nil while Shutdown waits; closed when the last connection closes
}

// New returns a server. Call Serve to start it.
func New(o Options) *Server {
	if o.Metrics == nil {
		o.Metrics = noMetrics{}
	}
	s := &Server{
		handler:   o.Handler,
		set:       o.Settings,
		largest:   o.LargestRequest,
		log:       o.Log,
		metrics:   o.Metrics,
		now:       o.Now,
		flexible:  newFlexibleFrom(),
		pending:   newBudget(o.Settings.MaxPendingBytes, o.Settings.ResumePendingBytes),
		large:     NewPool(int(o.Settings.MaxPendingBytes)),
		arriving:  NewPool(o.Settings.MaxArrivingBytes),
		logins:    NewPool(o.Settings.LoginPoolBytes),
		responses: o.Responses,
		quota:     newQuota(o.Settings.MaxConnections, o.Settings.MaxConnectionsPerIP),
		limitLog:  rate.NewLimiter(rate.Every(time.Second), 1),
		closing:   make(chan struct{}),
		listeners: make(map[net.Listener]struct{}),
		conns:     make(map[*conn]struct{}),
	}
	s.writers = &writers{work: make(chan *responseQueue), closing: s.closing}
	s.pending.onChange = s.metrics.Pending
	s.pending.onPause = s.metrics.Backpressure
	return s
}

// SetMaxConnections changes the total and per-address connection limits; 0 means no limit. Open connections are kept.
func (s *Server) SetMaxConnections(total, perIP int) { s.quota.setLimits(total, perIP) }

// ErrServerClosed is returned by Serve after Shutdown.
var ErrServerClosed = errors.New("kafka server closed")

// Serve accepts connections on l until Shutdown or a permanent error, and then closes l. It may be called for several
// listeners.
func (s *Server) Serve(l *Listener) error {
	if !s.addListener(l) {
		return errors.Join(ErrServerClosed, l.Close())
	}
	defer s.removeListener(l)

	backoff := wait.Backoff{First: 5 * time.Millisecond, Max: time.Second}
	for {
		nc, err := l.Accept()
		if err == nil {
			backoff.Reset()
			s.admit(l, nc)
			continue
		}
		if s.isClosing() {
			return ErrServerClosed
		}
		if !isTemporary(err) {
			return fmt.Errorf("accept connection on %s: %w", l.Addr(), err)
		}
		// The process is out of file descriptors, or the client disconnected before it was accepted.
		s.metrics.Failure("accept", "temporary")
		if s.limitLog.AllowN(s.now(), 1) {
			s.log.Warn("accept failed temporarily; retrying", "listener", l.Addr().String(), "error", err)
		}
		select {
		case <-time.After(backoff.Next()):
		case <-s.closing:
		}
	}
}

func isTemporary(err error) bool {
	t, ok := err.(interface{ Temporary() bool })
	return ok && t.Temporary()
}

// admit starts serving a connection. If the connection limit is reached, it first waits for another one to close.
func (s *Server) admit(l *Listener, nc net.Conn) {
	ip := addrOf(nc.RemoteAddr())
	for {
		wait, err := s.quota.acquire(ip)
		if err != nil {
			s.metrics.Failure("accept", "too_many_connections_from_ip")
			if s.limitLog.AllowN(s.now(), 1) {
				_, limit := s.quota.limits()
				s.log.Warn("refusing a connection", "remote", nc.RemoteAddr().String(), "limit", limit, "error", err)
			}
			_ = nc.Close() // nothing was written, so an error does not matter
			return
		}
		if wait == nil {
			break
		}
		if s.limitLog.AllowN(s.now(), 1) {
			limit, _ := s.quota.limits()
			s.log.Warn("connection limit reached; new connections wait", "limit", limit)
		}
		select {
		case <-wait:
		case <-s.closing:
			_ = nc.Close()
			return
		}
	}
	c := newConn(s, l, nc, ip)
	if !s.addConn(c) {
		c.close()
		return
	}
	go c.serve()
}

func (s *Server) addListener(l net.Listener) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stopped {
		return false
	}
	s.listeners[l] = struct{}{}
	if !s.watching {
		s.watching = true
		go s.watch()
	}
	return true
}

func (s *Server) removeListener(l net.Listener) {
	_ = l.Close() // Shutdown may have closed it already
	s.mu.Lock()
	delete(s.listeners, l)
	s.mu.Unlock()
}

func (s *Server) addConn(c *conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.conns[c] = struct{}{}
	s.metrics.Connections(1)
	return !s.stopped
}

func (s *Server) removeConn(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, c)
	s.metrics.Connections(-1)
	if len(s.conns) == 0 && s.empty != nil {
		close(s.empty)
		s.empty = nil
	}
}

func (s *Server) isClosing() bool {
	select {
	case <-s.closing:
		return true
	default:
		return false
	}
}

// Shutdown stops accepting and reading, waits for the responses to in-flight requests, and closes every connection. If
// ctx ends first, it closes the remaining connections immediately and returns ctx's error.
func (s *Server) Shutdown(ctx context.Context) error {
	s.mu.Lock()
	if !s.stopped {
		s.stopped = true
		close(s.closing)
	}
	for l := range s.listeners {
		_ = l.Close() // makes Serve return ErrServerClosed
	}
	conns := s.connsLocked()
	var empty chan struct{}
	if len(conns) > 0 {
		if s.empty == nil {
			s.empty = make(chan struct{})
		}
		empty = s.empty
	}
	s.mu.Unlock()
	for _, c := range conns {
		c.drain()
	}
	if empty == nil {
		return nil
	}
	select {
	case <-empty:
		return nil
	case <-ctx.Done():
	}
	s.mu.Lock()
	conns = s.connsLocked()
	s.mu.Unlock()
	for _, c := range conns {
		c.close()
	}
	return fmt.Errorf("shut down kafka server: %w", ctx.Err())
}

func (s *Server) connsLocked() []*conn {
	conns := make([]*conn, 0, len(s.conns))
	for c := range s.conns {
		conns = append(conns, c)
	}
	return conns
}
