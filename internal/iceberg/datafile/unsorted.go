package datafile

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"unsafe"
)

// An engine may sort a file by another column. Such a file is read in several passes, each of which keeps one range of
// offsets, so that memory does not grow with the file.

// minSortBytes is the least memory that a pass uses for rows.
const minSortBytes = 256 << 10

// lowestRows keeps the rows with the lowest offsets that fit into a budget.
type lowestRows struct {
	rows          []*Row
	bytes, budget int
	last          int64 // rows with higher offsets are not kept
}

func (l *lowestRows) add(r *Row) {
	kept := *r
	kept.Key = bytes.Clone(r.Key)
	kept.Value = bytes.Clone(r.Value)
	kept.Headers = bytes.Clone(r.Headers)
	kept.Cells = slices.Clone(r.Cells)
	for i, c := range kept.Cells {
		kept.Cells[i] = c.clone()
	}
	l.rows = append(l.rows, &kept)
	l.bytes += r.weight()
	if l.bytes <= l.budget {
		return
	}
	l.sort()
	for n := len(l.rows) - 1; n > 0 && l.bytes > l.budget/4*3; n-- {
		l.bytes -= l.rows[n].weight()
		l.last = l.rows[n-1].Offset
		l.rows = slices.Delete(l.rows, n, n+1)
	}
}

func (l *lowestRows) sort() {
	slices.SortFunc(l.rows, func(a, b *Row) int { return cmp.Compare(a.Offset, b.Offset) })
}

func (r *Row) weight() int {
	return int(unsafe.Sizeof(*r)) + len(r.Key) + len(r.Value) + len(r.Headers) + cellsWeight(r.Cells)
}

func cellsWeight(cells []Cell) (n int) {
	for _, c := range cells {
		n += int(unsafe.Sizeof(c)) + len(c.Bytes) + cellsWeight(c.Items)
	}
	return n
}

// readUnsorted is Read with one pass over an unsorted file.
func (f *File) readUnsorted(
	ctx context.Context, src Source, q Request, sink func(*Row) bool,
) (next int64, done bool, err error) {
	lowest := lowestRows{budget: max(cmp.Or(q.SortBytes, 2*q.Bytes), minSortBytes), last: math.MaxInt64}
	for _, g := range f.groups {
		for from, to := int64(0), int64(0); from < g.rows; from = to {
			to = g.stretch(from, q.Bytes)
			if least, most := g.bounds(offsetColumn, from, to); most < q.Offset || least > lowest.last {
				continue
			}
			if err := lowest.scan(ctx, src, q, g, from, to); err != nil {
				return q.Offset, false, fmt.Errorf("read data file: %w", err)
			}
		}
	}
	lowest.sort()
	next = q.Offset
	for _, row := range lowest.rows {
		if row.Offset < next {
			return next, false, fmt.Errorf("read data file: %w: duplicate offset %d", ErrCorrupt, row.Offset)
		}
		if !q.Deleted.Has(row.Position) && !sink(row) {
			return row.Offset, false, nil
		}
		next = row.Offset + 1
	}
	return next, lowest.last == math.MaxInt64, nil
}

// scan considers the rows [from, to) of a row group.
func (l *lowestRows) scan(ctx context.Context, src Source, q Request, g *group, from, to int64) error {
	parts, err := fetch(ctx, src, g.ranges(from, to), q.Gap)
	if err != nil {
		return err
	}
	rows, err := newRows(g, parts, from, to)
	if err != nil {
		return err
	}
	defer rows.close()
	for {
		row, err := rows.next()
		if row == nil {
			return err
		}
		row.Position += g.first
		if row.Offset >= q.Offset && row.Offset <= l.last {
			l.add(row)
		}
	}
}
