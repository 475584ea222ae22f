package datafile

import (
	"context"
	"fmt"
	"slices"
)

// RowsAt calls do with the rows at some positions, which must be ascending. It reads only the pages that hold them, and
// combines ranges that are at most gap bytes apart into one request. A row is valid until do returns.
func (f *File) RowsAt(ctx context.Context, src Source, positions []int64, gap int64, do func(*Row)) error {
	for len(positions) > 0 {
		if positions[0] < 0 || positions[0] >= f.rows {
			return fmt.Errorf("read data file: %w: no row %d among %d", ErrCorrupt, positions[0], f.rows)
		}
		g := f.groups[f.groupOf(positions[0])]
		if err := g.findPages(ctx, src); err != nil {
			return fmt.Errorf("read data file: %w", err)
		}

		pageEnd := g.first + g.stretch(positions[0]-g.first, 0)
		inPage, _ := slices.BinarySearch(positions, pageEnd)
		if err := g.rowsAt(ctx, src, positions[:inPage], gap, do); err != nil {
			return fmt.Errorf("read data file: %w", err)
		}
		positions = positions[inPage:]
	}
	return nil
}

// rowsAt is RowsAt for positions that are close enough to be read together.
func (g *group) rowsAt(ctx context.Context, src Source, positions []int64, gap int64, do func(*Row)) error {
	from := positions[0] - g.first
	to := positions[len(positions)-1] - g.first + 1
	parts, err := fetch(ctx, src, g.ranges(from, to), gap)
	if err != nil {
		return err
	}
	defer recycle(parts)

	rows, err := newRows(g, parts, from, to)
	if err != nil {
		return err
	}
	defer rows.close()

	for len(positions) > 0 {
		row, err := rows.next()
		if err != nil {
			return err
		}
		row.Position += g.first
		if row.Position == positions[0] {
			do(row)
			positions = positions[1:]
		}
	}
	return nil
}
