package web

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/config/endpoint"
)

const (
	readTimeout  = 10 * time.Second
	writeTimeout = 30 * time.Second
)

// Server serves the HTTP port. Until Open, it answers only the health checks and the manual, and other requests wait.
type Server struct {
	http      *http.Server
	readiness *http.Server // serves only /readyz
	opened    chan struct{}
	routes    http.Handler // set before opened is closed
}

// New returns a server. Call Serve to start it. guard checks every request. starting stands in for Options.NotReady
// until Open. manual serves endpoint.Manual and the paths below it from the start and without a login, and may be nil.
// errorLog receives the errors of net/http, such as failed TLS handshakes; nil means the standard logger.
func New(guard Guard, starting func() []string, manual http.Handler, errorLog *log.Logger) *Server {
	s := &Server{opened: make(chan struct{})}
	early := (&Options{NotReady: starting}).healthChecks()
	early.HandleFunc("/", s.serveOnceOpen)

	s.http = &http.Server{
		Handler: guard.protect(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if manual != nil && strings.HasPrefix(r.URL.Path+"/", endpoint.Manual+"/") {
				manual.ServeHTTP(w, r)
				return
			}

			select {
			case <-s.opened:
				s.routes.ServeHTTP(w, r)
			default:
				early.ServeHTTP(w, r)
			}
		})),
		ErrorLog:          errorLog,
		ReadHeaderTimeout: 5 * time.Second,
		ReadTimeout:       readTimeout,
		WriteTimeout:      writeTimeout,
		IdleTimeout:       time.Minute,
		MaxHeaderBytes:    16 << 10,
	}

	onlyReadiness := http.NewServeMux()
	onlyReadiness.Handle("GET /readyz", s.http.Handler)
	s.readiness = &http.Server{Handler: onlyReadiness, ErrorLog: errorLog, ReadTimeout: readTimeout, WriteTimeout: writeTimeout}
	return s
}

// Open begins to serve all routes. It must be called at most once.
func (s *Server) Open(o Options) {
	s.routes = o.routes()
	close(s.opened)
}

// serveOnceOpen holds a request until Open. Its timeouts begin then.
func (s *Server) serveOnceOpen(w http.ResponseWriter, r *http.Request) {
	setDeadlines(w, time.Time{}, time.Time{})
	select {
	case <-s.opened:
		setDeadlines(w, time.Now().Add(readTimeout), time.Now().Add(writeTimeout))
		s.routes.ServeHTTP(w, r)
	case <-r.Context().Done():
		writeText(w, http.StatusServiceUnavailable, "starting")
	}
}

func setDeadlines(w http.ResponseWriter, read, write time.Time) {
	c := http.NewResponseController(w)
	_ = c.SetReadDeadline(read) // These fail only if the client is gone.
	_ = c.SetWriteDeadline(write)
}

// Serve serves requests on l until Shutdown or Close, then closes l and returns nil.
func (s *Server) Serve(l net.Listener) error { return serveUntilClosed(s.http, l) }

// ServeReadiness is like Serve, but answers only /readyz. It is for a listener that lacks the protection of the port.
func (s *Server) ServeReadiness(l net.Listener) error { return serveUntilClosed(s.readiness, l) }

func serveUntilClosed(server *http.Server, l net.Listener) error {
	if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve http: %w", err)
	}
	return nil
}

// Shutdown waits for running requests to finish. If ctx ends first, it closes their connections.
func (s *Server) Shutdown(ctx context.Context) {
	_ = s.http.Shutdown(ctx) // Close ends what remains.
	s.Close()
}

// Close closes all connections at once.
func (s *Server) Close() {
	_ = s.http.Close() // The server is stopping, so an error does not matter.
	_ = s.readiness.Close()
}
