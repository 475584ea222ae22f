package duckdb

import (
	"bytes"
	"crypto/rand"
	"crypto/subtle"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"path"
	"sync"
	"time"
)

const loopback = "127.0.0.1"

// relay serves a catalog on loopback, to those who have its token. See docs/adr/sql-command.md.
type relay struct {
	url, token string
	server     *http.Server
	warn       func(string)
	explain    func(table string) string

	mu        sync.Mutex      // serializes the calls of warn
	warned    string          // the cause in the last response, if it had one
	explained map[string]bool // the missing tables that explain was called for
}

// startRelay calls warn with the cause of each response that DuckDB reports only as "HTTP 503", and with what
// explain says about a missing table.
func startRelay(c *Catalog, warn func(string), explain func(table string) string) (*relay, error) {
	listener, err := net.Listen("tcp", net.JoinHostPort(loopback, "0"))
	if err != nil {
		return nil, fmt.Errorf("listen for DuckDB: %w", err)
	}
	r := &relay{
		url: "http://" + listener.Addr().String(), token: rand.Text(),
		warn: warn, explain: explain, explained: map[string]bool{},
	}
	quiet := log.New(io.Discard, "", 0) // the terminal belongs to DuckDB, which reports failed requests
	proxy := &httputil.ReverseProxy{
		Transport: c,
		ErrorLog:  quiet,
		Rewrite: func(p *httputil.ProxyRequest) {
			p.SetURL(c.URL)
			p.Out.Header.Del("Authorization")
		},
		ModifyResponse: func(response *http.Response) error {
			r.reportMissingTable(response)
			return r.reportCause(response)
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			writeError(w, http.StatusBadGateway, "ServiceUnavailableException", "korvet sql: "+err.Error())
		},
	}
	r.server = &http.Server{Handler: r.requireToken(proxy), ReadHeaderTimeout: time.Minute, ErrorLog: quiet}
	go func() { _ = r.server.Serve(listener) }() // until close
	return r, nil
}

func (r *relay) close() { _ = r.server.Close() }

// reportMissingTable explains each missing table once.
func (r *relay) reportMissingTable(response *http.Response) {
	folder, table := path.Split(response.Request.URL.Path)
	if response.StatusCode != http.StatusNotFound || path.Base(folder) != "tables" {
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

// reportCause shows why the catalog is unavailable. DuckDB repeats the request, so it skips a repeated cause.
func (r *relay) reportCause(response *http.Response) error {
	var cause string
	if response.StatusCode == http.StatusServiceUnavailable {
		body, err := io.ReadAll(io.LimitReader(response.Body, maxResponse))
		_ = response.Body.Close()
		if err != nil {
			return err
		}
		response.Body = io.NopCloser(bytes.NewReader(body))

		var refusal errorBody
		_ = json.Unmarshal(body, &refusal) // a proxy's response has no cause
		cause = refusal.Error.Message
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	if cause != "" && cause != r.warned {
		r.warn(cause)
	}
	r.warned = cause
	return nil
}

func (r *relay) requireToken(next http.Handler) http.Handler {
	want := []byte("Bearer " + r.token)
	return http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		if subtle.ConstantTimeCompare([]byte(request.Header.Get("Authorization")), want) != 1 {
			writeError(w, http.StatusUnauthorized, "NotAuthorizedException", "this port serves one run of korvet sql")
			return
		}
		next.ServeHTTP(w, request)
	})
}

// writeError responds in the error format of the Iceberg REST specification.
func writeError(w http.ResponseWriter, status int, kind, message string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	problem := map[string]any{"message": message, "type": kind, "code": status}
	_ = json.NewEncoder(w).Encode(map[string]any{"error": problem}) // the client may be gone
}
