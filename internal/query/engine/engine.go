// Package engine runs read-only SQL on the broker's tables, in confined DuckDB processes. A query is untrusted code.
// See docs/adr/sql-api.md.
package engine

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"time"

	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/query/install"
	"github.com/korvet-io/korvet/internal/query/result"
	"github.com/korvet-io/korvet/internal/query/schedule"
	"github.com/korvet-io/korvet/internal/query/spool"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/audit"
)

// Limits bound the queries on one broker.
type Limits struct {
	TimeoutMs       int64 `json:"timeout_ms"`
	StreamTimeoutMs int64 `json:"stream_timeout_ms"`
	MaxRows         int   `json:"max_rows"`
	MaxBytes        int64 `json:"max_bytes" doc:"Of a result's rows, as JSON."`
	MemoryBytes     int64 `json:"memory_bytes" doc:"Of all running queries together."`
	SpillBytes      int64 `json:"spill_bytes" doc:"Of one query's temporary files."`
	Concurrent      int   `json:"concurrent"`
}

func (l Limits) timeout() time.Duration { return time.Duration(l.TimeoutMs) * time.Millisecond }

func (l Limits) streamTimeout() time.Duration {
	return time.Duration(l.StreamTimeoutMs) * time.Millisecond
}

// Settings configures an Engine. Its functions must be safe for concurrent use.
type Settings struct {
	Limits
	DuckDBDir string // see install.Find
	SpillDir  string // gets a folder for each process
	Namespace string // of the copied tables
	// Catalog serves the paths below endpoint.ServedCatalog, with that prefix stripped, and Files those below
	// endpoint.Files. Both must apply the rights of the security.Caller in a request's context.
	Catalog, Files http.Handler
	// PinLive loads the live tables among some names together. Requests to Catalog with the context that it returns get
	// those versions. With an error the context is still valid, but the tables may show different moments.
	PinLive func(ctx context.Context, names []string) (context.Context, error)
	// PinnedSerial returns the number of the version of a table that PinLive has put into a context, or 0 if it has put none.
	// Versions with one number give every query the same result.
	PinnedSerial func(ctx context.Context, name string) uint64
	// MayRead reports whether the caller in a context may read all of some live tables.
	MayRead func(ctx context.Context, names []string) bool
	// CheckStore sends the tables' store one request. Its error names the store.
	CheckStore func(ctx context.Context) error
	// Taken returns how much of MemoryBytes the broker itself needs at present.
	Taken func() int64
	// SpareDisk returns how many more bytes SpillDir may take. Below zero, queries that have spilled are stopped.
	SpareDisk func() int64
	// Throttle counts processor time and a result's bytes against a caller's quotas, and returns how long the caller
	// must pause. It must not block.
	Throttle func(caller security.Caller, cpu time.Duration, bytes int) time.Duration
	// Observe records a query, whose outcome is "ok" or a Kind. It must not block.
	Observe func(outcome string, took time.Duration)
	Log     *slog.Logger
	// Audit gets every query. It may be nil.
	Audit *audit.Log
}

// Query is a request for one result.
type Query struct {
	Text string
	// Parameters is a JSON array for the placeholders ? and $1, or an object for $name. It may be empty.
	Parameters json.RawMessage
	// MaxRows, up to Limits.MaxRows, lets Run cut the result off. With 0, a result is whole or an error.
	MaxRows int
	// Translation takes the place of Text and Parameters, if Text is not in DuckDB's SQL. It may be nil.
	Translation *Translation
	Views       Views
	// IsInternal marks a query that the broker runs for its own purposes. It is neither audited nor counted.
	IsInternal bool
	// MayRunLong gives the query of a cursor the time of a stream, however late its first row comes.
	MayRunLong bool
}

// Engine is safe for concurrent use. It has no process or goroutine until the first query.
type Engine struct {
	settings  Settings
	scheduler *schedule.Scheduler
	pool      pool
	jobs      jobs
	sizes     *recentSizes
	answers   *answers
	columns   *columnCache
	store     storeWatch
	spools    *spool.Store // has the rows that cursors have not read yet

	listingTimeout time.Duration // for loading the tables whose columns a query lists
}

// New returns an engine, which must be closed.
func New(s Settings) *Engine {
	e := &Engine{settings: s, scheduler: schedule.New(s.Concurrent)}
	e.sizes = newRecentSizes()
	e.answers = newAnswers(s.MemoryBytes / answerShare)
	e.columns = newColumnCache()
	e.listingTimeout = s.timeout() / 2
	e.store.check = s.CheckStore
	e.pool.settings = &e.settings
	e.spools = spool.NewStore(spool.Settings{MemoryBytes: 2 * s.MaxBytes, DiskBytes: s.SpillBytes, Dir: s.SpillDir, SpareDisk: s.SpareDisk})
	return e
}

// Close stops all queries, and waits for their processes to end.
func (e *Engine) Close() {
	e.jobs.stopAll(errClosed)
	e.pool.close()
}

// Limits returns the limits of the settings.
func (e *Engine) Limits() Limits { return e.settings.Limits }

// Namespace returns the namespace of the tables that a query names without one.
func (e *Engine) Namespace() string { return e.settings.Namespace + endpoint.LiveSuffix }

// CheckInstalled returns an error that says how to install DuckDB, if it is missing.
func (e *Engine) CheckInstalled() error {
	_, err := install.Find(e.settings.DuckDBDir)
	return err
}

// Run runs a query with the rights of the security.Caller in ctx, and stops it when ctx ends. It either calls deliver
// or returns an *Error. A query counts as running until deliver returns, which bounds the memory of results.
func (e *Engine) Run(ctx context.Context, q Query, deliver func(*result.Table)) error {
	return e.run(ctx, q, &heldResult{deliver: deliver})
}

// output is the way in which a result reaches the caller.
type output interface {
	// fetch runs a query that has been checked and bound.
	fetch(x *execution, columns []result.Column) error
	// finish is called after a successful fetch, when the session is free but the query still holds its slots.
	finish(took time.Duration)
	// isStream reports whether the caller gets the result while the query runs.
	isStream() bool
	// hasBegun reports whether the caller has got a part of the result, so that the query cannot be run again.
	hasBegun() bool
}

func (e *Engine) run(ctx context.Context, q Query, out output) (err error) {
	j := newJob(ctx, q, out)
	defer func() { e.audit(j, err) }()
	defer j.stop(nil)
	e.jobs.add(j)
	defer e.jobs.remove(j)

	if err := CheckText(q.Text); err != nil {
		return e.report(j, err)
	}
	if err := e.runOrShare(j); err != nil {
		return e.report(j, err)
	}
	return nil
}

// deliver ends a query whose output has its result.
func (e *Engine) deliver(j *job) {
	j.yield()
	e.observe(j, "ok")
	j.output.finish(time.Since(j.began))
}

// RecordRefused counts and audits a query that has failed before it had a translation.
func (e *Engine) RecordRefused(ctx context.Context, q Query, cause error) {
	j := newJob(ctx, q, &feed{})
	defer j.stop(nil)
	if _, isOwn := errors.AsType[*Error](cause); !isOwn {
		cause = failure(Invalid, "%v", cause)
	}
	e.audit(j, e.report(j, cause))
}

// report records a failed query, and returns its error as an *Error. It does not log the query, which may hold
// personal data.
func (e *Engine) report(j *job, err error) error {
	known, ok := errors.AsType[*Error](cmp.Or(context.Cause(j.ctx), err))
	switch {
	case ok:
	case j.ctx.Err() != nil:
		known = errCanceled
	default:
		known = failure(Failed, "%v", err)
		e.settings.Log.Warn("cannot run a query", "principal", j.caller.Principal, "error", err)
	}

	e.observe(j, string(known.Kind))
	return known
}

func (e *Engine) observe(j *job, outcome string) {
	if !j.IsInternal {
		e.settings.Observe(outcome, time.Since(j.began))
	}
}
