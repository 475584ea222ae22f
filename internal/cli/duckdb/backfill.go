package duckdb

import (
	"context"
	"errors"
	"net/http"
	"path"
	"regexp"
	"slices"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/query/backfill"
	"github.com/korvet-io/korvet/internal/util/wait"
)

const (
	// backfillPatience is how long a run waits for the backfill of one table. DuckDB gives a request up after 30 seconds.
	backfillPatience = 20 * time.Second
	backfillPause    = 250 * time.Millisecond
)

// errNewView ends a run of DuckDB that must begin again, with a view of a table that awaits a backfill.
var errNewView = errors.New("a table needs a view")

// standardInput matches the names under which a query reads what a second run would miss.
var standardInput = regexp.MustCompile(`/dev/(stdin|fd/)|/proc/self/fd/`)

// backfills keeps DuckDB from reading a column that lacks values. See package backfill.
//
// Views can be created only when DuckDB starts. A single query has done nothing by the time that it loads a table, so it
// is started again with a view. Other statements get guarded columns, if possible after a wait for the backfill.
type backfills struct {
	session *Session
	sent    *transcript
	next    http.RoundTripper
	loaded  func(table string, response []byte) // is called with the catalog's own response
	warn    func(string)
	began   time.Time // before DuckDB started
	views   backfill.Views

	mu        sync.Mutex
	restart   context.CancelCauseFunc // ends the current run
	deadlines map[string]time.Time    // of the waiting, by the table's path
}

// RoundTrip implements http.RoundTripper for requests to the catalog.
func (b *backfills) RoundTrip(r *http.Request) (*http.Response, error) {
	response, table, err := b.load(r)
	for table != nil && b.waitsFor(r, table) {
		if !wait.Sleep(r.Context(), backfillPause) {
			return nil, r.Context().Err()
		}
		response, table, err = b.load(r)
	}
	if table == nil {
		return response, err
	}

	if b.mayRestart() && b.views.Add(r.URL.Path, table) {
		b.endRun()
		<-r.Context().Done() // DuckDB must not go on meanwhile.
		return nil, errNewView
	}

	guarded, err := table.GuardedResponse()
	if err != nil {
		return nil, err
	}
	if b.mayRead(r, table.Guarded()) {
		b.warn(table.Explain(table.Guarded()...))
	}
	setBody(response, guarded)
	return response, nil
}

// load sends a request. table is nil unless that has loaded a table which awaits a backfill.
func (b *backfills) load(r *http.Request) (_ *http.Response, table *backfill.Table, _ error) {
	response, err := b.next.RoundTrip(r)
	if err != nil || !hasTable(r, response) {
		return response, nil, err
	}

	body, err := peekBody(response)
	if err != nil {
		return nil, nil, err
	}
	b.loaded(path.Base(r.URL.Path), body)

	if b.readsOnlyThePresent() {
		body, err = backfill.AsOf(body, b.began)
		if err != nil {
			return nil, nil, err
		}
		setBody(response, body)
	}

	table, err = backfill.Parse(body)
	if err != nil {
		return nil, nil, err
	}
	return response, table, nil
}

// waitsFor reports whether the statements would probably fail without the backfill, and have not waited too long for it.
func (b *backfills) waitsFor(r *http.Request, table *backfill.Table) bool {
	refused := table.Guarded()
	if b.mayRestart() && !b.views.Has(r.URL.Path) {
		refused = table.Unreadable()
	}
	if !b.readsOnlyThePresent() || !b.mayRead(r, refused) {
		return false
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	if _, hasBegun := b.deadlines[r.URL.Path]; !hasBegun {
		b.deadlines[r.URL.Path] = time.Now().Add(backfillPatience)
	}
	return time.Now().Before(b.deadlines[r.URL.Path])
}

// readsOnlyThePresent reports whether the statements are known, and may get a version that is newer than their transaction.
func (b *backfills) readsOnlyThePresent() bool {
	script, complete := b.sent.scriptWithViews()
	return complete && !script.ReadsHistory()
}

// mayRead guesses whether the statements read one of some columns of a requested table.
func (b *backfills) mayRead(r *http.Request, columns []string) bool {
	script, complete := b.sent.scriptWithViews()
	isNamed := script.Mentions(path.Base(r.URL.Path))
	return slices.ContainsFunc(columns, func(name string) bool {
		return !complete || (isNamed && (script.NamesColumn(name) || script.ReadsAllColumns()))
	})
}

// mayRestart reports whether a second run of DuckDB would give the same as the first, if that has just loaded a table.
func (b *backfills) mayRestart() bool {
	script, _ := b.sent.script()
	return b.session.Query != "" && script.IsOneQuery() && b.readsOnlyThePresent() && !b.sent.matches(standardInput)
}

// beginRun returns a context that ends with errNewView if DuckDB must be started again.
func (b *backfills) beginRun() context.Context {
	b.mu.Lock()
	defer b.mu.Unlock()
	ctx, restart := context.WithCancelCause(context.Background())
	b.restart = restart
	return ctx
}

func (b *backfills) endRun() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.restart(errNewView)
}
