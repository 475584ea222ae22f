// Package web serves the HTTP port: /livez, /readyz, /metrics, the manual and, if enabled, the console, the REST
// catalog, the schema registry and Go's profiles.
package web

import (
	"context"
	"io"
	"net/http"
	"net/http/pprof"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/config/redact"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// Options configures a Server.
type Options struct {
	// NotReady returns the reasons why the broker cannot serve clients, one per line, or none if it is ready. It must
	// not block.
	NotReady func() []string
	// Notes returns warnings about a ready broker, one per line. It may be nil, and must not block.
	Notes func() []string
	// Identify adds the headers that identify this process to a response of /readyz. It may be nil.
	Identify func(http.Header)
	// Metrics serves /metrics.
	Metrics http.Handler
	// PublicMetrics serves those that name no topic or group. It is needed only with Auth.AnonymousMetrics.
	PublicMetrics http.Handler
	// Profiles enables /debug/pprof/.
	Profiles bool
	// Catalog serves the paths below /iceberg, with that prefix stripped. It may be nil.
	Catalog http.Handler
	// RemoteCatalog does the same for /iceberg/remote. It may be nil.
	RemoteCatalog http.Handler
	// ServedCatalog does the same for /iceberg/served. It may be nil.
	ServedCatalog http.Handler
	// Files serves the requests of S3 clients, and authenticates them itself. It may be nil.
	Files http.Handler
	// Registry serves the paths of the schema registry. It may be nil.
	Registry http.Handler
	// Console adds the routes of the web console, which gets all paths that belong to nothing else. It may be nil.
	Console func(*http.ServeMux)
	// Auth protects everything except the health checks and Files; nil: all requests are anonymous.
	Auth *Auth
	// Access returns the rights of the caller in a request's context. Nil allows everything.
	Access func(context.Context) (acl.Access, error)
}

// serviceRoots are the first segments of the other paths that are not the console's.
var serviceRoots = []string{"debug", "iceberg", "livez", "metrics", "readyz"}

func pathRoot(r *http.Request) string {
	root, _, _ := strings.Cut(strings.TrimLeft(r.URL.Path, "/"), "/")
	return root
}

// withConsole divides the requests between the console, if there is one, and the other services.
func (o *Options) withConsole(services http.Handler) http.Handler {
	if o.Console == nil {
		return services
	}
	mux := http.NewServeMux()
	o.Console(mux)
	console := o.Auth.protectConsole(mux)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if slices.Contains(serviceRoots, pathRoot(r)) {
			services.ServeHTTP(w, r)
		} else {
			console.ServeHTTP(w, r)
		}
	})
}

// healthChecks returns the routes that need no login.
func (o *Options) healthChecks() *http.ServeMux {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /livez", func(w http.ResponseWriter, _ *http.Request) { writeText(w, http.StatusOK, "ok") })
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, r *http.Request) {
		if o.Identify != nil {
			o.Identify(w.Header())
		}
		if reasons := o.NotReady(); len(reasons) > 0 {
			writeText(w, http.StatusServiceUnavailable, strings.Join(shownTo(r, reasons), "\n"))
			return
		}
		lines := []string{"ok"}
		if o.Notes != nil {
			lines = append(lines, shownTo(r, o.Notes())...)
		}
		writeText(w, http.StatusOK, strings.Join(lines, "\n"))
	})
	return mux
}

// shownTo keeps problems, which have addresses and error messages, from strangers.
func shownTo(r *http.Request, problems []string) []string {
	if len(problems) > 0 && isStranger(r) {
		return []string{"there is a problem: see the console, the log, or /readyz on the broker's own machine"}
	}
	return problems
}

func (o *Options) routes() http.Handler {
	mux := o.healthChecks()
	mux.Handle("GET /metrics", o.metrics())
	if o.Profiles {
		mux.HandleFunc("GET /debug/pprof/", o.onCluster(acl.Alter, pprof.Index))
		mux.HandleFunc("GET /debug/pprof/profile", o.onCluster(acl.Alter, pprof.Profile))
		mux.HandleFunc("GET /debug/pprof/trace", o.onCluster(acl.Alter, pprof.Trace))
		mux.HandleFunc("GET /debug/pprof/symbol", o.onCluster(acl.Alter, pprof.Symbol))
	}
	if o.Catalog != nil {
		mux.Handle(endpoint.Catalog+"/", http.StripPrefix(endpoint.Catalog, o.Catalog))
	}
	if o.ServedCatalog != nil {
		mux.Handle(endpoint.ServedCatalog+"/", http.StripPrefix(endpoint.ServedCatalog, o.ServedCatalog))
	}
	if o.RemoteCatalog != nil {
		mux.Handle(endpoint.RemoteCatalog+"/", http.StripPrefix(endpoint.RemoteCatalog, o.RemoteCatalog))
	}
	return o.withFiles(o.withRegistry(o.withConsole(o.Auth.protect(mux))))
}

// withFiles passes the requests of S3 clients to Files. They have a signature in place of a login.
func (o *Options) withFiles(others http.Handler) http.Handler {
	if o.Files == nil {
		return others
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if endpoint.IsForFiles(r) {
			o.Files.ServeHTTP(w, r.WithContext(security.WithCaller(r.Context(), anonymousCaller(r))))
		} else {
			others.ServeHTTP(w, r)
		}
	})
}

func writeText(w http.ResponseWriter, status int, text string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_, _ = io.WriteString(w, redact.Text(text)+"\n") // the client may be gone
}
