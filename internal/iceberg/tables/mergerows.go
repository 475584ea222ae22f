package tables

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
)

// mergeRead sizes the reads of a data file to a few pages.
var mergeRead = datafile.Request{Bytes: 1 << 20, Gap: 256 << 10}

// mergeMemory is shared by a merge's open files, for reading and sorting. In addition, each holds one page of every
// column.
const mergeMemory = 32 << 20

// mergedRows yields the rows of several files in offset order. A row is valid until the next one is requested.
type mergedRows struct {
	waiting     []*rowCursor // files not yet opened, sorted by first offset
	open        []*rowCursor
	last        int64
	from        int64 // the first offset to yield
	until       int64 // the first offset not to yield; 0 means no limit
	headEnd     int64 // copyTo returns once, after the first row at or above this offset; 0 means never
	begun       bool
	keepRepeats bool       // yield every row of a repeated offset, not only the first
	head        *rowCursor // the cursor whose row peek returned
	err         error
	yield       func() bool // optional: ends the rows early, at a point where no file is partly read
	yielded     bool
}

// UnreadableError names a data file that is missing, corrupt or denied, as opposed to an unavailable store.
type UnreadableError struct {
	Location string
	Err      error
}

func (e *UnreadableError) Error() string { return e.Location + ": " + e.Err.Error() }
func (e *UnreadableError) Unwrap() error { return e.Err }

// rowCursor reads one file.
type rowCursor struct {
	file *File
	row  *datafile.Row
	next func() (*datafile.Row, bool)
	stop func()
}

// mergeRows opens a group's files, without the deleted rows.
func (fr *fileReader) mergeRows(ctx context.Context, g *mergeGroup, deleted rowSets) *mergedRows {
	m := &mergedRows{}
	q := mergeRead
	q.SortBytes = mergeMemory / maxOverlapping(g.files)
	q.Bytes = min(q.Bytes, q.SortBytes/4)
	for _, f := range g.files {
		m.addFile(&f, fr.rows(ctx, &f, deleted[f.Location], q, g.cells.columnsFor(&f), &m.err))
	}
	return m
}

// maxOverlapping returns the most files that are open at once, and at least 1. files is sorted by first offset.
func maxOverlapping(files []File) int {
	most := 1
	var lasts []int64
	for _, f := range files {
		lasts = append(slices.DeleteFunc(lasts, func(last int64) bool { return last < f.First }), f.Last)
		most = max(most, len(lasts))
	}
	return most
}

// addFile adds a file and its rows. Files must be added in order of first offset.
func (m *mergedRows) addFile(f *File, rows iter.Seq[*datafile.Row]) {
	c := &rowCursor{file: f}
	c.next, c.stop = iter.Pull(rows)
	m.waiting = append(m.waiting, c)
}

// Rows calls do for the undeleted rows of one partition's files, which must be sorted by first offset. It yields each
// offset once and in order, even if files overlap. A row is valid until do returns.
func (t *Table) Rows(ctx context.Context, all *Files, of []File, do func(*datafile.Row) error) error {
	return t.RowsWithCells(ctx, all, of, StoredCells{}, do)
}

// RowsWithCells is Rows for a caller that looks at values below the log start, which may have been dropped.
func (t *Table) RowsWithCells(
	ctx context.Context, all *Files, of []File, cells StoredCells, do func(*datafile.Row) error,
) error {
	if len(of) == 0 {
		return nil
	}
	g := &mergeGroup{partition: of[0].Partition, files: of, cells: cells}
	deleted, err := t.reader.deletedRows(ctx, all, g)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	rows := t.reader.mergeRows(ctx, g, deleted)
	defer rows.stop()
	return rows.each(do)
}

// each calls do for the remaining rows.
func (m *mergedRows) each(do func(*datafile.Row) error) error {
	for {
		row, err := m.peek()
		if err != nil || row == nil {
			return err
		}
		if err := do(row); err != nil {
			return err
		}
		m.take()
	}
}

// rows yields a data file's undeleted rows in offset order, with the cells of the typed columns. It stores an error in
// failed unless that already holds one.
func (fr *fileReader) rows(
	ctx context.Context, f *File, deleted *datafile.Positions, q datafile.Request, typed []datafile.Column,
	failed *error,
) iter.Seq[*datafile.Row] {
	location, size := f.Location, f.Bytes
	src := fr.object(location)
	return func(yield func(*datafile.Row) bool) {
		d, err := datafile.OpenTyped(ctx, src, size, typed)
		q := q // each iteration starts from the first row
		q.Deleted = deleted
		stopped := false
		read := int64(0)
		for done := false; err == nil && !done && !stopped; {
			q.Offset, done, err = d.Read(ctx, src, q, func(r *datafile.Row) bool {
				read++
				stopped = !yield(r)
				return !stopped
			})
		}
		if err == nil && !stopped && read+deleted.Count() != d.Rows() { // no row may be lost, whatever an engine wrote
			err = fmt.Errorf("%w: read %d rows and %d are deleted, but the file has %d",
				datafile.ErrCorrupt, read, deleted.Count(), d.Rows())
		}
		switch {
		case err == nil || *failed != nil:
		case errors.Is(classifyReadError(err), ErrRefused):
			*failed = &UnreadableError{Location: location, Err: err}
		default:
			*failed = fmt.Errorf("%s: %w", location, err)
		}
	}
}

// peek returns the next row without advancing, or nil at the end.
func (m *mergedRows) peek() (*datafile.Row, error) {
	for m.head == nil && m.err == nil {
		if !m.yielded && len(m.open) == 0 && m.yield != nil {
			m.yielded = m.yield()
		}
		if m.yielded {
			return nil, nil
		}
		if len(m.waiting) > 0 && (len(m.open) == 0 || m.waiting[0].file.First <= m.least().row.Offset) {
			c := m.waiting[0]
			m.waiting = m.waiting[1:]
			if m.advance(c) {
				m.open = append(m.open, c)
			}
			continue
		}
		if len(m.open) == 0 {
			return nil, nil
		}
		m.head = m.least()
		offset := m.head.row.Offset
		repeated := m.begun && !m.keepRepeats && offset <= m.last
		tooEarly := m.from > 0 && offset < m.from
		if repeated || tooEarly {
			m.take()
		}
	}
	if m.err != nil {
		return nil, m.err
	}
	if m.until > 0 && m.head.row.Offset >= m.until {
		return nil, nil
	}
	return m.head.row, nil
}

func (m *mergedRows) least() *rowCursor {
	least := m.open[0]
	for _, c := range m.open[1:] {
		if c.row.Offset < least.row.Offset {
			least = c
		}
	}
	return least
}

// advance reads a cursor's next row.
func (m *mergedRows) advance(c *rowCursor) bool {
	row, ok := c.next()
	c.row = row
	return ok
}

// take moves past the row that peek returned.
func (m *mergedRows) take() {
	c := m.head
	m.head = nil
	m.last = max(m.last, c.row.Offset)
	m.begun = true
	if m.advance(c) {
		return
	}
	for i := range m.open {
		if m.open[i] == c {
			m.open = append(m.open[:i], m.open[i+1:]...)
			return
		}
	}
}

// copyTo writes rows until enough returns true or none are left.
func (m *mergedRows) copyTo(w rowWriter, enough func() bool) error {
	for !enough() {
		row, err := m.peek()
		if err != nil || row == nil {
			return err
		}
		if err := w.Write(row); err != nil {
			return err
		}
		m.take()
		if m.headEnd > 0 && m.last >= m.headEnd {
			m.headEnd = 0
			break
		}
	}
	return nil
}

func (m *mergedRows) stop() {
	for _, c := range append(m.waiting, m.open...) {
		c.stop()
	}
}
