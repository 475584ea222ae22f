package engine

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/query/confine"
	"github.com/korvet-io/korvet/internal/query/result"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/util/testhome"
	"github.com/korvet-io/korvet/test/harness"
)

func TestMain(m *testing.M) {
	confine.Enter()
	os.Exit(testhome.Run(m))
}

// endless is a query that needs little memory and does not end.
const endless = "SELECT count(*) FROM range(1e18::BIGINT)"

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// emptyCatalog has no tables. test/console queries real ones.
func emptyCatalog(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.Method == http.MethodHead:
		w.WriteHeader(http.StatusNoContent)
	case strings.HasSuffix(r.URL.Path, "/tables/secret"):
		w.WriteHeader(http.StatusForbidden)
		_, _ = io.WriteString(w, `{"error":{"code":403,"type":"ForbiddenException","message":"not for `+
			security.CallerFrom(r.Context()).Principal.Name()+`"}}`)
	case strings.Contains(r.URL.Path, "/tables/"):
		w.WriteHeader(http.StatusNotFound)
		_, _ = io.WriteString(w, `{"error":{"code":404,"type":"NoSuchTableException","message":"no table"}}`)
	default:
		_, _ = io.WriteString(w, `{"defaults":{},"overrides":{},"namespaces":[["korvet_live"]],"identifiers":[]}`)
	}
}

func newEngine(t *testing.T, changes ...func(*Settings)) *Engine {
	s := Settings{
		Limits:    Limits{TimeoutMs: 600_000, MaxRows: 1000, MaxBytes: 64 << 10, MemoryBytes: 256 << 20, Concurrent: 2},
		DuckDBDir: harness.InstalledDuckDB(t), Namespace: "korvet",
		Catalog: http.HandlerFunc(emptyCatalog), Files: http.NotFoundHandler(),
		Taken: func() int64 { return 0 }, Observe: func(string, time.Duration) {}, Log: slog.New(slog.DiscardHandler),
	}
	for _, change := range changes {
		change(&s)
	}

	e := New(s)
	t.Cleanup(e.Close)
	return e
}

func as(t *testing.T, user string) context.Context {
	return security.WithCaller(t.Context(), security.Caller{Principal: security.User(user)})
}

// run returns a query's result and its error, of which one is empty.
func run(ctx context.Context, e *Engine, query string) (table result.Table, _ Error) {
	err := e.Run(ctx, Query{Text: query}, func(t *result.Table) { table = *t })
	if failed, ok := errors.AsType[*Error](err); ok {
		return table, *failed
	}
	return table, Error{}
}

func (p *pool) snapshot() []*session {
	p.mu.Lock()
	defer p.mu.Unlock()
	return append([]*session{}, p.sessions...)
}
