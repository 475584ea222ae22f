package duckdb

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/query/result"
	"github.com/korvet-io/korvet/internal/util/spreadsheet"
)

// printResult prints a result of the broker's query API.
func (s *Session) printResult(table *result.Table) error {
	if len(table.Columns) == 0 { // as after CREATE VIEW
		return nil
	}
	if !s.OutIsTerminal {
		return writeResult(s.Out, table, s.Format)
	}

	var text strings.Builder // The escaping needs whole characters.
	_ = writeResult(&text, table, s.Format)
	_, err := io.WriteString(escape.Writer(s.Out), strings.ReplaceAll(text.String(), spreadsheet.RowEnd, "\n"))
	return err
}

func writeResult(out io.Writer, table *result.Table, format Format) error {
	switch format {
	case CSV:
		return table.WriteCSV(out)
	case Spreadsheet:
		return table.WriteSpreadsheet(out)
	case JSON:
		return printObjects(out, table)
	}
	return printColumns(out, table)
}

func printColumns(w io.Writer, table *result.Table) error {
	buffered := bufio.NewWriter(w) // Flush returns the first error.
	out := tabwriter.NewWriter(buffered, 0, 0, 2, ' ', 0)
	line := make([]string, len(table.Columns))
	for i, column := range table.Columns {
		line[i] = escape.Line(column.Name)
	}
	fmt.Fprintln(out, strings.Join(line, "\t"))

	for row := range table.Cells() {
		for i, cell := range row {
			line[i] = "NULL"
			if !cell.IsNull() {
				line[i] = escape.Line(cell.Text())
			}
		}
		fmt.Fprintln(out, strings.Join(line, "\t"))
	}

	_ = out.Flush()
	return buffered.Flush()
}

// printObjects prints an array with an object for each row, as DuckDB's shell does. A BIGINT is a number there.
func printObjects(w io.Writer, table *result.Table) error {
	names := make([][]byte, len(table.Columns))
	for i, column := range table.Columns {
		names[i], _ = json.Marshal(column.Name) // A string always encodes.
	}

	out := bufio.NewWriter(w) // Flush returns the first error.
	fmt.Fprint(out, "[")
	separator := ""
	fields := make([]string, len(names))
	for row := range table.Cells() {
		for i, cell := range row {
			value := string(cell.JSON)
			if table.Columns[i].Type == "BIGINT" {
				value = cell.Text()
			}
			fields[i] = string(names[i]) + ":" + value
		}
		fmt.Fprintf(out, "%s{%s}", separator, strings.Join(fields, ","))
		separator = ",\n"
	}

	fmt.Fprintln(out, "]")
	return out.Flush()
}
