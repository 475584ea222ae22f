// Package caveats finds what in a table's rows can make a query mislead. The catalog sends the results to korvet's own
// SQL, where package hints shows those that a query touches. See docs/adr/sql-command.md.
package caveats

import (
	"context"
	"fmt"
	"sync"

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
)

// Finder remembers what it has read of each table. It is safe for concurrent use.
type Finder struct {
	mu    sync.Mutex
	known *lru.Cache[tableKey, *findings]
}

type tableKey struct {
	location string
	live     bool
}

// findings is what a sample of a table's rows has shown. It is never modified once it is complete.
type findings struct {
	basis    basis
	times    map[int]timeText // by column id
	defaults map[int]string   // by column id: the default that older rows lack, in SQL
}

// basis describes a table at the time of a sample.
type basis struct {
	schema int
	filled int // how many columns have values
	rows   int64
}

// holdsFor reports whether a sample still stands for a table. A growing table is sampled each time that it doubles.
func (b basis) holdsFor(now basis) bool {
	sameColumns := b.schema == now.schema && b.filled == now.filled
	return sameColumns && b.rows <= now.rows && now.rows < 2*b.rows
}

// NewFinder returns a finder that has read nothing.
func NewFinder() *Finder {
	size := func(f *findings) int64 { return int64(findingBytes * (1 + len(f.times) + len(f.defaults))) }
	return &Finder{known: lru.New[tableKey](lru.Options[*findings]{MaxBytes: cacheBytes, Size: size})}
}

// Warnings returns the warnings about a version of a table, or about its live table if view is not nil. It omits the
// misfits of a live table, whose metadata has them already. After an error, it returns those that it has found so far.
func (f *Finder) Warnings(
	ctx context.Context, t *tables.Table, s *tables.State, view *overlay.Difference,
) (list []notices.Notice, _ error) {
	key := tableKey{t.Chain.Location, view != nil}
	if view == nil {
		view = overlay.Unchanged(s)
	}
	if len(view.Columns) == 0 {
		return nil, nil
	}

	files, err := t.Files(ctx, s)
	if err != nil {
		return nil, err
	}
	if !key.live {
		list = tables.Explain(files, s).Warnings()
	}

	shown := newTable(t, s, files, view)
	list = append(list, shown.conversionNotices(s)...)
	for reason, n := range shown.unfilled {
		if n > 0 {
			list = append(list, notices.Unfilled(shown.topic, typedcolumns.Reason(reason)))
		}
	}

	found, err := f.findingsOf(ctx, key, shown)
	if err != nil {
		return list, fmt.Errorf("sample rows: %w", err)
	}
	return append(list, found.notices(shown)...), nil
}

func (f *Finder) findingsOf(ctx context.Context, key tableKey, t *table) (*findings, error) {
	f.mu.Lock()
	found, known := f.known.Get(key)
	f.mu.Unlock()
	if known && found.basis.holdsFor(t.basis) {
		return found, nil
	}

	found, err := t.examine(ctx)
	if err != nil {
		return nil, err
	}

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
		if literal, found := f.defaults[c.ID]; found {
			list = append(list, defaultNotice(c, literal))
		}
	}
	return list
}
