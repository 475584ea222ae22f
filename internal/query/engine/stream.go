package engine

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"regexp"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/query/result"
	"github.com/korvet-io/korvet/internal/query/sqltext"
	"github.com/korvet-io/korvet/internal/query/sqltype"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// Format is that of a streamed result.
type Format string

// The formats.
const (
	CSV     Format = "csv"
	Parquet Format = "parquet"
	// Spreadsheet is CSV in which no text can become a formula.
	Spreadsheet Format = "spreadsheet"
)

// Stream runs a query like Run, but writes its whole result while it is computed, and ignores Query.MaxRows. It calls
// open once, before the first byte. An error after that means that the result is incomplete, and the caller must make
// sure that its client notices. A Parquet file then lacks its footer.
func (e *Engine) Stream(ctx context.Context, q Query, format Format, open func(warnings []string) io.Writer) error {
	return e.run(ctx, q, &stream{format: format, open: open})
}

// RunOrStream is Run for a result within the limits. For a larger one, it runs the query again like Stream.
func (e *Engine) RunOrStream(
	ctx context.Context, q Query, deliver func(*result.Table), format Format, open func(warnings []string) io.Writer,
) error {
	return e.run(ctx, q, &heldResult{deliver: deliver, fallback: &stream{format: format, open: open}})
}

// stream is an output that the caller gets while the query runs.
type stream struct {
	format Format
	open   func(warnings []string) io.Writer

	execution *execution
	header    string    // precedes DuckDB's output
	client    io.Writer // nil until the first byte
}

func (*stream) isStream() bool       { return true }
func (s *stream) hasBegun() bool     { return s.client != nil }
func (*stream) finish(time.Duration) {}

func (s *stream) fetch(x *execution, columns []result.Column) error {
	if x.statement.explain != "" {
		return failure(Invalid, "EXPLAIN cannot be streamed: ask for JSON")
	}
	s.execution = x

	switch s.format {
	case Parquet:
		return x.session.copyOutput(parquetStatement(x.statement, columns), s)
	case Spreadsheet:
		return s.fetchSpreadsheet(columns)
	}
	s.header = result.CSVHeader(columns)
	query := "SELECT " + convertAll(columns, sqltype.Type.ToText) + " FROM " + x.statement.source()
	return x.session.copyOutput(csvStatement(query), s)
}

// fetchSpreadsheet converts the rows as they arrive, each of which is a line of JSON.
func (s *stream) fetchSpreadsheet(columns []result.Column) error {
	x := s.execution
	s.header = result.SpreadsheetHeader(columns)

	var pending []byte // the beginning of a row
	convert := func(part []byte) error {
		whole := bytes.LastIndexByte(part, '\n') + 1
		table := result.Table{Columns: columns}
		if whole > 0 {
			for line := range bytes.Lines(append(pending, part[:whole]...)) {
				table.Rows = append(table.Rows, line)
			}
			pending = nil
		}
		pending = append(pending, part[whole:]...)
		if int64(len(pending)) > x.settings.MaxBytes {
			return failure(Invalid, `a row is larger than korvet.sql.max-bytes: ask for "format": "csv" or "parquet"`)
		}
		return table.WriteSpreadsheetRows(s)
	}

	query := selectAsJSON(columns) + " FROM " + x.statement.source()
	err := x.session.copyOutput(printStatement(query), writerFunc(convert))
	if err == nil && !s.hasBegun() { // An empty result still has its header.
		_, err = s.Write(nil)
	}
	return err
}

// Write passes a part of DuckDB's output to the client. While it blocks, the full pipe holds DuckDB up.
func (s *stream) Write(p []byte) (int, error) {
	x := s.execution
	if s.client == nil {
		s.client = s.open(x.warnings())
		p = append([]byte(s.header), p...)
	}

	pause := x.settings.Throttle(x.job.caller, 0, len(p))
	if !wait.Sleep(x.visit.ctx, pause) {
		return 0, context.Cause(x.visit.ctx)
	}
	if _, err := s.client.Write(p); err != nil {
		return 0, failure(Canceled, "the client does not take the result: %v", err)
	}
	return len(p), nil
}

// typeWords matches the quoted parts of a type, and its 128-bit integers. A field's name is followed by a space.
var typeWords = regexp.MustCompile(`"[^"]*"|'[^']*'|\bU?HUGEINT([,)\[]|$)`)

// parquetStatement keeps 128-bit integers exact, such as every sum of integers. DuckDB would write them as doubles.
func parquetStatement(s *statement, columns []result.Column) string {
	values := make([]string, len(columns))
	for i, column := range columns {
		exact := typeWords.ReplaceAllStringFunc(column.Type, func(word string) string {
			if rest, isInteger := strings.CutPrefix(strings.TrimPrefix(word, "U"), "HUGEINT"); isInteger {
				return "DECIMAL(38,0)" + rest
			}
			return word
		})

		values[i] = fmt.Sprintf("#%d", i+1)
		if exact != column.Type {
			values[i] += "::" + exact
		}
		values[i] += " AS " + sqltext.Identifier(column.Name)
	}

	// Names and types have the caller's text, so they too reach the shell as data.
	query := "SELECT " + strings.Join(values, ", ") + " FROM " + s.source()
	return copyStatement("FROM query("+sqltext.Data(query)+")", "FORMAT parquet, COMPRESSION zstd, ROW_GROUP_SIZE_BYTES '16MB'")
}
