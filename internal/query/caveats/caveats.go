// Package caveats finds what in a table's rows can make a query mislead. The catalog sends the results to korvet's own
// SQL, where package flaws refuses the queries concerned, or package hints warns of them. See docs/adr/sql-command.md.
package caveats

import (
	"context"
	"sync"

	"github.com/korvet-io/korvet/internal/iceberg/notices"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/overlay"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/util/lru"
)

const (
	cacheBytes = 4 << 20
	// searchBytes estimates the memory of what is known about one file.
	searchBytes = 512
	readBytes   = 64 << 10
)

// Finder remembers what it has read of each table. It is safe for concurrent use.
type Finder struct {
	mu       sync.Mutex
	searched *lru.Cache[searchKey, search]
}

// NewFinder returns a finder that has read nothing.
func NewFinder() *Finder {
	size := func(search) int64 { return searchBytes }
	return &Finder{searched: lru.New[searchKey](lru.Options[search]{MaxBytes: cacheBytes, Size: size})}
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
	// Skipped is called with each failure that has cost only an example.
	Skipped func(error)
}

// Findings are what a query must know of a table.
type Findings struct {
	Warnings []notices.Notice // with every notice that refuses queries
	Verbatim notices.Verbatim
}

// Find examines a table.
func (f *Finder) Find(ctx context.Context, r Request) (Findings, error) {
	view := r.View
	if view == nil {
		view = overlay.Unchanged(r.State)
	}
	if len(view.Columns) == 0 {
		return Findings{}, nil
	}
	files, err := r.Table.Files(ctx, r.State)
	if err != nil {
		return Findings{}, err
	}

	facts := view.Facts
	if facts == nil {
		facts = tables.Explain(files, r.State, nil)
	}
	shown := newTable(r.Table, files, view)
	shown.facts = *facts
	shown.facts.Accepted = r.Accepted
	return Findings{f.withExample(ctx, r, shown, shown.facts.Warnings()), shown.facts.Verbatim(!r.State.HasDroppedValues())}, nil
}
