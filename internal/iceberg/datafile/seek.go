package datafile

import (
	"context"
	"fmt"
	"sort"
)

// Place is where a row is, and when its record was written.
type Place struct {
	Offset, Position    int64
	Timestamp, AppendMs int64 // of the record, ms
}

// Seek describes a search by time.
type Seek struct {
	Offset  int64      // rows with lower offsets are skipped
	Ms      int64      // the earliest matching time
	Deleted *Positions // rows to skip
}

// SeekTime returns the row with the lowest offset whose record timestamp is at least s.Ms, or nil. It reads only the
// offset and time columns, and skips the pages that the file's statistics rule out.
func (f *File) SeekTime(ctx context.Context, src Source, s Seek) (*Place, error) {
	return f.seek(ctx, src, s, timestampColumn)
}

// SeekAppend is like SeekTime, but compares append times.
func (f *File) SeekAppend(ctx context.Context, src Source, s Seek) (*Place, error) {
	return f.seek(ctx, src, s, appendTimeColumn)
}

func (f *File) seek(ctx context.Context, src Source, s Seek, by int) (*Place, error) {
	if err := f.order(ctx, src); err != nil {
		return nil, fmt.Errorf("seek in data file: %w", err)
	}
	if f.unsorted {
		return f.seekUnsorted(ctx, src, s, by)
	}
	runs := f.sortedRuns()
	for i := sort.Search(len(runs), func(i int) bool { return runs[i].last >= s.Offset }); i < len(runs); i++ {
		for at := f.locate(&runs[i], s.Offset); at < runs[i].to; {
			place, next, err := f.seekStretch(ctx, src, s, by, at, runs[i].to)
			if err != nil {
				return nil, fmt.Errorf("seek in data file: %w", err)
			}
			if place != nil {
				return place, nil
			}
			at = next
		}
	}
	return nil, nil
}

func (f *File) seekUnsorted(ctx context.Context, src Source, s Seek, by int) (found *Place, err error) {
	q := Request{Offset: s.Offset, Bytes: scanBytes, Deleted: s.Deleted}
	for done := false; !done && found == nil && err == nil; {
		q.Offset, done, err = f.readUnsorted(ctx, src, q, func(r *Row) bool {
			timestampReached := by == timestampColumn && r.Timestamp >= s.Ms
			appendTimeReached := by == appendTimeColumn && r.AppendMs >= s.Ms
			if timestampReached || appendTimeReached {
				found = &Place{Offset: r.Offset, Position: r.Position, Timestamp: r.Timestamp, AppendMs: r.AppendMs}
			}
			return found == nil
		})
	}
	return found, err
}

// seekStretch searches the next page of the time column that may hold a match, within the positions [from, end).
func (f *File) seekStretch(
	ctx context.Context, src Source, s Seek, by int, from, end int64,
) (found *Place, next int64, err error) {
	g := f.groups[f.groupOf(from)]
	next = min(end, g.first+g.rows)
	if Millis(g.chunks[by].most) < s.Ms {
		return nil, next, nil
	}
	if err := g.findPages(ctx, src); err != nil {
		return nil, 0, err
	}
	pages := g.chunks[by].pages
	i := pageOf(pages, from-g.first)
	for i < len(pages) && Millis(pages[i].most) < s.Ms {
		i++
	}
	if i == len(pages) || g.first+pages[i].row >= next {
		return nil, next, nil
	}
	from = max(from, g.first+pages[i].row)
	if i+1 < len(pages) {
		next = min(next, g.first+pages[i+1].row)
	}
	found, err = g.seek(ctx, src, s, by, from, next)
	return found, next, err
}

// seek searches the file positions [from, to).
func (g *group) seek(ctx context.Context, src Source, s Seek, by int, from, to int64) (found *Place, _ error) {
	err := g.eachPlace(ctx, src, from, to, func(p Place) bool {
		ms := p.Timestamp
		if by == appendTimeColumn {
			ms = p.AppendMs
		}
		if p.Offset >= s.Offset && ms >= s.Ms && !s.Deleted.Has(p.Position) {
			found = new(p)
		}
		return found == nil
	})
	return found, err
}
