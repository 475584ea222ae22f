package rows

import (
	"bytes"
	"encoding/csv"
	"fmt"
	"strings"

	"github.com/korvet-io/korvet/internal/schema/codec"
	"github.com/korvet-io/korvet/internal/util/shellword"
)

// Databases export a missing value as NULL or \N without quotes, and put quotes around text that reads the same.

// findNulls returns the positions of such cells in the row that the parser has just read from text.
func findNulls(parser *csv.Reader, text []byte, cells []string) (nulls []int) {
	for i, cell := range cells {
		if (cell == "NULL" || cell == `\N`) && !isQuoted(parser, text, i) {
			nulls = append(nulls, i)
		}
	}
	return nulls
}

func isQuoted(parser *csv.Reader, text []byte, cell int) bool {
	first, _ := parser.FieldPos(0)
	line, column := parser.FieldPos(cell)
	for range line - first {
		_, text, _ = bytes.Cut(text, []byte("\n"))
	}
	return column <= len(text) && text[column-1] == '"'
}

// warnOfNullText names the columns in which the rows' nulls are sent as text, each only once.
func (t *table) warnOfNullText(rows ...row) {
	var names []string
	var example string
	for _, r := range rows {
		for _, i := range r.nulls {
			if i >= len(t.columns) || r.cells[i] == "" {
				continue
			}
			c := &t.columns[i]
			isText := c.inferred == codec.Text || c.stated.Has(codec.Text)
			if isText && c.dates == nil && !c.sawNullText {
				c.sawNullText = true
				names = append(names, fmt.Sprintf("%.60q", c.name))
				example = r.cells[i]
			}
		}
	}
	if len(names) == 0 {
		return
	}

	t.sink.Warn("null text "+names[0], fmt.Sprintf("%s stays text in %s; if it stands for no value, pass --missing-value %s",
		example, strings.Join(names, ", "), shellword.Quote(example)))
}
