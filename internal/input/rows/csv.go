package rows

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"

	"github.com/korvet-io/korvet/internal/input/textfile"
	"github.com/korvet-io/korvet/internal/schema/codec"
)

const (
	sampleRows = 10_000
	maxColumns = 16_384 // as in Excel
)

var jsonStart = regexp.MustCompile(`^\s*\[?\s*\{\s*"`)

// CSV reads a file of delimited cells. The zero value finds out everything from the file, which needs a header.
type CSV struct {
	Delimiter   rune
	DecimalMark byte // '.' or ','
	DateOrder   DateOrder

	SkipLines  int  // at the start
	ExactStart bool // the header follows SkipLines, whatever it looks like
	NoHeader   bool
	Columns    []string // the names for a file with NoHeader; by default, they are numbered
	SkipNotes  bool

	TextColumns, NumberColumns, DateColumns []string
	MissingValues                           []string // cells that count as empty
	// Accepts returns the kinds that a schema takes for a column. It is nil without a schema.
	Accepts func(column string) codec.Kinds

	// Auto prepares the rows for a typed table: it converts the dates that have one reading, takes a database's NULL
	// for null and its t and f for booleans, and sends every integer of 64 bits as a number.
	Auto bool
	// Survey replaces the sample as the source of a typed table's types. It is nil for input that cannot be read again.
	Survey    *Survey
	surveying *Survey // collects the rows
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
	d, err := f.findDialect(sample, sink)
	if err != nil {
		return err
	}

	reader := newCellReader(text, d, sink)
	first, err := reader.next()
	if errors.Is(err, errQuote) {
		return fmt.Errorf("%w; the file may need another --delimiter, or --skip-lines", err)
	}
	if err != nil {
		return unlessEOF(err)
	}
	header, body, err := f.findHeader(first, d.parseSample(sample, sampleRows), sink)
	if err != nil {
		return atLine(first.line, err)
	}
	t, err := f.newTable(header, sink)
	if err != nil {
		return atLine(first.line, err)
	}
	t.learn(body, d.delimiter)

	if f.NoHeader {
		if err := t.send(first); err != nil {
			return err
		}
	}
	reader.parser.ReuseRecord = true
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

// findHeader returns the names of the columns, and the rows of the sample that hold data.
func (f CSV) findHeader(first row, sample []row, sink Sink) (header row, body []row, _ error) {
	switch {
	case f.NoHeader && len(f.Columns) > 0:
		return row{cells: f.Columns}, sample, nil
	case f.NoHeader:
		return numberedHeader(slices.Concat([]row{first}, sample[:min(len(sample), dialectRows)])), sample, nil
	}

	body = sample[min(1, len(sample)):]
	if f.ExactStart {
		return first, body, nil
	}
	if isPlainlyData(first, body[:min(len(body), dialectRows)]) {
		return row{}, nil, fmt.Errorf("the first row looks like data: %s; if this row is the header, pass --skip-lines %d",
			noHeaderAdvice, first.line-1)
	}
	warnOfHeader(first, sink)
	return first, body, nil
}

func unlessEOF(err error) error {
	if err == io.EOF {
		return nil
	}
	return err
}
