// Package result has the results and errors of the query API, for the broker and its clients. See docs/reference/sql.md.
package result

import (
	"encoding/json"
	"iter"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/korvet-io/korvet/internal/query/sqltype"
)

// Table is the result of a query.
type Table struct {
	Columns   []Column          `json:"columns"`
	Rows      []json.RawMessage `json:"rows" doc:"A value for each column. Decimals and integers above 32 bits are strings."`
	Truncated bool              `json:"truncated" doc:"The result is cut off, which only max_rows allows. A warning says where."`
	Warnings  []string          `json:"warnings"`
	ElapsedMs int64             `json:"elapsed_ms"`
}

// Column describes a column of a result.
type Column struct {
	Name string `json:"name"`
	Type string `json:"type" doc:"DuckDB's name for the type."`
}

var numberType = regexp.MustCompile(`^(U?(TINYINT|SMALLINT|INTEGER|BIGINT|HUGEINT)|BIGNUM|FLOAT|DOUBLE|DECIMAL\(\d+,\d+\))$`)

// IsNumber reports whether a column has numbers, even if they are JSON strings.
func (c Column) IsNumber() bool { return numberType.MatchString(c.Type) }

// Position is a place in a query. It counts Unicode code points.
type Position struct {
	Offset int `json:"offset" doc:"In Unicode code points, from 0."`
	Line   int `json:"line" doc:"From 1."`
	Column int `json:"column" doc:"From 1."`
}

// PositionIn returns the place of a byte in a query.
func PositionIn(query string, offset int) *Position {
	before := query[:offset]
	line := before[strings.LastIndexByte(before, '\n')+1:]
	return &Position{Offset: utf8.RuneCountInString(before), Line: strings.Count(before, "\n") + 1, Column: utf8.RuneCountInString(line) + 1}
}

// Cell is one value of a result.
type Cell struct {
	JSON     json.RawMessage
	IsNumber bool // its column has numbers
}

// IsNull reports whether the value is SQL's NULL.
func (c Cell) IsNull() bool { return string(c.JSON) == "null" }

// Text returns the content of a string, or else the value as JSON.
func (c Cell) Text() string {
	text := string(c.JSON)
	if c.isString() {
		_ = json.Unmarshal(c.JSON, &text) // The row has been parsed.
	}
	return text
}

func (c Cell) isString() bool { return c.JSON[0] == '"' }

// Cells yields each row with a cell for each column, in which the numbers within lists, maps and structs have no quotes.
// It reuses the slice.
func (t *Table) Cells() iter.Seq[[]Cell] {
	return func(yield func([]Cell) bool) {
		cells := make([]Cell, len(t.Columns))
		nested := map[int]sqltype.Type{} // the columns whose numbers are to be unquoted
		for i, column := range t.Columns {
			cells[i].IsNumber = column.IsNumber()
			if parsed := sqltype.Parse(column.Type); parsed.HasQuotedNumbers() {
				nested[i] = parsed
			}
		}

		for _, row := range t.Rows {
			var values []json.RawMessage
			_ = json.Unmarshal(row, &values) // A broker sends only arrays.
			for i := range cells {
				cells[i].JSON = json.RawMessage("null")
				if i < len(values) {
					cells[i].JSON = values[i]
				}
			}
			for i, parsed := range nested {
				cells[i].JSON = parsed.UnquoteNumbers(cells[i].JSON)
			}

			if !yield(cells) {
				return
			}
		}
	}
}
