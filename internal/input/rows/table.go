package rows

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/config/units"
	"github.com/korvet-io/korvet/internal/schema/codec"
)

const notesAdvice = "--skip-notes leaves out the rows that have only text in their first cell"

// table converts the rows below a header.
type table struct {
	options CSV
	header  row
	width   int // of the header, without blank cells at its end
	columns []column
	sink    Sink
	object  []byte // is reused for each row

	started, sawShortRow bool
}

func (f CSV) newTable(header row, sink Sink) (*table, error) {
	if len(header.cells) > maxColumns {
		return nil, fmt.Errorf("the header has more than %d columns", maxColumns)
	}

	names := columnNames(header, sink.Warn)
	for _, name := range slices.Concat(f.TextColumns, f.NumberColumns, f.DateColumns) {
		if !slices.Contains(names, name) {
			return nil, fmt.Errorf("the header has no column %q, but %.200s", name, strings.Join(names, ", "))
		}
	}

	t := &table{options: f, header: header, width: filledWidth(header.cells), sink: sink}
	for i, name := range names {
		c := f.newColumn(name, sink)
		c.unnamed = units.Trim(header.cells[i]) == ""
		t.columns = append(t.columns, c)
	}
	return t, nil
}

func (f CSV) newColumn(name string, sink Sink) column {
	c := column{name: name, label: append(appendString(nil, name), ':'), sink: sink, mark: f.DecimalMark}
	c.takesLongs = f.Auto
	c.keepsKind = f.Auto && f.Survey == nil && f.surveying == nil

	beforeTime := byte(' ') // as in SQL's literals, with which the text is compared
	if f.Accepts != nil {
		c.stated = f.Accepts(name)
		beforeTime = 'T'
	}

	switch {
	case slices.Contains(f.TextColumns, name):
		c.stated = codec.Text | codec.Null
	case slices.Contains(f.NumberColumns, name):
		c.stated = codec.Number | codec.Null
	case slices.Contains(f.DateColumns, name):
		c.stated = cmp.Or(c.stated, codec.Time|codec.Null)
		c.dates = &dateColumn{orders: cmp.Or(f.DateOrder, anyOrder), beforeTime: beforeTime}
	}
	return c
}

// learn finds the columns' decimal marks and kinds from the first rows below the header.
func (t *table) learn(sample []row, delimiter rune) {
	sample = slices.DeleteFunc(sample, func(r row) bool { return t.repeatsHeader(r) || t.skipsNote(r) })
	if bad := slices.IndexFunc(sample, func(r row) bool { return t.checkWidth(r) != nil }); bad >= 0 {
		sample = sample[:bad]
	}
	for _, r := range sample {
		t.clearMissing(r)
	}

	shown := map[byte]bool{}
	for i := range t.columns {
		c := &t.columns[i]
		c.commaIsList = delimiter == ',' && c.stated == 0
		if c.stated == 0 || c.stated.Has(codec.Number) {
			c.learnMark(sample, i)
			shown[c.mark] = true
		}
	}

	// Spreadsheets use semicolons where the decimal mark is a comma. There, 1.5 in one column may be a code, and does not
	// show what 1.500 means in another. With tabs or a single column, only the cells can tell.
	commaSeparated := delimiter == ',' && len(t.columns) > 1
	suggestsPoint := commaSeparated || (shown['.'] && delimiter != ';')
	var assumed byte
	if shown[','] && !shown['.'] {
		assumed = ','
	} else if !shown[','] && suggestsPoint {
		assumed = '.'
	}

	for i := range t.columns {
		t.columns[i].assumedMark = assumed
		t.learnColumn(sample, i)
	}
	t.warnOfNullText(sample...)
}

func (t *table) learnColumn(sample []row, index int) {
	c := &t.columns[index]
	switch {
	case c.stated == 0 && t.options.Auto && t.options.surveying == nil:
		c.learnForAuto(sample, index, t.options.find(sample, index))
		return
	case c.stated == 0:
		c.learn(sample, index)
	case c.dates != nil:
		c.dates.learn(sample, index)
	}
	c.advise(sample, index)
}

// repeatsHeader recognizes where a second file was appended.
func (t *table) repeatsHeader(r row) bool {
	return len(t.columns) > 1 && slices.Equal(r.cells, t.header.cells)
}

// isNote reports whether a row has only text in its first cell, like a footnote or the heading of a section.
func (t *table) isNote(r row) bool {
	if t.width < 2 || filledWidth(r.cells) != 1 {
		return false
	}
	return !isValue(strings.TrimSpace(r.cells[0]))
}

func (t *table) skipsNote(r row) bool { return t.options.SkipNotes && t.isNote(r) }

// checkWidth allows extra cells that are blank, and short rows unless they are more likely something else.
func (t *table) checkWidth(r row) error {
	advice := "put quotes around a cell that contains the delimiter"
	switch {
	case len(r.cells) == 1 && t.isNote(r):
		advice = "if the row is data, end it with a delimiter; " + notesAdvice
	case len(r.cells) <= len(t.columns), filledWidth(r.cells) <= len(t.columns):
		return nil
	case t.options.NoHeader:
		advice += ", or name all columns with --columns"
	case !t.started:
		advice += fmt.Sprintf("; %s; if it lacks a name, replace it with --skip-lines %d --columns", skipAdvice, r.line-1)
	}
	return fmt.Errorf("the number of cells is %d, but %d in the header: %s", len(r.cells), len(t.columns), advice)
}

// pad gives a short row empty cells.
func (t *table) pad(r *row) error {
	if len(r.cells) >= t.width {
		return nil
	}
	if !t.sawShortRow {
		if r.unterminated {
			return errors.New("the last row lacks cells and a line end, so the input may be cut off; " +
				"if it is complete, add the line end")
		}
		t.sink.Warn("short", fmt.Sprintf("line %d has %d of the header's %d cells; in such rows, the last columns are "+
			"read as empty", r.line, len(r.cells), t.width))
	}

	t.sawShortRow = true
	r.cells = append(r.cells, make([]string, t.width-len(r.cells))...)
	return nil
}

// clearMissing empties the cells that the user has named as missing values, and for a typed table a database's nulls.
func (t *table) clearMissing(r row) {
	if t.options.Auto {
		for _, i := range r.nulls {
			r.cells[i] = ""
		}
	}

	for _, missing := range t.options.MissingValues {
		for i, cell := range r.cells {
			if strings.TrimSpace(cell) == missing {
				r.cells[i] = ""
			}
		}
	}
}

func (t *table) send(r row) error {
	if t.repeatsHeader(r) {
		t.sink.Warn("repeated header", fmt.Sprintf("line %d repeats the header, and is skipped", r.line))
		return nil
	}
	if t.skipsNote(r) {
		return nil
	}
	mayBeNote := t.width > 2 && t.isNote(r)
	if err := t.convert(r); err != nil {
		if mayBeNote && len(r.cells) > 1 {
			err = fmt.Errorf("%w; %s", err, notesAdvice)
		}
		return atLine(r.line, err)
	}

	if mayBeNote {
		t.sink.Warn("note", fmt.Sprintf("line %d is sent like any row, although it may be a note; %s", r.line, notesAdvice))
	} else if t.started && isTotal(r) {
		t.sink.Warn("total", fmt.Sprintf("line %d is sent like any row, although it may be a total of others", r.line))
	}

	t.started = true
	return t.sink.Row(r.line, bytes.Clone(t.object))
}

// convert writes a row's JSON to t.object.
func (t *table) convert(r row) error {
	if err := t.checkWidth(r); err != nil {
		return err
	}
	if err := t.pad(&r); err != nil {
		return err
	}
	t.clearMissing(r)

	object := append(t.object[:0], '{')
	for i, cell := range r.cells[:min(len(r.cells), len(t.columns))] {
		c := &t.columns[i]
		labeled := append(object, c.label...)
		filled, err := c.appendCell(labeled, r.line, cell)
		if err != nil {
			return err
		}
		if len(filled) > len(labeled) {
			object = append(filled, ',')
		}
	}
	t.object = append(bytes.TrimSuffix(object, []byte(",")), '}')

	t.warnOfNullText(r)
	if survey := t.options.surveying; survey != nil {
		survey.add(t, r)
	}
	return nil
}
