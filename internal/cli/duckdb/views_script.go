package duckdb

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"

	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/query/result"
	"github.com/korvet-io/korvet/internal/query/sqltext"
	"github.com/korvet-io/korvet/internal/query/viewsql"
)

var errInTransaction = errors.New("a statement about stored views takes effect at once, so it cannot be in a transaction: " +
	"move it before BEGIN, or write CREATE TEMP VIEW")

// countForBroker returns how many of a script's statements are about stored views. It fails if one of them cannot run.
func (s *Session) countForBroker(script sqltext.Script) (count int, _ error) {
	routes := s.newRouter()
	for _, statement := range script.Statements() {
		if !routes.isForBroker(statement) {
			continue
		}
		if routes.inTransaction {
			return 0, errInTransaction
		}
		count++
	}
	return count, nil
}

// dispatcher passes a script on to DuckDB, and runs its statements about views on the broker when their turn has come.
// DuckDB prints their rows and errors, so those keep their place in the output, and count for -bail and the exit status.
type dispatcher struct {
	ctx    context.Context
	views  *storedViews
	files  *viewFiles
	routes *router
	duckDB io.Writer
	turns  *turns

	held     []byte // the start of a line or a statement
	examined int    // bytes; beyond maxScriptBytes, DuckDB gets the script as it is
}

// turns is a pipe to which DuckDB writes one byte when it has run all earlier statements.
type turns struct {
	reader, writer *os.File
	descriptor     int // of writer, in DuckDB
}

// newDispatcher returns nil if DuckDB gets no script, or the broker has no views. The caller must close its turns.
func (s *Session) newDispatcher(ctx context.Context, cmd *exec.Cmd, views *storedViews, files *viewFiles) (*dispatcher, error) {
	if views == nil || s.Query != "" || s.Prompts() {
		return nil, nil
	}

	reader, writer, err := os.Pipe()
	if err != nil {
		return nil, fmt.Errorf("create a pipe for DuckDB: %w", err)
	}
	cmd.ExtraFiles = append(cmd.ExtraFiles, writer)
	pipe := &turns{reader: reader, writer: writer, descriptor: 2 + len(cmd.ExtraFiles)}
	return &dispatcher{ctx: ctx, views: views, files: files, routes: s.newRouter(), turns: pipe}, nil
}

func (t *turns) close() {
	_ = t.reader.Close()
	_ = t.writer.Close()
}

func (d *dispatcher) Write(p []byte) (int, error) {
	d.held = append(d.held, p...)
	d.examined += len(p)
	if d.examined > maxScriptBytes {
		_, err := d.duckDB.Write(d.held)
		d.held = d.held[:0]
		return len(p), err
	}

	lines := string(d.held[:bytes.LastIndexByte(d.held, '\n')+1])
	script := sqltext.Read(lines)
	spans := script.Spans()
	if script.IsUnfinished() {
		lines = lines[:spans[len(spans)-1].Start]
		spans = spans[:len(spans)-1]
	}
	d.held = d.held[len(lines):]
	return len(p), d.send(lines, spans)
}

// finish sends the last statement, which needs no semicolon.
func (d *dispatcher) finish() error {
	return d.send(string(d.held), sqltext.Read(string(d.held)).Spans())
}

func (d *dispatcher) send(text string, statements []sqltext.Span) error {
	sent := 0
	for _, span := range statements {
		statement := text[span.Start:span.End]
		if !d.routes.isForBroker(statement) {
			continue
		}

		if _, err := io.WriteString(d.duckDB, text[sent:span.Start]+"\n"); err != nil {
			return err
		}
		if err := d.runOnBroker(statement); err != nil {
			return err
		}
		sent = span.End
	}

	_, err := io.WriteString(d.duckDB, text[sent:])
	return err
}

// runOnBroker fails only if DuckDB cannot go on.
func (d *dispatcher) runOnBroker(statement string) error {
	d.views.noteRanOnBroker(statement)
	if d.routes.inTransaction {
		return d.fail(errInTransaction)
	}

	parsed, _ := viewsql.Parse(statement)
	onlyLists := parsed != nil && parsed.Action == viewsql.Show
	if !onlyLists {
		if err := d.awaitTurn(); err != nil {
			return err
		}
	}

	s := d.views.session
	table, err := s.Catalog.query(d.ctx, map[string]any{"query": statement})
	if err != nil {
		return d.fail(err)
	}
	for _, warning := range table.Warnings {
		s.Warn(warning)
	}

	if onlyLists {
		return d.print(table)
	}
	return d.reloadViews()
}

func (d *dispatcher) awaitTurn() error {
	_, err := fmt.Fprintf(d.duckDB, "COPY (SELECT NULL) TO '/dev/fd/%d' (FORMAT csv, HEADER false, USE_TMP_FILE false);\n",
		d.turns.descriptor)
	if err == nil {
		_, err = d.turns.reader.Read(make([]byte, 1))
	}
	return err
}

func (d *dispatcher) fail(cause error) error {
	_, err := io.WriteString(d.duckDB, failingQuery(cause.Error())+";\n")
	return err
}

// print takes a result whose cells are text or null.
func (d *dispatcher) print(table *result.Table) error {
	var names, nulls []string
	for _, column := range table.Columns {
		names = append(names, sqltext.Identifier(column.Name))
		nulls = append(nulls, "NULL::VARCHAR")
	}

	rows := []string{strings.Join(nulls, ", ")} // VALUES needs a row, which OFFSET skips.
	for row := range table.Cells() {
		values := make([]string, len(row))
		for i, cell := range row {
			values[i] = "NULL"
			if !cell.IsNull() {
				values[i] = sqltext.Data(cell.Text())
			}
		}
		rows = append(rows, strings.Join(values, ", "))
	}

	_, err := fmt.Fprintf(d.duckDB, "FROM (VALUES (%s)) AS views(%s) OFFSET 1;\n", strings.Join(rows, "), ("), strings.Join(names, ", "))
	return err
}

// reloadViews replaces DuckDB's views, so that the next statement sees the change.
func (d *dispatcher) reloadViews() error {
	if err := d.views.load(d.ctx); err != nil {
		return fmt.Errorf("load the views: %w", err)
	}
	command, err := d.views.command(d.files, placement{searchesViews: !d.routes.isElsewhere})
	if err != nil {
		return err
	}

	var leave string
	if !d.routes.isElsewhere {
		leave = fmt.Sprintf("USE %s.%s;\n", d.routes.catalog, sqltext.Identifier(d.routes.namespace))
	}
	_, err = fmt.Fprintf(d.duckDB, "%sDETACH DATABASE IF EXISTS %s;\n%s\n", leave, viewsDatabase, command)
	return err
}

// escapeLines keeps a message of the broker, which may quote a record, from controlling the terminal.
func escapeLines(message string) string {
	lines := strings.Split(message, "\n")
	for i, line := range lines {
		lines[i] = escape.Line(line)
	}
	return strings.Join(lines, "\n")
}
