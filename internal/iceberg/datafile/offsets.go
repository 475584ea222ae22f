package datafile

import (
	"cmp"
	"context"
	"fmt"
)

// Offsets returns the file's lowest and highest offset, from its row group statistics. ok is false if the file has no
// such statistics or no rows.
func (f *File) Offsets() (least, most int64, ok bool) {
	for i, g := range f.groups {
		k := g.chunks[offsetColumn]
		if !k.bounded {
			return 0, 0, false
		}
		if i == 0 {
			least, most = k.least, k.most
		}
		least, most = min(least, k.least), max(most, k.most)
	}
	return least, most, len(f.groups) > 0
}

// EachOffset calls do for the rows with offsets in [from, to), in position order. It reads only the offset column of
// the row groups that may have such rows. It stops at the first error from do.
func (f *File) EachOffset(
	ctx context.Context, src Source, from, to int64, do func(position, offset int64) error,
) error {
	for _, g := range f.groups {
		if g.rows == 0 {
			continue
		}
		if k := g.chunks[offsetColumn]; k.bounded && (k.most < from || k.least >= to) {
			continue
		}
		var failed error
		err := g.findPages(ctx, src)
		if err == nil {
			err = g.eachOffset(ctx, src, func(row, offset int64) {
				if failed == nil && from <= offset && offset < to {
					failed = do(g.first+row, offset)
				}
			})
		}
		if err = cmp.Or(err, failed); err != nil {
			return fmt.Errorf("read offsets: %w", err)
		}
	}
	return nil
}
