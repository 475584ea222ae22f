package engine

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/subtle"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/query/hints"
)

// relay is the only server that a session can reach. While a query runs, it passes reads to the broker's catalog and
// files, as that query's caller.
type relay struct {
	address        netip.AddrPort
	token          string // keeps the machine's other users from the catalog; requests for files are signed
	catalog, files http.Handler
	server         *http.Server
	current        atomic.Pointer[visit] // nil between queries
}

// visit is one query's use of a relay. It collects what DuckDB does not report.
type visit struct {
	ctx    context.Context // has the caller, and ends with the query
	tables hints.Tables
	// aliases has the catalog's namespace for each other name that the query may use for it.
	aliases map[string]string

	mu       sync.Mutex
	warnings []string
	refusals map[string]*Error // by path, until a repeated request succeeds
}

func startRelay(catalog, files http.Handler) (*relay, error) {
	listener, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("listen for DuckDB: %w", err)
	}

	r := &relay{
		address: netip.MustParseAddrPort(listener.Addr().String()), token: rand.Text(),
		catalog: http.StripPrefix(endpoint.ServedCatalog, catalog), files: files,
	}
	r.server = &http.Server{Handler: r, ReadHeaderTimeout: time.Minute, MaxHeaderBytes: 16 << 10}
	go func() { _ = r.server.Serve(listener) }() // until close
	return r, nil
}

func (r *relay) close() { _ = r.server.Close() }

// ServeHTTP implements http.Handler.
func (r *relay) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	v := r.current.Load()
	isRead := request.Method == http.MethodGet || request.Method == http.MethodHead
	forFile := strings.HasPrefix(request.URL.Path, endpoint.Files)
	hasToken := subtle.ConstantTimeCompare([]byte(request.Header.Get("Authorization")), []byte("Bearer "+r.token)) == 1
	if v == nil || !isRead || request.Host != r.address.String() || !(forFile || hasToken) {
		http.Error(w, "this port serves only the tables of one query", http.StatusForbidden)
		return
	}

	request = request.WithContext(endpoint.WithQuery(v.ctx))
	if forFile {
		r.files.ServeHTTP(w, request) // A wrapper around w would keep the kernel from sending the file.
		v.noteOutcome(request.URL.Path, Unavailable, w.Header().Get(endpoint.CauseHeader))
		return
	}

	request.URL = v.withoutAlias(*request.URL)
	if refusal := v.tables.Refusal(request.URL.Path); refusal != "" {
		v.noteOutcome(request.URL.Path, Invalid, refusal)
		http.Error(w, refusal, http.StatusBadRequest)
		return
	}

	request.Header.Del("Accept-Encoding")
	response := &heldResponse{header: w.Header(), status: http.StatusOK}
	r.catalog.ServeHTTP(response, request)
	v.noteCatalog(request.URL.Path, response)

	w.WriteHeader(response.status)
	_, _ = response.WriteTo(w) // DuckDB may have been stopped.
}

// withoutAlias gives a request to the catalog the true name of its namespace.
func (v *visit) withoutAlias(address url.URL) *url.URL {
	const namespaces = endpoint.ServedCatalog + "/v1/namespaces/"
	rest, hasNamespace := strings.CutPrefix(address.Path, namespaces)
	name, _, _ := strings.Cut(rest, "/")
	namespace, isAlias := v.aliases[strings.ToLower(name)]
	if hasNamespace && isAlias {
		address.Path = namespaces + namespace + rest[len(name):]
		address.RawPath = ""
	}
	return &address
}

// heldResponse keeps a response from DuckDB until it has been noted, since the query may end right after it.
type heldResponse struct {
	header http.Header
	status int
	bytes.Buffer
}

func (h *heldResponse) Header() http.Header    { return h.header }
func (h *heldResponse) WriteHeader(status int) { h.status = status }

func (v *visit) noteCatalog(urlPath string, response *heldResponse) {
	var refusal struct{ Error struct{ Message string } }
	kind := Unavailable
	switch response.status {
	case http.StatusForbidden:
		kind = Denied
	case http.StatusBadRequest:
		kind = Invalid
	}
	// DuckDB asks for many names that are no tables, and explains a missing one itself.
	if response.status >= http.StatusBadRequest && response.status != http.StatusNotFound {
		_ = json.Unmarshal(response.Bytes(), &refusal) // The catalog's errors always have this form.
	}
	v.noteOutcome(urlPath, kind, refusal.Error.Message)

	if folder, table := path.Split(urlPath); response.status == http.StatusOK && path.Base(folder) == "tables" {
		v.warn(v.tables.Warnings(table, response.Bytes())...)
	}
}

func (v *visit) warn(warnings ...string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.warnings = append(v.warnings, warnings...)
}

func (v *visit) forgetRefusals() {
	v.mu.Lock()
	defer v.mu.Unlock()
	clear(v.refusals)
}

// noteOutcome takes the cause of a failed request, or "" for a success.
func (v *visit) noteOutcome(urlPath string, kind Kind, cause string) {
	const maxRefusals = 16
	v.mu.Lock()
	defer v.mu.Unlock()

	delete(v.refusals, urlPath)
	if cause != "" && len(v.refusals) < maxRefusals {
		v.refusals[urlPath] = failure(kind, "%s", cause)
	}
}

// findings returns the warnings about the loaded tables, and the cause of a failed request, or nil.
func (v *visit) findings() (warnings []string, refusal *Error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, refusal = range v.refusals {
		break
	}
	return append([]string{}, v.warnings...), refusal
}
