package rows

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/cli/textfile"
	"github.com/korvet-io/korvet/internal/config/units"
	"github.com/korvet-io/korvet/internal/schema/codec"
)

const (
	sampleRows = 10_000
	maxColumns = 16_384 // as in Excel
)

// totalLabels begin the rows that spreadsheets add below a table.
var totalLabels = []string{"total", "totals", "grand total", "subtotal", "sum"}

var jsonStart = regexp.MustCompile(`^\s*\[?\s*\{\s*"`)

// CSV reads a file whose first row names its columns. The zero value finds out everything from the file.
type CSV struct {
	Delimiter                  rune
	DecimalMark                byte // '.' or ','
	SkipLines                  int  // above the header
	TextColumns, NumberColumns []string
	// Accepts returns the kinds that a schema takes for a column. It is nil without a schema.
	Accepts func(column string) codec.Kinds
}

// Read sends each row to the sink. It stops at the first bad one, after all rows above it.
func (f CSV) Read(in io.Reader, sink Sink) error {
	text, err := textfile.Decode(in)
	if err != nil {
		return err
	}
	sample, text := takeSample(text, f.SkipLines+2)
	if jsonStart.Match(sample) {
		return errors.New("the input is JSON, which needs --format documents")
	}
	d, err := dialect{delimiter: f.Delimiter, skip: f.SkipLines}.complete(sample)
	if err != nil {
		return err
	}

	reader := newCellReader(text, d, sink)
	header, err := reader.next()
	if err != nil {
		return unlessEOF(err)
	}
	t, err := f.newTable(header, sink)
	if err != nil {
		return atLine(header.line, err)
	}
	t.learn(d.parseSample(sample, sampleRows), d.delimiter)

	for {
		next, err := reader.next()
		if err != nil {
			return unlessEOF(err)
		}
		if err := t.send(next); err != nil {
			return err
		}
	}
}

func unlessEOF(err error) error {
	if err == io.EOF {
		return nil
	}
	return err
}

// table converts the rows below a header.
type table struct {
	header  row
	columns []column
	sink    Sink
	started bool   // a row was sent
	object  []byte // is reused for each row
}

func (f CSV) newTable(header row, sink Sink) (*table, error) {
	if len(header.cells) > maxColumns {
		return nil, fmt.Errorf("the header has more than %d columns", maxColumns)
	}

	names := columnNames(header, sink.Warn)
	for _, name := range slices.Concat(f.TextColumns, f.NumberColumns) {
		if !slices.Contains(names, name) {
			return nil, fmt.Errorf("the header has no column %q, but %.200s", name, strings.Join(names, ", "))
		}
	}

	t := &table{header: header, sink: sink}
	for i, name := range names {
		c := column{name: name, unnamed: units.Trim(header.cells[i]) == "", warn: sink.Warn, mark: f.DecimalMark}
		switch {
		case slices.Contains(f.TextColumns, name):
			c.stated = codec.Text | codec.Null
		case slices.Contains(f.NumberColumns, name):
			c.stated = codec.Number | codec.Null
		case f.Accepts != nil:
			c.stated = f.Accepts(name)
		}
		t.columns = append(t.columns, c)
	}
	return t, nil
}

// columnNames gives each column a distinct name.
func columnNames(header row, warn func(kind, text string)) (names []string) {
	cells := header.cells
	if filledWidth(cells) == 1 {
		cells = cells[:1] // A spreadsheet pads a title with empty cells, and the rows below it must not fit.
	}
	taken := map[string]bool{}
	for _, cell := range cells {
		taken[units.Trim(cell)] = true
	}

	uses := map[string]int{}
	for i, cell := range cells {
		written := units.Trim(cell)
		base := cmp.Or(written, "column_"+strconv.Itoa(i+1))
		name := base
		for uses[name] > 0 || (name != written && taken[name]) {
			uses[base] = max(uses[base], 1) + 1
			name = base + "_" + strconv.Itoa(uses[base])
		}
		uses[name] = 1
		names = append(names, name)

		if looksNumeric(written) {
			warn("header", fmt.Sprintf("line %d is taken for the header, although %.40q is a number", header.line, written))
		} else if written != "" && name != written {
			warn("name "+written, fmt.Sprintf("the header repeats %q, so column %d is called %q", written, i+1, name))
		}
	}
	return names
}

// learn finds the columns' decimal marks and kinds from the first rows, which begin with the header.
func (t *table) learn(sample []row, delimiter rune) {
	sample = slices.DeleteFunc(sample, func(r row) bool { return r.line == t.header.line || t.repeatsHeader(r) })
	if bad := slices.IndexFunc(sample, func(r row) bool { return t.checkWidth(r) != nil }); bad >= 0 {
		sample = sample[:bad]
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
		c := &t.columns[i]
		c.assumedMark = assumed
		if c.stated == 0 {
			c.learn(sample, i)
		}
	}
}

// repeatsHeader recognizes where a second file was appended.
func (t *table) repeatsHeader(r row) bool {
	return len(t.columns) > 1 && slices.Equal(r.cells, t.header.cells)
}

// checkWidth allows a row to differ from the header only in blank cells at its end.
func (t *table) checkWidth(r row) error {
	advice := "put quotes around a cell that contains the delimiter"
	switch {
	case len(r.cells) < filledWidth(t.header.cells):
		advice = "an empty cell needs its delimiter too"
	case filledWidth(r.cells) <= len(t.columns):
		return nil
	case !t.started:
		advice += ", or " + skipAdvice
	}
	return fmt.Errorf("the number of cells is %d, but %d in the header: %s", len(r.cells), len(t.columns), advice)
}

func (t *table) send(r row) error {
	if t.repeatsHeader(r) {
		t.sink.Warn("repeated header", fmt.Sprintf("line %d repeats the header, and is skipped", r.line))
		return nil
	}
	if err := t.checkWidth(r); err != nil {
		return atLine(r.line, err)
	}

	t.object = append(t.object[:0], '{')
	for i, cell := range r.cells[:min(len(r.cells), len(t.columns))] {
		value, err := t.columns[i].convert(r.line, cell)
		if err != nil {
			return atLine(r.line, err)
		}
		if value != nil {
			t.object = appendMember(t.object, t.columns[i].name, value)
		}
	}

	isLabel := func(label string) bool { return strings.EqualFold(label, r.cells[0]) }
	if t.started && slices.ContainsFunc(totalLabels, isLabel) {
		t.sink.Warn("total", fmt.Sprintf("line %d is sent like any row, although it may be a total of others", r.line))
	}

	t.started = true
	return t.sink.Row(r.line, slices.Concat(t.object, []byte("}")))
}
