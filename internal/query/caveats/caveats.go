// Package caveats finds what in a table's rows can make a query mislead. The catalog sends the results to korvet's own
// SQL, where package flaws refuses the queries concerned, or package hints warns of them. See docs/adr/sql-command.md.
package caveats

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/iceberg/notices"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/overlay"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/util/lru"
)

const (
	cacheBytes = 4 << 20
	// findingBytes estimates the memory of what is known about one column or table.
	findingBytes = 256
	// sampleTimeout is how long a query may wait for a sample of a table's rows.
	sampleTimeout = 5 * time.Second
)

// Finder remembers what it has read of each table. It is safe for concurrent use.
type Finder struct {
	mu       sync.Mutex
	known    *lru.Cache[tableKey, *findings]
	searched *lru.Cache[searchKey, search]
}

type tableKey struct {
	location string
	live     bool
}

// findings is what a sample of a table's rows has shown. It is never modified once it is complete.
type findings struct {
	basis basis
	times map[int]timeText // by column id
}

// basis describes a table at the time of a sample.
type basis struct {
	schema int
	filled int // how many of the columns that may hold times have values
	rows   int64
}

// holdsFor reports whether a sample still stands for a table. A growing table is sampled each time that it doubles.
func (b basis) holdsFor(now basis) bool {
	sameColumns := b.schema == now.schema && b.filled == now.filled
	return sameColumns && b.rows <= now.rows && now.rows < 2*b.rows
}

// NewFinder returns a finder that has read nothing.
func NewFinder() *Finder {
	size := func(f *findings) int64 { return int64(findingBytes * (1 + len(f.times))) }
	searchSize := func(search) int64 { return 2 * findingBytes }
	return &Finder{
		known:    lru.New[tableKey](lru.Options[*findings]{MaxBytes: cacheBytes, Size: size}),
		searched: lru.New[searchKey](lru.Options[search]{MaxBytes: cacheBytes, Size: searchSize}),
	}
}

// Request names a version of a table, and what a query must know of it.
type Request struct {
	Table *tables.Table
	State *tables.State
	View  *overlay.Difference // nil for the copied table

	Format   typedcolumns.Format // the topic's
	Accepted []string            // likewise
	// Examine has the keys of the notices for which the query is about to be refused.
	Examine []string
	// Skipped is called with each failure that has cost only a warning or an example.
	Skipped func(error)
}

// Warnings returns the warnings about a table. They include every notice that refuses queries, unless it fails.
func (f *Finder) Warnings(ctx context.Context, r Request) ([]notices.Notice, error) {
	view := r.View
	if view == nil {
		view = overlay.Unchanged(r.State)
	}
	if len(view.Columns) == 0 {
		return nil, nil
	}
	files, err := r.Table.Files(ctx, r.State)
	if err != nil {
		return nil, err
	}

	facts := view.Facts
	if facts == nil {
		facts = tables.Explain(files, r.State, nil)
	}
	shown := newTable(r.Table, r.State, files, view)
	shown.facts = *facts
	shown.facts.Accepted = r.Accepted
	list := f.withExample(ctx, r, shown, shown.facts.Warnings())
	list = append(list, shown.conversionNotices(r.State)...)

	sampling, cancel := context.WithTimeout(ctx, sampleTimeout)
	defer cancel()
	found, err := f.findingsOf(sampling, tableKey{r.Table.Chain.Location, r.View != nil}, shown, shown.basisAt(r.State.Schema().ID))
	if err != nil {
		r.Skipped(fmt.Errorf("sample rows: %w", err))
		return list, nil
	}
	return append(list, found.notices(shown)...), nil
}

func (f *Finder) findingsOf(ctx context.Context, key tableKey, t *table, now basis) (*findings, error) {
	f.mu.Lock()
	found, known := f.known.Get(key)
	f.mu.Unlock()
	if known && found.basis.holdsFor(now) {
		return found, nil
	}

	found, err := t.examine(ctx)
	if err != nil {
		return nil, err
	}
	found.basis = now

	f.mu.Lock()
	defer f.mu.Unlock()
	f.known.Add(key, found)
	return found, nil
}

func (f *findings) notices(t *table) (list []notices.Notice) {
	for _, c := range t.columns {
		if text, found := f.times[c.ID]; found && !c.Declared() {
			list = append(list, text.notice(t, c))
		}
	}
	return list
}
