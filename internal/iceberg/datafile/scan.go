package datafile

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
)

// scanBytes is the approximate size of one read while scanning a file.
const scanBytes = 1 << 20

// findPages locates a row group's pages by scanning the columns that have no page index. It does so only once.
func (g *group) findPages(ctx context.Context, src Source) error {
	g.findMu.Lock()
	defer g.findMu.Unlock()
	if g.found {
		return nil
	}
	for i, k := range g.chunks {
		if k == nil || k.pages != nil || k.leaf.id == PartitionID {
			continue
		}
		var found []page
		s := scan{chunk: k, src: src, at: k.start, data: k.start}
		if err := s.pages(ctx, g.rows, func(p page) error {
			found = append(found, p)
			return nil
		}); err != nil {
			return fmt.Errorf("column %d: %w", i, err)
		}
		k.pages, k.dictionary = found, s.data
	}
	g.found = true
	return nil
}

// scan walks the pages of a column, with a window of it in memory.
type scan struct {
	*chunk
	src    Source
	all    bool         // decode every page, even if it is not needed to count rows
	loaded func() error // optional: called after each data page is decoded
	window part
	at     int64
	data   int64 // where data pages begin
	column column
}

// bytes returns at least n bytes from the scan's position, or fewer at the end of the column.
func (s *scan) bytes(ctx context.Context, n int64) ([]byte, error) {
	n = min(n, s.end-s.at)
	if have := s.window.off + int64(len(s.window.data)); s.at < s.window.off || s.at+n > have {
		size := min(max(n, scanBytes), s.end-s.at)
		if int64(cap(s.window.data)) < size {
			s.window.data = make([]byte, size)
		}
		s.window = part{off: s.at, data: s.window.data[:size]}
		if err := s.src.ReadRange(ctx, s.window.data, s.at); err != nil {
			return nil, err
		}
	}
	return s.window.data[s.at-s.window.off:], nil
}

// pages calls each for every page. A page that continues the previous page's last row is merged into that page.
func (s *scan) pages(ctx context.Context, rows int64, each func(page) error) error {
	if err := s.column.open(s.chunk, nil, nil); err != nil {
		return err
	}
	row, pending := int64(0), unbounded
	pending.row = -1
	for s.at < s.end {
		begin := s.at
		h, err := s.next(ctx)
		if err != nil {
			return err
		}
		if h.kind == pageDictionary && pending.row < 0 {
			s.data = s.at
		}
		isData := h.kind == pageData || h.kind == pageDataV2
		if !isData || h.values == 0 {
			continue
		}
		p, n, begins := s.page(&h)
		if begins {
			if pending.row >= 0 {
				err = each(pending)
			}
			pending = p
			pending.row, pending.start = row, begin
		} else if pending.row < 0 {
			err = fmt.Errorf("%w: the first page begins within a row", ErrCorrupt)
		}
		if err != nil {
			return err
		}
		pending.end = s.at
		row += n
		if row > rows {
			break
		}
	}
	if row != rows || pending.row < 0 {
		return fmt.Errorf("%w: %d rows instead of %d", ErrCorrupt, row, rows)
	}
	return each(pending)
}

// next reads a page's header. It also decodes int64 pages for their bounds, and list pages to count their rows.
func (s *scan) next(ctx context.Context) (pageHeader, error) {
	h, size, err := s.header(ctx)
	if err != nil {
		return h, err
	}
	whole := int64(size) + h.stored
	if whole > s.end-s.at {
		return h, fmt.Errorf("%w: page of %d bytes, but only %d remain", ErrCorrupt, whole, s.end-s.at)
	}
	if s.all || s.leaf.kind == kindInt64 || s.leaf.maxRep > 0 {
		b, err := s.bytes(ctx, whole)
		if err != nil {
			return h, err
		}
		s.column.body = b[:whole]
		err = s.column.load()
		if err == nil && s.loaded != nil {
			err = s.loaded()
		}
		if err != nil && err != io.EOF { // io.EOF follows a dictionary page
			return h, err
		}
	}
	s.at += whole
	return h, nil
}

// header reads the next page header, and grows the window if the header does not fit.
func (s *scan) header(ctx context.Context) (pageHeader, int, error) {
	for n := int64(16 << 10); ; n *= 4 {
		b, err := s.bytes(ctx, n)
		if err != nil {
			return pageHeader{}, 0, err
		}
		h, size, err := readPageHeader(b)
		if err == nil || size > 0 || int64(len(b)) >= s.end-s.at || n > maxTail {
			return h, size, err
		}
	}
}

// page returns the bounds of the page just read, the number of rows that begin in it, and whether it starts with a new
// row.
func (s *scan) page(h *pageHeader) (p page, rows int64, begins bool) {
	p = unbounded
	rows, begins = h.values, true
	switch {
	case s.leaf.maxRep > 0:
		rows = 0
		for _, r := range s.column.repeats {
			if r == 0 {
				rows++
			}
		}
		begins = s.column.repeats[0] == 0
	case s.leaf.kind == kindInt64 && s.leaf.required:
		p.least, p.most = slices.Min(s.column.numbers), slices.Max(s.column.numbers)
	}
	return p, rows, begins
}

// sortedRun is a sequence of rows with rising offsets, whose offset range contains no other row of the file.
type sortedRun struct {
	first, last int64 // offsets
	from, to    int64 // positions
}

// maxRuns is how many sorted runs a file may have before it is read as unsorted.
const maxRuns = 4096

// order finds the sorted runs of an engine's file, because engines do not sort when they merge files.
func (f *File) order(ctx context.Context, src Source) error {
	f.orderMu.Lock()
	defer f.orderMu.Unlock()
	if f.ordered {
		return nil
	}
	var runs []sortedRun
	for _, g := range f.groups {
		if err := g.findPages(ctx, src); err != nil {
			return err
		}
		if err := g.eachOffset(ctx, src, func(row, offset int64) {
			if n := len(runs); n > 0 && offset > runs[n-1].last {
				runs[n-1].last, runs[n-1].to = offset, g.first+row+1
				return
			}
			if len(runs) <= maxRuns {
				runs = append(runs, sortedRun{offset, offset, g.first + row, g.first + row + 1})
			}
		}); err != nil {
			return err
		}
	}
	slices.SortFunc(runs, func(a, b sortedRun) int { return cmp.Compare(a.first, b.first) })
	f.unsorted = len(runs) > maxRuns
	for i := 1; i < len(runs); i++ {
		f.unsorted = f.unsorted || runs[i-1].last >= runs[i].first
	}
	if len(runs) > 1 && !f.unsorted {
		f.runs = runs
	}
	f.ordered = true
	return nil
}

// eachOffset reads the offsets of a row group, a window at a time.
func (g *group) eachOffset(ctx context.Context, src Source, do func(row, offset int64)) error {
	k := g.chunks[offsetColumn]
	var c column
	for first := 0; first < len(k.pages); {
		last := first
		for last+1 < len(k.pages) && k.pages[last+1].end-k.pages[first].start <= scanBytes {
			last++
		}
		to := g.rows
		if last+1 < len(k.pages) {
			to = k.pages[last+1].row
		}
		parts, err := fetch(ctx, src, k.spans(nil, k.pages[first].row, to), scanBytes)
		if err != nil {
			return err
		}
		if err := c.begin(k, parts, k.pages[first].row, to); err != nil {
			return err
		}
		for row := k.pages[first].row; row < to; row++ {
			if err := c.ready(); err != nil {
				return err
			}
			do(row, c.int())
		}
		first = last + 1
	}
	return nil
}
