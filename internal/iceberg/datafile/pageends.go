package datafile

import (
	"fmt"

	"github.com/korvet-io/korvet/internal/iceberg/pagewriter"
)

// This file decides where a Writer's pages and row groups end. See docs/adr/data-files.md.

const (
	// vectorRows is how many rows DuckDB reads at a time. It computes on a dictionary's indexes only if all of them come
	// from one page, so the pages of typed columns end at multiples of this within their row group.
	vectorRows = 2048
	// batchRows is how many rows are written between checks of the size of each column's page. It divides vectorRows.
	batchRows = 512
	// openPages limits the open pages of all typed columns together, in units of Options.PageBytes.
	openPages = 16
	// smallPageBytes is the size of a page that is compressed within a time slice, and so needs no turn. If each column
	// queued for one, all writers would wait together while processors were idle.
	smallPageBytes = 64 << 10
)

// endDuePages ends what the last row has filled: the row group, the pages of the fixed columns, or single pages.
func (w *Writer) endDuePages() error {
	if w.page < w.options.PageBytes {
		if w.groupRows%batchRows != 0 {
			return nil
		}
		return w.endLargePages()
	}

	w.page = 0
	if err := w.endPages(w.columns[:fixedLeaves]); err != nil {
		return err
	}

	// Typed cells repeat the records, so they count toward a row group only by the memory that they take.
	if max(w.rowGroup, w.file.BufferedBytes()) >= w.options.RowGroupBytes {
		return w.endRowGroup()
	}
	return w.endLargePages()
}

// endLargePages ends the full pages of typed columns at a multiple of vectorRows. To bound memory, it ends pages at other
// rows if they are well above their size, as those of long texts or of very many headers or list elements are.
func (w *Writer) endLargePages() error {
	oversize := 2*w.options.PageBytes + 64<<10
	if err := w.endPagesOfSize(w.columns[:fixedLeaves], oversize); err != nil {
		return err
	}

	size := oversize
	if w.groupRows%vectorRows == 0 {
		size = w.options.PageBytes
	}

	typed := w.columns[fixedLeaves:]
	open := 0
	for _, c := range typed {
		open += c.PageBytes()
	}
	if open >= openPages*size {
		return w.endPages(typed)
	}
	return w.endPagesOfSize(typed, size)
}

func (w *Writer) endRowGroup() error {
	if err := w.endPages(w.columns); err != nil {
		return err
	}

	w.rowGroup = 0
	w.groupRows = 0
	if err := w.file.EndRowGroup(); err != nil {
		return fmt.Errorf("write row group: %w", err)
	}
	return nil
}

func (w *Writer) endPages(columns []*pagewriter.Column) error { return w.endPagesOfSize(columns, 0) }

// endPagesOfSize ends the pages that have at least the given bytes.
func (w *Writer) endPagesOfSize(columns []*pagewriter.Column, bytes int) error {
	for _, c := range columns {
		if c.PageBytes() < bytes {
			continue
		}
		if err := w.endPage(c); err != nil {
			return err
		}
		c.Shrink()
	}
	return nil
}

// endPage ends a column's page. That happens in memory: nothing is written before the row group ends.
func (w *Writer) endPage(c *pagewriter.Column) (err error) {
	if c.PageBytes() <= smallPageBytes {
		w.sliceBegan = w.options.Turns.yieldIfDue(w.sliceBegan)
		return c.EndPage()
	}

	w.options.Turns.Do(func() { err = c.EndPage() })
	return err
}
