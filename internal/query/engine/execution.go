package engine

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/korvet-io/korvet/internal/query/hints"
	"github.com/korvet-io/korvet/internal/query/result"
	"github.com/korvet-io/korvet/internal/query/sqltext"
)

var listsColumns = regexp.MustCompile(`(?i)\b(SHOW\s+ALL|information_schema\.columns|duckdb_columns)\b`)

// execution takes one query through a session: it is parsed and checked, bound for its types, and then run.
type execution struct {
	Query
	settings *Settings
	session  *session
	script   sqltext.Script
	source   string // the query as a table function, which accepts nothing but one SELECT
}

func newExecution(settings *Settings, s *session, q Query) *execution {
	return &execution{
		Query: q, settings: settings, session: s, script: sqltext.Read(q.Text), source: "query(" + asData(q.Text) + ")",
	}
}

func (x *execution) run(ctx context.Context) (*result.Table, error) {
	v := &visit{ctx: ctx, refusals: map[string]*Error{}}
	v.tables.Namespace = x.settings.Namespace
	v.tables.Script = func() (sqltext.Script, bool) { return x.script, true }
	x.session.relay.current.Store(v)
	defer x.session.relay.current.Store(nil)

	table, err := x.inTransaction()
	warnings, refusal := v.findings()
	if err != nil {
		return nil, x.explain(err, refusal, warnings)
	}

	if listsColumns.MatchString(x.Text) {
		warnings = append(warnings, "DuckDB lists a column __ for each table that the query has not read: use DESCRIBE instead")
	}
	table.Warnings = append(warnings, table.Warnings...)
	return table, nil
}

func (x *execution) inTransaction() (*result.Table, error) {
	if err := x.session.attach(x.settings.Namespace); err != nil {
		return nil, err
	}
	defer x.session.detach(x.settings.Namespace)

	if err := checkQuery(x.session.shell, x.Text); err != nil {
		return nil, err
	}
	columns, err := x.describe()
	if err != nil {
		return nil, err
	}
	return x.fetch(columns)
}

func (x *execution) describe() ([]result.Column, error) {
	columns, err := ask[result.Column](x.session.shell,
		"SELECT json_array({name: column_name, type: column_type}) FROM (DESCRIBE FROM "+x.source+");")
	thrown, ok := errors.AsType[*exception](err)
	if !ok {
		return columns, err
	}

	// The error points at the call of query(). Planning the text alone gives the place within it.
	positions, _ := ask[string](x.session.shell, "SELECT json_array(json_serialize_plan("+asData(x.Text)+")->>'position');")
	thrown.Position = strings.Join(positions, "")
	return nil, thrown
}

func (x *execution) fetch(columns []result.Column) (*result.Table, error) {
	values := make([]string, len(columns))
	for i, column := range columns {
		values[i] = parseType(column.Type).toJSON(fmt.Sprintf("#%d", i+1))
	}

	// One more row than the limit shows whether the result is complete.
	query := fmt.Sprintf("SELECT json_array(%s) FROM (FROM %s LIMIT %d)", strings.Join(values, ", "), x.source, x.MaxRows+1)
	rows, err := x.session.exchange(printStatement(query), x.settings.MaxBytes)
	if err != nil && !errors.Is(err, errTooLarge) {
		return nil, err
	}

	table := &result.Table{Columns: columns, Rows: append([]json.RawMessage{}, rows[:min(len(rows), x.MaxRows)]...)}
	table.Truncated = err != nil || len(rows) > x.MaxRows
	if table.Truncated {
		table.Warnings = []string{x.cutOffWarning(len(table.Rows))}
	}
	return table, nil
}

func (x *execution) cutOffWarning(rows int) string {
	warning := "the result is cut off after row " + humanize.Comma(int64(rows))
	switch {
	case rows < x.MaxRows:
		return fmt.Sprintf("%s, at %s (korvet.sql.max-bytes)", warning, humanize.IBytes(uint64(x.settings.MaxBytes)))
	case rows == x.settings.MaxRows:
		return warning + " (korvet.sql.max-rows)"
	}
	return warning
}

// explain words a failure for the query's author. refusal is the relay's, of which DuckDB reports only the status.
// The warnings about the query's tables follow DuckDB's message, since they often have its cure.
func (x *execution) explain(err error, refusal *Error, warnings []string) error {
	thrown, isException := errors.AsType[*exception](err)
	own, isOwn := errors.AsType[*Error](err)
	switch {
	case isOwn && own.Kind != Timeout: // A timeout may come from waiting for a refused request.
		return own
	case refusal != nil:
		return refusal
	case !isException:
		return err
	case thrown.Type == "Out of Memory":
		return errOutOfMemory(x.settings.MemoryBytes)
	case thrown.Type == "HTTP", thrown.Type == "IO":
		return failure(Unavailable, "%v", thrown)
	}

	lines := slices.Concat([]string{thrown.Error()}, hints.Quotes(x.script, thrown.Error(), x.settings.Namespace), warnings)
	return &Error{
		Kind: Invalid, Message: strings.Join(lines, "\n"), Position: thrown.positionIn(x.Text), MissingTable: thrown.missingTable(),
	}
}
