package rows

import (
	"bufio"
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
)

// row is a CSV record, and the line on which it begins.
type row struct {
	line         int
	cells        []string
	nulls        []int // the positions of the cells that a database writes for null
	unterminated bool  // the input ends without a line end
}

// cellReader splits CSV into rows of UTF-8 cells, and skips those that are blank.
type cellReader struct {
	dialect
	sink   Sink
	lines  *lineFeeder
	parser *csv.Reader

	sawUTF8, sawWindows1252 bool // in a row with characters other than ASCII
}

func newCellReader(in io.Reader, d dialect, sink Sink) *cellReader {
	lines := &lineFeeder{in: bufio.NewReader(in), skip: d.skip, checkSize: sink.CheckSize}
	return &cellReader{dialect: d, sink: sink, lines: lines, parser: d.newParser(lines)}
}

// next returns io.EOF after the last row.
func (r *cellReader) next() (row, error) {
	for {
		r.lines.text = r.lines.text[:0]
		parser := r.parser
		cells, err := parser.Read()
		if r.lines.failure != nil {
			err = r.lines.failure // The parser may have blamed the incomplete line instead.
		}

		switch {
		case err == io.EOF:
			return row{}, err
		case errors.Is(err, csv.ErrBareQuote):
			parser, cells, err = r.parseBareQuotes()
		case errors.Is(err, csv.ErrQuote):
			err = errQuote
		}
		if err == nil {
			err = r.decode(cells)
		}
		if err != nil {
			return row{}, atLine(r.lines.start, err)
		}

		if filledWidth(cells) > 0 {
			nulls := findNulls(parser, r.lines.text, cells)
			return row{line: r.lines.start, cells: cells, nulls: nulls, unterminated: r.lines.ended}, nil
		}
	}
}

var errQuote = errors.New(`a quoted cell lacks its closing quote, or has a quote that is not doubled ("")`)

// parseBareQuotes reads the row again, and allows a quote within an unquoted cell, as in 5" disk. The parser's lazy mode
// cannot be used throughout, because it silently joins all rows after a quote that is not closed.
func (r *cellReader) parseBareQuotes() (*csv.Reader, []string, error) {
	text := bytes.TrimSuffix(r.lines.text, []byte("\n"))
	parser := r.newParser(bytes.NewReader(slices.Concat(text, []byte("\n\n"))))
	parser.LazyQuotes = true
	cells, err := parser.Read()

	passedRowEnd := parser.InputOffset() > int64(len(text)+1)
	if err != nil || passedRowEnd {
		return nil, nil, errQuote
	}
	return parser, cells, nil
}

// decode converts cells from Windows-1252, in which Excel saves CSV in Western countries, unless the file is UTF-8.
func (r *cellReader) decode(cells []string) error {
	text := r.lines.text
	isUTF8 := utf8.Valid(text)
	switch {
	case bytes.IndexByte(text, 0) >= 0:
		return errors.New("the row has a NUL byte, so the input is binary or changes its encoding: save it as CSV")
	case isUTF8 && utf8.RuneCount(text) == len(text):
		return nil
	case isUTF8 && r.sawWindows1252, !isUTF8 && r.sawUTF8:
		return errors.New("the input mixes UTF-8 with another encoding: save it as UTF-8")
	case isUTF8:
		r.sawUTF8 = true
		return nil
	}

	for i, cell := range cells {
		cells[i], _ = charmap.Windows1252.NewDecoder().String(cell) // It accepts every byte.
		if cells[i] != cell && !r.sawWindows1252 {
			r.sawWindows1252 = true
			r.sink.Warn("encoding", fmt.Sprintf("line %d is not UTF-8, so the input is read as Windows-1252; if %.40q "+
				"is wrong, save the file as UTF-8", r.lines.start, cells[i]))
		}
	}
	return nil
}

// filledWidth returns the number of cells up to the last that is not blank.
func filledWidth(cells []string) int {
	n := len(cells)
	for n > 0 && strings.TrimSpace(cells[n-1]) == "" {
		n--
	}
	return n
}

// lineFeeder gives the parser at most one line in each read, so that the parser never reads beyond its row. That is how
// it knows each row's text, and can bound its size.
type lineFeeder struct {
	in        *bufio.Reader
	skip      int // lines at the start that are not CSV
	checkSize func(int) error

	complete int    // lines read so far
	start    int    // the first line of the current row
	text     []byte // of the current row
	unread   []byte
	ended    bool
	failure  error
}

func (f *lineFeeder) Read(p []byte) (int, error) {
	for len(f.unread) == 0 {
		if f.ended || f.failure != nil {
			return 0, io.EOF
		}
		f.failure = f.fill()
	}

	n := copy(p, f.unread)
	f.unread = f.unread[n:]
	return n, nil
}

// fill reads a line, or a part of a long one.
func (f *lineFeeder) fill() error {
	part, err := f.in.ReadSlice('\n')
	if len(f.text) == 0 {
		f.start = f.complete + 1
		part = bytes.TrimPrefix(part, []byte("\ufeff")) // Each of several joined files may have a byte order mark.
		part = bytes.TrimPrefix(part, []byte("\n"))
	}

	switch {
	case err == nil:
		f.complete++
	case err == io.EOF:
		f.ended = true
		part = bytes.TrimSuffix(part, []byte("\x1a")) // DOS marks the end of a file with Ctrl-Z.
	case !errors.Is(err, bufio.ErrBufferFull):
		return err
	}
	if f.start <= f.skip {
		return nil
	}

	f.unread = part
	f.text = append(f.text, part...)
	err = f.checkSize(len(f.text))
	if err != nil && f.complete > f.start {
		return fmt.Errorf("a quote is still open on line %d, and %w", f.complete, err)
	}
	return err
}
