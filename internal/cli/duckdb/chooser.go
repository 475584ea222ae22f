package duckdb

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/query/catalogrelay"
)

// chooser sends DuckDB's requests to the ordinary catalog, where it can also write. Once a table turns out to be in a
// store that DuckDB cannot read, it lets the broker serve the files instead.
type chooser struct {
	catalog *Catalog
	warn    func(string)
	// ownConfig returns the properties that replace those of a loaded table, or nil.
	ownConfig func(ctx context.Context, name string, table loadedTable) map[string]string
	hasKeys   func() bool // whether DuckDB may have its own access to a bucket, which can change during a session

	servedDirectory, servedBucket, servedHDFS atomic.Bool
	warned                                    sync.Once
}

// RoundTrip implements http.RoundTripper for requests below the catalog's URL.
func (c *chooser) RoundTrip(r *http.Request) (*http.Response, error) {
	if c.servedDirectory.Load() || c.servedHDFS.Load() || (c.servedBucket.Load() && !c.hasKeys()) {
		return c.ask(endpoint.ServedCatalog, r)
	}

	response, err := c.catalog.RoundTrip(r)
	if err != nil || !hasTable(r, response) {
		return response, err
	}
	body, err := peekBody(response)
	if err != nil {
		return nil, err
	}

	var table loadedTable
	_ = json.Unmarshal(body, &table) // DuckDB reports a malformed response.
	name, inDirectory := strings.CutPrefix(table.Location, "file:")
	needsKeys := !inDirectory && table.Location != "" && table.Config["s3.access-key-id"] == ""

	switch {
	case objstore.InHDFS(table.Location): // DuckDB cannot read it, whatever keys it has.
		c.servedHDFS.Store(true)
		return c.ask(endpoint.ServedCatalog, r)
	case inDirectory && isOutOfReach(name):
		return c.loadFromDirectory(r)
	case needsKeys && !c.hasKeys():
		return c.loadFromBucket(r, response)
	}

	properties := c.ownConfig(r.Context(), path.Base(r.URL.Path), table)
	if properties == nil {
		return response, nil
	}
	return response, replaceConfig(response, body, properties)
}

// loadFromBucket keeps the ordinary catalog's response if the broker does not serve the table, because the bucket may
// need no keys.
func (c *chooser) loadFromBucket(r *http.Request, ordinary *http.Response) (*http.Response, error) {
	served, err := c.ask(endpoint.ServedCatalog, r)
	if err != nil {
		return nil, err
	}
	if served.StatusCode != http.StatusOK {
		c.explainRefusal(served)
		return ordinary, nil
	}

	c.servedBucket.Store(true)
	return served, nil
}

// explainRefusal closes a response of the served catalog.
func (c *chooser) explainRefusal(served *http.Response) {
	body, _ := peekBody(served)
	message := catalogrelay.ErrorMessage(body)

	if message != "" {
		c.warned.Do(func() { c.warn("DuckDB reads the bucket itself, and may need keys: " + message) })
	}
}

// loadFromDirectory returns the served catalog's response, also if that is a refusal, because DuckDB has no other way.
func (c *chooser) loadFromDirectory(r *http.Request) (*http.Response, error) {
	served, err := c.ask(endpoint.ServedCatalog, r)
	if err != nil {
		return nil, err
	}

	c.servedDirectory.Store(served.StatusCode == http.StatusOK)
	return served, nil
}

// hasTable reports whether a request has loaded a table.
func hasTable(r *http.Request, response *http.Response) bool {
	_, isTable := catalogrelay.TableOf(r.URL.Path)
	return response.StatusCode == http.StatusOK && r.Method == http.MethodGet && isTable
}

// ask sends a request to the catalog at another path. It repeats a refused read after Catalog.PingKafka.
func (c *chooser) ask(catalog string, r *http.Request) (*http.Response, error) {
	response, err := c.catalog.RoundTrip(c.redirect(catalog, r))
	if err != nil || response.StatusCode != http.StatusForbidden || r.Method != http.MethodGet {
		return response, err
	}

	_ = response.Body.Close()
	c.catalog.PingKafka(r.Context())
	return c.catalog.RoundTrip(c.redirect(catalog, r))
}

func (c *chooser) redirect(catalog string, r *http.Request) *http.Request {
	r = r.Clone(r.Context())
	r.URL.Path = c.catalog.root().Path + catalog + strings.TrimPrefix(r.URL.Path, c.catalog.URL.Path)
	return r
}

// isOutOfReach reports whether a loaded table's metadata is in a file that this process cannot open. The name of a
// table's folder is random, so another cluster's directory at the same path does not have that file.
func isOutOfReach(name string) bool {
	file, err := os.Open(path.Clean(name))
	if err != nil {
		return true
	}
	_ = file.Close()
	return false
}

// maxTableBytes is the size of the largest metadata file that a broker reads.
const maxTableBytes = 256 << 20

// peekBody returns a response's body, and leaves it to be read again.
func peekBody(response *http.Response) ([]byte, error) {
	body, err := io.ReadAll(io.LimitReader(response.Body, maxTableBytes))
	_ = response.Body.Close()
	response.Body = io.NopCloser(bytes.NewReader(body))
	return body, err
}
