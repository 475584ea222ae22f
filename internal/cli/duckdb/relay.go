package duckdb

import (
	"encoding/json"
	"errors"
	"io"
	"log"
	"net/http"
	"net/http/httputil"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/query/catalogrelay"
	"github.com/korvet-io/korvet/internal/query/flaws"
	"github.com/korvet-io/korvet/internal/query/hints"
)

// relay serves a catalog on loopback to those who have its token, and the files that the broker serves. See
// docs/adr/sql-command.md.
type relay struct {
	*catalogrelay.Port
	warn      func(string)
	explain   func(table string) string
	tables    *hints.Tables
	backfills *backfills
	used      atomic.Bool // DuckDB has sent a request to the catalog

	mu        sync.Mutex      // serializes the calls of warn
	warned    string          // the cause in the last response, if it had one
	explained map[string]bool // the missing tables that explain was called for
	shown     map[string]bool // the warnings of reportOnce
}

// startRelay calls warn with the cause of each response that DuckDB reports only by its status, and with what
// explain says about a missing table and tables says about a loaded one.
func startRelay(
	c *Catalog, warn func(string), explain func(table string) string, tables *hints.Tables, keys *writeKeys,
) (*relay, error) {
	port, err := catalogrelay.Listen()
	if err != nil {
		return nil, err
	}
	r := &relay{Port: port, warn: warn, explain: explain, tables: tables, explained: map[string]bool{}, shown: map[string]bool{}}

	hasKeys := func() bool { return keys.session.usesBucketItself(keys.sent) }
	began := time.Now()
	catalogs := &chooser{catalog: c, warn: r.report, hasKeys: hasKeys, ownConfig: keys.choose}
	complete := &deletes{
		namespace: keys.session.copiedNamespace(), sent: keys.sent, began: began, warn: r.reportOnce, next: catalogs,
	}
	checked := &viewCheck{sent: keys.sent, warn: r.reportOnce, next: complete}
	r.backfills = &backfills{
		session: keys.session, sent: keys.sent, loaded: r.reportLoadedTable, warn: r.reportOnce,
		began: began, deadlines: map[string]time.Time{},
		next: &judge{session: keys.session, sent: keys.sent, warn: r.reportOnce, next: checked},
	}

	quiet := log.New(io.Discard, "", 0) // the terminal belongs to DuckDB, which reports failed requests
	mux := http.NewServeMux()
	catalog := r.refuseMisleading(r.serveViews(r.catalogProxy(c, quiet)))
	mux.Handle("/", r.requireToken(keys.session.serveEmptyNamespace(catalog)))
	mux.Handle(endpoint.Files, requireSignature(r.fileProxy(c, quiet)))

	port.Serve(&http.Server{Handler: mux, ErrorLog: quiet})
	return r, nil
}

// serveViews answers the requests for the tables that views read.
func (r *relay) serveViews(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		if !r.backfills.views.ServeSource(w, request) {
			next.ServeHTTP(w, request)
		}
	})
}

func (r *relay) catalogProxy(c *Catalog, errorLog *log.Logger) http.Handler {
	return &httputil.ReverseProxy{
		Transport: r.backfills,
		ErrorLog:  errorLog,
		Rewrite: func(p *httputil.ProxyRequest) {
			r.used.Store(true)
			p.SetURL(c.URL)
			p.Out.Header.Del("Authorization")
			p.Out.Header.Del("Accept-Encoding") // The transport then decompresses what the relay has to read.
			p.Out.Header.Set(endpoint.RelayHeader, p.In.Host)
		},
		ModifyResponse: func(response *http.Response) error {
			r.reportMissingTable(response)
			return r.reportCause(response)
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			if refusal, isRefused := errors.AsType[*flaws.Refusal](err); isRefused {
				r.reportLines(refusal.Lines)
				writeError(w, http.StatusBadRequest, "BadRequestException", "the query would give a wrong answer: see above")
				return
			}
			writeError(w, http.StatusBadGateway, "ServiceUnavailableException", "korvet sql: "+err.Error())
		},
	}
}

func (r *relay) fileProxy(c *Catalog, errorLog *log.Logger) http.Handler {
	return &httputil.ReverseProxy{
		Transport:  newFileTransport(c.Client),
		ErrorLog:   errorLog,
		BufferPool: &copyBuffers{},
		Rewrite: func(p *httputil.ProxyRequest) {
			p.SetURL(c.root())
			p.Out.Header.Set(endpoint.RelayHeader, p.In.Host)
		},
		ModifyResponse: func(response *http.Response) error {
			if response.StatusCode != http.StatusNotFound { // DuckDB also looks for files that it is about to write.
				r.report(response.Header.Get(endpoint.CauseHeader))
			}
			return nil
		},
		ErrorHandler: func(w http.ResponseWriter, request *http.Request, err error) {
			if request.Context().Err() == nil {
				r.report("cannot reach the broker: " + err.Error())
			}
			w.WriteHeader(http.StatusBadGateway)
		},
	}
}

// reportLoadedTable takes the catalog's response to the loading of a table.
func (r *relay) reportLoadedTable(name string, response []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, warning := range r.tables.Warnings(name, response) {
		r.warn(warning)
	}
}

// reportMissingTable explains each missing table once.
func (r *relay) reportMissingTable(response *http.Response) {
	table, isTable := catalogrelay.TableOf(response.Request.URL.Path)
	if response.StatusCode != http.StatusNotFound || !isTable {
		return
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	if r.explained[table] {
		return
	}
	r.explained[table] = true

	if warning := r.explain(table); warning != "" {
		r.warn(warning)
	}
}

// reportCause shows why the catalog is unavailable or refuses a table.
func (r *relay) reportCause(response *http.Response) error {
	var cause string
	refusesRead := response.Request.Method == http.MethodGet &&
		(response.StatusCode == http.StatusForbidden || response.StatusCode == http.StatusBadRequest)
	if refusesRead || response.StatusCode == http.StatusServiceUnavailable {
		body, err := peekBody(response)
		if err != nil {
			return err
		}
		cause = strings.ReplaceAll(catalogrelay.ErrorMessage(body), "\n", ": ")
	}

	r.report(cause)
	return nil
}

// report shows the cause of a failed request, or takes "" for a success. DuckDB repeats requests, so it skips a
// repeated cause.
func (r *relay) report(cause string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if cause != "" && cause != r.warned {
		r.warn(cause)
	}
	r.warned = cause
}

// reportLines shows why a statement is refused.
func (r *relay) reportLines(lines []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, line := range lines {
		r.warn(line)
	}
}

// reportOnce shows a warning unless it has been shown before.
func (r *relay) reportOnce(warning string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.shown[warning] {
		r.shown[warning] = true
		r.warn(warning)
	}
}

// requireSignature keeps other users of this machine from sending anything but S3 requests with the user's client
// certificate. The broker checks the signature.
func requireSignature(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		signed := strings.HasPrefix(request.Header.Get("Authorization"), endpoint.SignatureScheme)
		if !signed || strings.Contains(request.URL.Path, "..") {
			http.Error(w, "this port serves one run of korvet sql", http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, request)
	})
}

func (r *relay) requireToken(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		if !r.HasToken(request) {
			writeError(w, http.StatusUnauthorized, "NotAuthorizedException", "this port serves one run of korvet sql")
			return
		}
		next.ServeHTTP(w, request)
	})
}

// refuseMisleading keeps a table from DuckDB if the statements would get a wrong result from it.
func (r *relay) refuseMisleading(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		refusal := r.tables.Refusal(request.URL.Path)
		if refusal == "" {
			next.ServeHTTP(w, request)
			return
		}

		r.report(refusal)
		writeError(w, http.StatusBadRequest, "BadRequestException", refusal)
	})
}

// writeError responds in the error format of the Iceberg REST specification.
func writeError(w http.ResponseWriter, status int, kind, message string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	problem := map[string]any{"message": message, "type": kind, "code": status}
	_ = json.NewEncoder(w).Encode(map[string]any{"error": problem}) // the client may be gone
}
