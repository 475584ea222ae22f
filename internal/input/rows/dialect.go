package rows

import (
	"bytes"
	"cmp"
	"encoding/csv"
	"fmt"
	"io"
	"regexp"
	"slices"
)

// delimiters are the ones that are recognized. The earlier of two that fit equally well is the less likely in a cell.
const delimiters = "\t;,|"

// dialectRows is how many rows decide on the delimiter.
const dialectRows = 100

const skipAdvice = "if the header is further down, leave out the lines above it with --skip-lines"

// sepLine is the line with which a file tells Excel its delimiter.
var sepLine = regexp.MustCompile(`^"?(?i:sep)=([\t -~])"?[,;\t]*\n`)

// dialect says how a file's rows are divided into cells.
type dialect struct {
	delimiter rune
	padded    bool // spaces follow each delimiter
	skip      int  // lines before the header
}

func (d dialect) newParser(in io.Reader) *csv.Reader {
	parser := csv.NewReader(in)
	parser.Comma = d.delimiter
	parser.TrimLeadingSpace = d.padded
	parser.FieldsPerRecord = -1
	return parser
}

// parseSample returns up to limit rows. It stops at a bad one, which is reported when its turn comes.
func (d dialect) parseSample(sample []byte, limit int) (rows []row) {
	quiet := Sink{CheckSize: func(int) error { return nil }, Warn: func(string, string) {}}
	reader := newCellReader(bytes.NewReader(sample), d, quiet)
	for len(rows) < limit {
		next, err := reader.next()
		if err != nil {
			break
		}
		rows = append(rows, next)
	}
	return rows
}

// findDialect finds what the user has not stated.
func (f CSV) findDialect(sample []byte, sink Sink) (d dialect, err error) {
	d = dialect{delimiter: f.Delimiter, skip: f.SkipLines}
	if stated := sepLine.FindSubmatch(sample); stated != nil {
		d.delimiter = cmp.Or(d.delimiter, rune(stated[1][0]))
		d.skip = max(d.skip, 1)
	}
	candidates := string(d.delimiter)
	if d.delimiter == 0 {
		candidates = delimiters
		d.delimiter, err = d.guessDelimiter(sample)
	}

	if !f.ExactStart && !f.NoHeader {
		if titled := d.belowTitles(sample, candidates); titled != d {
			sink.Warn("title", fmt.Sprintf("line %d is taken for the header, and the lines above it are left out; "+
				"--skip-lines chooses another", titled.skip+1))
			d = titled
			err = nil
		}
	}

	// The parser would also take a tab for padding, and so drop empty cells.
	if rows := d.parseSample(sample, 1); len(rows) > 0 && d.delimiter > ' ' {
		later := rows[0].cells[1:]
		isTight := func(name string) bool { return name == "" || name[0] != ' ' }
		d.padded = len(later) > 0 && !slices.ContainsFunc(later, isTight)
	}
	return d, err
}

// belowTitles returns the dialect that skips the file's titles, or d if it has none. It tries each of the candidate
// delimiters, because a title does not show which one the file has.
func (d dialect) belowTitles(sample []byte, candidates string) dialect {
	best := d
	bestFits := 0
	plain := d.parseSample(sample, dialectRows)
	isDivided := len(plain) > 0 && len(plain[0].cells) > 1 && countFits(plain) > len(plain)/2
	if isDivided {
		candidates = string(d.delimiter)
	}

	for _, d.delimiter = range candidates {
		rows := d.parseSample(sample, dialectRows)
		titles := countTitles(rows)
		if fits := countFits(rows[titles:]); titles > 0 && fits > bestFits {
			best = dialect{delimiter: d.delimiter, skip: rows[titles].line - 1}
			bestFits = fits
		}
	}
	return best
}

// countFits counts the rows that have as many cells as the first.
func countFits(rows []row) (fits int) {
	for _, r := range rows {
		if len(r.cells) == len(rows[0].cells) {
			fits++
		}
	}
	return fits
}

// guessDelimiter chooses the delimiter that divides the header, and gives the most rows as many cells.
func (d dialect) guessDelimiter(sample []byte) (rune, error) {
	best := ','
	var bestFits, bestWidth int
	var titled error
	for _, d.delimiter = range delimiters {
		rows := d.parseSample(sample, dialectRows)
		if len(rows) == 0 {
			continue
		}

		width := len(rows[0].cells)
		fits := countFits(rows)
		isBetter := cmp.Or(cmp.Compare(fits, bestFits), cmp.Compare(width, bestWidth)) > 0
		if width > 1 && isBetter {
			best = d.delimiter
			bestFits, bestWidth = fits, width
		} else if width == 1 && fits <= len(rows)/2 {
			titled = atLine(rows[0].line, fmt.Errorf("the header has one column, but %q divides most rows: %s, "+
				"or else name another --delimiter", d.delimiter, skipAdvice))
		}
	}

	if bestWidth == 0 {
		return best, titled
	}
	return best, nil
}
