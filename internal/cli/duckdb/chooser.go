package duckdb

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path"
	"strings"
	"sync/atomic"

	"github.com/korvet-io/korvet/internal/web/endpoint"
)

// chooser sends DuckDB's requests to the ordinary catalog, where it can also write. Once a table turns out to be in a
// directory that this user cannot read, it uses the remote catalog instead.
type chooser struct {
	catalog *Catalog
	warn    func(string)
	remote  atomic.Bool
}

// RoundTrip implements http.RoundTripper for requests below the catalog's URL.
func (c *chooser) RoundTrip(r *http.Request) (*http.Response, error) {
	if c.remote.Load() {
		return c.askRemote(r)
	}

	response, err := c.catalog.RoundTrip(r)
	if err != nil || !hasTable(r, response) {
		return response, err
	}
	body, err := peekBody(response)
	if err != nil {
		return nil, err
	}
	if !isOutOfReach(body) {
		return response, nil
	}

	served, err := c.askRemote(r)
	if err != nil {
		return nil, err
	}
	if served.StatusCode == http.StatusNotFound {
		_ = served.Body.Close()
		c.warn("the tables are in a directory that cannot be read from here, and the broker does not serve it: " +
			"upgrade the broker, or run the query on its machine")
		return response, nil
	}
	c.remote.Store(served.StatusCode == http.StatusOK)
	return served, nil
}

// hasTable reports whether a request has loaded a table.
func hasTable(r *http.Request, response *http.Response) bool {
	return response.StatusCode == http.StatusOK && r.Method == http.MethodGet && path.Base(path.Dir(r.URL.Path)) == "tables"
}

// askRemote sends a request to the remote catalog. It repeats a refused read after Catalog.PingKafka.
func (c *chooser) askRemote(r *http.Request) (*http.Response, error) {
	response, err := c.catalog.RoundTrip(c.toRemote(r))
	if err != nil || response.StatusCode != http.StatusForbidden || r.Method != http.MethodGet {
		return response, err
	}

	_ = response.Body.Close()
	c.catalog.PingKafka(r.Context())
	return c.catalog.RoundTrip(c.toRemote(r))
}

func (c *chooser) toRemote(r *http.Request) *http.Request {
	r = r.Clone(r.Context())
	r.URL.Path = c.catalog.root().Path + endpoint.RemoteCatalog + strings.TrimPrefix(r.URL.Path, c.catalog.URL.Path)
	return r
}

// isOutOfReach reports whether a loaded table's metadata is in a file that this process cannot open. The name of a
// table's folder is random, so another cluster's directory at the same path does not have that file.
func isOutOfReach(body []byte) bool {
	var table struct {
		Location string `json:"metadata-location"`
	}
	_ = json.Unmarshal(body, &table) // DuckDB reports a malformed response.
	name, isFile := strings.CutPrefix(table.Location, "file:")
	if !isFile {
		return false
	}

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
