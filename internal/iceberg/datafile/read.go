package datafile

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"sort"
	"sync"

	"golang.org/x/sync/errgroup"
)

// Request configures a Read.
type Request struct {
	Offset int64 // rows with lower offsets are skipped
	Bytes  int   // the approximate size of one read, rounded up to whole pages
	Gap    int64 // ranges at most this many bytes apart are read in one request
	// SortBytes bounds the rows that one pass over an unsorted file holds; 0 means twice Bytes.
	SortBytes int
	// Deleted holds the rows to skip. It may be nil.
	Deleted *Positions
}

// Read passes the rows from q.Offset on to sink, in offset order, until sink returns false. It reads one stretch of the
// file, or more until it finds such a row. next is the offset to continue from, and done reports that the file has no
// more rows. A row and its bytes are valid only until sink returns.
func (f *File) Read(
	ctx context.Context, src Source, q Request, sink func(*Row) bool,
) (next int64, done bool, err error) {
	if err := f.order(ctx, src); err != nil {
		return q.Offset, false, fmt.Errorf("read data file: %w", err)
	}
	if f.unsorted {
		return f.readUnsorted(ctx, src, q, sink)
	}
	runs := f.sortedRuns()
	next = q.Offset
	for i := sort.Search(len(runs), func(i int) bool { return runs[i].last >= q.Offset }); i < len(runs); i++ {
		at := f.locate(&runs[i], q.Offset)
		for at < runs[i].to {
			var enough bool
			at, next, enough, err = f.readStretch(ctx, src, q, at, runs[i].to, sink)
			if err != nil {
				return next, false, fmt.Errorf("read data file: %w", err)
			}
			if enough || next > q.Offset {
				return next, !enough && at == runs[i].to && i == len(runs)-1, nil
			}
		}
	}
	return next, true, nil
}

// sortedRuns returns the file's runs in offset order. It is valid after order.
func (f *File) sortedRuns() []sortedRun {
	if f.runs == nil {
		return []sortedRun{{first: math.MinInt64, last: math.MaxInt64, from: 0, to: f.rows}}
	}
	return f.runs
}

// locate returns the position at which to start reading a run for an offset: the first row of a page that lies wholly
// within the run, or else the run's first row.
func (f *File) locate(p *sortedRun, offset int64) int64 {
	at := p.from
	for i := f.groupOf(p.from); i < len(f.groups) && f.groups[i].first < p.to; i++ {
		g := f.groups[i]
		pages := g.chunks[offsetColumn].pages
		before := at
		n := sort.Search(len(pages), func(n int) bool {
			end := g.rows
			if n+1 < len(pages) {
				end = pages[n+1].row
			}
			beginsAboveOffset := g.first+pages[n].row >= p.from && pages[n].least > offset
			return g.first+end > p.to || beginsAboveOffset
		})
		if n > 0 {
			at = max(at, g.first+pages[n-1].row)
		}
		if at == before && g.first > before {
			break
		}
	}
	return at
}

// groupOf returns the index of the row group that holds a position.
func (f *File) groupOf(position int64) int {
	return max(sort.Search(len(f.groups), func(i int) bool { return f.groups[i].first > position })-1, 0)
}

// readStretch reads one stretch of the positions [from, end), and passes its rows from q.Offset on to sink. at is the
// position at which it stopped, and enough reports that sink returned false.
func (f *File) readStretch(
	ctx context.Context, src Source, q Request, from, end int64, sink func(*Row) bool,
) (at, next int64, enough bool, err error) {
	next = q.Offset
	g := f.groups[f.groupOf(from)]
	if err := g.findPages(ctx, src); err != nil {
		return from, next, false, err
	}
	to := min(g.stretch(from-g.first, q.Bytes), end-g.first)
	parts, err := fetch(ctx, src, g.ranges(from-g.first, to), q.Gap)
	if err != nil {
		return from, next, false, err
	}
	rows, err := newRows(g, parts, from-g.first, to)
	if err != nil {
		return from, next, false, err
	}
	defer rows.close()
	for {
		row, err := rows.next()
		if err != nil {
			return from, next, false, err
		}
		if row == nil {
			return g.first + to, next, false, nil
		}
		row.Position += g.first
		if row.Offset < next {
			if row.Offset >= q.Offset {
				return from, next, false, fmt.Errorf("%w: offset %d after %d", ErrCorrupt, row.Offset, next-1)
			}
			continue
		}
		if !q.Deleted.Has(row.Position) && !sink(row) {
			return row.Position, row.Offset, true, nil
		}
		next = row.Offset + 1
	}
}

// stretch returns the row at which a read that starts at from should end, so that it covers about the given bytes of
// the largest column. If the file was opened with typed columns, which may be many, the bytes apply to all columns
// together.
func (g *group) stretch(from int64, bytes int) int64 {
	pages := g.largest.pages
	if len(g.chunks) > fixedLeaves {
		bytes = int(float64(bytes) * g.largestShare())
	}
	first := pageOf(pages, from)
	for i := first; i < len(pages)-1; i++ {
		if pages[i].end-pages[first].start >= int64(bytes) {
			return pages[i+1].row
		}
	}
	return g.rows
}

func pageOf(pages []page, row int64) int {
	return sort.Search(len(pages), func(i int) bool { return pages[i].row > row }) - 1
}

type span struct{ from, to int64 }

// ranges lists the bytes that hold the rows [from, to), of all columns but the partition's.
func (g *group) ranges(from, to int64) []span {
	list := make([]span, 0, 2*len(g.chunks))
	for _, k := range g.chunks {
		if k != nil && k.leaf.id != PartitionID {
			list = k.spans(list, from, to)
		}
	}
	slices.SortFunc(list, func(a, b span) int { return cmp.Compare(a.from, b.from) })
	return list
}

// spans appends the bytes of a column that hold the rows [from, to), and its dictionary.
func (k *chunk) spans(list []span, from, to int64) []span {
	if k.dictionary > k.start {
		list = append(list, span{k.start, k.dictionary})
	}
	return append(list, span{k.pages[pageOf(k.pages, from)].start, k.pages[pageOf(k.pages, to-1)].end})
}

// fetch reads the ranges concurrently. It combines those that are at most gap bytes apart into one request.
func fetch(ctx context.Context, src Source, list []span, gap int64) ([]part, error) {
	var parts []part
	for i := 0; i < len(list); {
		s := list[i]
		for i++; i < len(list) && list[i].from-s.to <= gap; i++ {
			s.to = max(s.to, list[i].to)
		}
		parts = append(parts, part{off: s.from, data: getBuffer(s.to - s.from)})
	}
	if len(parts) == 1 {
		return parts, src.ReadRange(ctx, parts[0].data, parts[0].off)
	}
	all, ctx := errgroup.WithContext(ctx)
	for _, p := range parts {
		all.Go(func() error { return src.ReadRange(ctx, p.data, p.off) })
	}
	return parts, all.Wait()
}

// bufferPool recycles read buffers.
var bufferPool = sync.Pool{New: func() any { return new([]byte) }}

// Only buffers between these sizes are pooled.
const (
	minPooledBuffer = 64 << 10
	maxPooledBuffer = 8 << 20
)

func getBuffer(n int64) []byte {
	if n < minPooledBuffer || n > maxPooledBuffer {
		return make([]byte, n)
	}
	used := bufferPool.Get().(*[]byte)
	if int64(cap(*used)) < n {
		return make([]byte, n, n+n/4)
	}
	return (*used)[:n]
}

// recycle returns read buffers to the pool. They must not be used afterwards.
func recycle(parts []part) {
	for i := range parts {
		if b := parts[i].data; len(b) >= minPooledBuffer && len(b) <= maxPooledBuffer {
			bufferPool.Put(&b)
		}
	}
}
