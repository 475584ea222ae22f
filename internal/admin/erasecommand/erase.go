// Package erasecommand is korvet tables erase. It has package erasure remove the bytes of a table's deleted rows, and
// then finds and reports the places that may still hold them.
package erasecommand

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/tables/expunge"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/operations/erasure"
)

// The places that may hold erased rows after the worker has finished, or while it has not.
const (
	PlaceWorker       = "worker"
	PlaceRecords      = "records"
	PlaceCheck        = "check"
	PlaceUnreadable   = "unreadable"
	PlaceTombstones   = "tombstones"
	PlaceDeleteEvents = "delete-events"
	PlaceColumns      = "columns"
	PlaceRefs         = "refs"
	PlaceL0           = "l0"
	PlaceStore        = "store"
	PlaceRedisFiles   = erasure.PlaceRedisFiles
	PlaceDeadLetters  = "dead-letters"
	PlaceMirror       = "mirror"
	PlaceViews        = "views"
)

// Acceptable lists the places that an operator may declare to be dealt with.
var Acceptable = []string{
	PlaceRecords, PlaceCheck, PlaceUnreadable, PlaceTombstones, PlaceDeleteEvents, PlaceColumns, PlaceRefs, PlaceL0,
	PlaceStore, PlaceRedisFiles, PlaceDeadLetters, PlaceMirror, PlaceViews,
}

// correctTheCheck is the advice for a search that could not have matched.
const correctTheCheck = "correct --filter or --search, and repeat the command; if the topic has no such record, " +
	"give --accept " + PlaceCheck

// repeatForLonger is the advice for a command that was stopped.
const repeatForLonger = "repeat it, if need be with a longer --timeout"

// Remainder is a place that may still hold erased rows.
type Remainder struct {
	Place    string `json:"place"`
	View     string `json:"view,omitempty"` // the materialized view that has it; empty for the topic itself
	What     string `json:"what"`
	Ends     string `json:"ends"`               // how it ends
	EndsMs   int64  `json:"ends_at,omitempty"`  // about when, if it ends by itself
	Where    string `json:"where,omitempty"`    // SQL that selects the first maxNamedRows rows
	Accepted bool   `json:"accepted,omitempty"` // it does not count against Report.Complete
}

// Report is the state of an erasure.
type Report struct {
	Topic       string        `json:"topic"`
	Views       []string      `json:"views"` // the materialized views that were erased with it
	Complete    bool          `json:"complete"`
	RequestedMs int64         `json:"requested"` // it covers the rows that were deleted before
	Stage       expunge.Stage `json:"stage"`
	Rewritten   int           `json:"files_rewritten"`
	Deleted     int           `json:"files_deleted"`
	RedisFiles  []string      `json:"redis_rewritten"` // the servers whose files on disk were written anew
	Searched    bool          `json:"searched"`        // the table's records were compared with Options.Searches
	Proven      bool          `json:"search_proven"`   // each has matched where rows were deleted
	Remaining   []Remainder   `json:"remaining"`
	Backups     []string      `json:"backups"` // the places with backups, which an erasure does not reach
}

// Options adjust an erasure.
type Options struct {
	Grace    time.Duration // for running queries
	Accept   []string      // of Acceptable
	Searches []Search      // none of which may match
	Progress func(string)
}

// Target is a topic with its table, and what surrounds them.
type Target struct {
	erasure.Client
	Topics []*metadata.Topic // all, with resolved settings
	Store  objstore.Store
	Folder string // the namespace's, in the store
	// Servers returns the Redis servers that hold records, primaries first.
	Servers              func(context.Context) ([]erasure.Server, error)
	UploadEpoch, L0Grace time.Duration
	Backups              []metadata.BackupTarget

	// Views are the materialized views that may hold values from the table, each after those that it uses.
	Views []View
}

// Run requests an erasure and waits for it. If ctx ends first, the worker continues, and the report says how far it is.
func (t *Target) Run(ctx context.Context, o Options) (*Report, error) {
	r := &Report{Topic: t.Topic.Name, Views: []string{}, RedisFiles: []string{}, Remaining: []Remainder{}, Backups: []string{}}
	for _, target := range t.Backups {
		r.Backups = append(r.Backups, target.String())
	}

	own := &survey{Target: t, options: &o, checks: newChecks(o.Searches), report: r}
	proceed, err := own.trySearch(ctx)
	if !proceed {
		return r, err
	}
	all := append([]*survey{own}, own.refreshViews(ctx)...)

	// The workers erase all tables side by side.
	for _, s := range all {
		if err := s.request(ctx); err != nil {
			return nil, err
		}
	}
	for _, s := range all {
		if isDone, err := s.await(ctx); !isDone {
			return r, err
		}
	}

	err = own.run(ctx, all[1:])
	if ctx.Err() != nil {
		own.add(PlaceWorker, "the command was stopped before it had checked the table and rewritten Redis's files",
			repeatForLonger)
		return r, nil
	}
	if err != nil {
		return nil, err
	}

	r.conclude(o.Accept)
	for _, s := range all {
		if err := s.recordEnd(ctx); err != nil {
			return r, err
		}
	}
	return r, nil
}

func (s *survey) request(ctx context.Context) error {
	e, logEnds, err := s.Request(ctx, s.options.Grace)
	s.erasure = &e
	s.logEnds = logEnds
	return err
}

// await reports whether the worker has done its part.
func (s *survey) await(ctx context.Context) (isDone bool, _ error) {
	o := s.options
	state, failure := s.Await(ctx, s.erasure, o.Grace, o.Progress)

	// If the request has joined an earlier erasure too late, a second one follows.
	if state != nil && !s.erasure.Covers(state, s.logEnds, len(o.Searches) > 0) {
		if err := s.request(ctx); err != nil {
			return false, err
		}
		state, failure = s.Await(ctx, s.erasure, o.Grace, o.Progress)
	}

	e, r := s.erasure, s.report
	if !s.isView {
		r.RequestedMs = cmp.Or(e.SinceMs, e.RequestedMs)
	}
	r.Stage = e.Stage
	r.Rewritten += e.Rewritten
	r.Deleted += e.Deleted

	s.state = state
	if state == nil {
		s.add(PlaceWorker, erasure.DescribeStage(e, failure),
			"the storage worker continues by itself; repeat the command to wait for it, if need be with a longer --timeout")
	}
	return state != nil, nil
}

// conclude decides whether an erasure is complete.
func (r *Report) conclude(accepted []string) {
	r.Complete = true
	for i := range r.Remaining {
		left := &r.Remaining[i]
		left.Accepted = slices.Contains(accepted, left.Place)
		r.Complete = r.Complete && left.Accepted
	}
}

// recordEnd stores the report's verdict in the table.
func (s *survey) recordEnd(ctx context.Context) (err error) {
	x := expunge.Steps{Table: s.Table}
	if s.report.Complete {
		err = x.Close(ctx, *s.erasure)
	} else {
		err = x.Save(ctx, 0, s.erasure, nil) // for its FirstCut
	}

	// After a conflict, the next erasure of the same deletions only counts from an earlier time.
	if err != nil && !errors.Is(err, expunge.ErrReplaced) && !errors.Is(err, chain.ErrConflict) {
		return fmt.Errorf("record the end of the erasure: %w", err)
	}
	return nil
}
