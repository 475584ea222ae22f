package restcatalog

import (
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/storage/remote"
	"github.com/korvet-io/korvet/internal/web/tablefiles"
)

// entries is a registry of tables.
type entries []metadata.Table

func (e entries) TableOf(id uuid.UUID) (metadata.Table, bool) {
	for _, t := range e {
		if t.TopicID == id {
			return t, true
		}
	}
	return metadata.Table{}, false
}

func (e entries) FindTable(_ context.Context, id uuid.UUID) (metadata.Table, bool, error) {
	table, found := e.TableOf(id)
	return table, found, nil
}

func (e entries) Tables() []metadata.Table { return e }

// fixture is a catalog over a remote tier in a local directory.
type fixture struct {
	catalog *Catalog
	t       testing.TB
	tier    *remote.Tier
	list    entries
	url     string
}

// newFixture returns a catalog with an empty table for each topic, named as the remote tier names them.
func newFixture(t testing.TB, s Settings, topics ...string) *fixture {
	t.Helper()
	w := &fixture{t: t}
	root := "file://" + t.TempDir()
	for _, topic := range topics {
		name := metadata.TableName(topic)
		w.list = append(w.list, metadata.Table{
			Name: name, Topic: topic, TopicID: uuid.New(), Location: root + "/korvet/" + name,
		})
	}
	var err error
	if w.tier, err = remote.Open(t.Context(), remote.Settings{Path: root, Namespace: "korvet", MetadataCache: 1 << 20},
		w.list, chain.NoHint{}, slog.New(slog.DiscardHandler)); err != nil {
		t.Fatal(err)
	}
	for _, e := range w.list {
		life := tables.Incarnation{Topic: e.Topic, ID: e.TopicID.String()}
		if err := w.tier.Table(e).Create(t.Context(), life, nil); err != nil {
			t.Fatal(err)
		}
	}
	if s.Namespace == "" {
		s.Namespace = "korvet"
	}
	if s.MaxRequestBytes == 0 {
		s.MaxRequestBytes = 1 << 20
	}
	s.CompareBytes, s.CommitTimeout = 64<<20, time.Minute

	tier := func() *remote.Tier { return w.tier }
	catalog := New(s, tier, slog.New(slog.DiscardHandler))
	w.catalog = catalog
	served := http.StripPrefix("/remote", catalog.Remote(tablefiles.New(tablefiles.Settings{
		Tier: tier, Now: time.Now, Admit: func(*http.Request) error { return nil },
		Login: func(c security.Caller) (tablefiles.Login, error) {
			return tablefiles.Login{Principal: c.Principal}, nil
		},
	})))
	server := httptest.NewServer(http.HandlerFunc(func(response http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/remote/") {
			served.ServeHTTP(response, r)
		} else {
			catalog.ServeHTTP(response, r)
		}
	}))
	t.Cleanup(server.Close)
	w.url = server.URL
	return w
}

// reply is a response of the catalog.
type reply struct {
	status int
	header http.Header
	body   string
}

// kind returns the type of the error in the response.
func (r reply) kind() string {
	var e struct {
		Error struct {
			Type string
			Code int
		}
	}
	if json.Unmarshal([]byte(r.body), &e) != nil || e.Error.Code != r.status {
		return "not an error: " + r.body
	}
	return e.Error.Type
}

// send sends a request with headers of the form "Name: value". It does not decompress the response.
func (w *fixture) send(method, path, body string, headers ...string) reply {
	w.t.Helper()
	request, err := http.NewRequestWithContext(w.t.Context(), method, w.url+path, strings.NewReader(body))
	if err != nil {
		w.t.Fatal(err)
	}
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		request.Header.Add(name, value)
	}
	transport := &http.Transport{DisableCompression: true}
	defer transport.CloseIdleConnections()
	response, err := transport.RoundTrip(request)
	if err != nil {
		w.t.Fatal(err)
	}
	defer func() { _ = response.Body.Close() }()
	data, err := io.ReadAll(response.Body)
	if err != nil {
		w.t.Fatal(err)
	}
	return reply{response.StatusCode, response.Header, string(data)}
}

// value decodes a response's JSON.
func (w *fixture) value(r reply) map[string]any {
	w.t.Helper()
	var v map[string]any
	if err := json.Unmarshal([]byte(r.body), &v); err != nil || r.status != http.StatusOK {
		w.t.Fatalf("status %d, %q: %v", r.status, r.body, err)
	}
	return v
}
