package result

import (
	"bufio"
	"io"
	"strings"

	"github.com/korvet-io/korvet/internal/util/spreadsheet"
)

// WriteCSV writes a header and the rows, for programs. A null is an empty cell, and an empty string has quotes.
func (t *Table) WriteCSV(w io.Writer) error {
	out := bufio.NewWriter(w) // Flush returns the first error.
	_, _ = out.WriteString(CSVHeader(t.Columns))

	line := make([]string, len(t.Columns))
	for row := range t.Cells() {
		clear(line)
		for i, cell := range row {
			if !cell.IsNull() {
				line[i] = quoteCSV(cell.Text())
			}
		}
		_, _ = out.WriteString(strings.Join(line, ",") + "\n")
	}
	return out.Flush()
}

// CSVHeader returns the line with the names of columns.
func CSVHeader(columns []Column) string {
	names := make([]string, len(columns))
	for i, column := range columns {
		names[i] = quoteCSV(column.Name)
	}
	return strings.Join(names, ",") + "\n"
}

// quoteCSV differs from encoding/csv, which cannot quote an empty string.
func quoteCSV(text string) string {
	if text != "" && !strings.ContainsAny(text, ",\"\r\n") {
		return text
	}
	return `"` + strings.ReplaceAll(text, `"`, `""`) + `"`
}

// WriteSpreadsheet writes a header and the rows as CSV that is safe to open in a spreadsheet.
func (t *Table) WriteSpreadsheet(w io.Writer) error {
	if _, err := io.WriteString(w, SpreadsheetHeader(t.Columns)); err != nil {
		return err
	}
	return t.WriteSpreadsheetRows(w)
}

// SpreadsheetHeader returns what precedes the rows in a file for spreadsheets.
func SpreadsheetHeader(columns []Column) string {
	names := make([]spreadsheet.Cell, len(columns))
	for i, column := range columns {
		names[i] = spreadsheet.Text(column.Name)
	}
	return spreadsheet.FileStart + spreadsheet.Row(names...) + spreadsheet.RowEnd
}

// WriteSpreadsheetRows is WriteSpreadsheet without the header.
func (t *Table) WriteSpreadsheetRows(w io.Writer) error {
	out := bufio.NewWriter(w) // Flush returns the first error.
	line := make([]spreadsheet.Cell, len(t.Columns))
	for row := range t.Cells() {
		for i, cell := range row {
			line[i] = cell.forSpreadsheet()
		}
		_, _ = out.WriteString(spreadsheet.Row(line...) + spreadsheet.RowEnd)
	}
	return out.Flush()
}

func (c Cell) forSpreadsheet() spreadsheet.Cell {
	switch {
	case c.IsNull():
		return spreadsheet.Cell{}
	case c.isString() && !c.IsNumber:
		return spreadsheet.Text(c.Text())
	}
	return spreadsheet.Literal(c.Text())
}
