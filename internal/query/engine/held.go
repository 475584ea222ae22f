package engine

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/korvet-io/korvet/internal/query/result"
	"github.com/korvet-io/korvet/internal/query/sqltype"
)

// heldResult is an output that the caller gets only when it is complete.
type heldResult struct {
	deliver func(*result.Table)
	table   *result.Table
}

func (*heldResult) isStream() bool { return false }
func (*heldResult) hasBegun() bool { return false }

func (h *heldResult) fetch(x *execution, columns []result.Column) (err error) {
	if x.statement.explain != "" {
		h.table, err = x.fetchPlan()
	} else {
		h.table, err = x.fetchRows(columns)
	}
	if err != nil {
		return err
	}
	h.table.Warnings = append(x.warnings(), h.table.Warnings...)

	size := 0
	for _, row := range h.table.Rows {
		size += len(row)
	}
	x.settings.Throttle(x.job.caller, 0, size) // The pause falls on the caller's next query.
	return nil
}

func (h *heldResult) finish(took time.Duration) {
	h.table.ElapsedMs = took.Milliseconds()
	h.deliver(h.table)
}

func (x *execution) fetchRows(columns []result.Column) (*result.Table, error) {
	// One more row than the limit shows whether the result is complete.
	maxRows := x.job.MaxRows
	query := fmt.Sprintf("SELECT json_array(%s) FROM (FROM %s LIMIT %d)",
		convertAll(columns, sqltype.Type.ToJSON), x.statement.source(), maxRows+1)
	rows, err := x.session.exchange(printStatement(query), x.settings.MaxBytes)
	if err != nil && !errors.Is(err, errTooLarge) {
		return nil, err
	}

	table := &result.Table{Columns: columns, Rows: append([]json.RawMessage{}, rows[:min(len(rows), maxRows)]...)}
	table.Truncated = err != nil || len(rows) > maxRows
	if table.Truncated {
		table.Warnings = []string{x.cutOffWarning(len(table.Rows))}
	}
	return table, nil
}

// convertAll returns a list of expressions, one for each column.
func convertAll(columns []result.Column, convert func(t sqltype.Type, value string) string) string {
	values := make([]string, len(columns))
	for i, column := range columns {
		values[i] = convert(sqltype.Parse(column.Type), fmt.Sprintf("#%d", i+1))
	}
	return strings.Join(values, ", ")
}

func (x *execution) cutOffWarning(rows int) string {
	warning := "the result is cut off after row " + humanize.Comma(int64(rows))
	switch {
	case rows < x.job.MaxRows:
		return fmt.Sprintf("%s, at %s (korvet.sql.max-bytes)", warning, humanize.IBytes(uint64(x.settings.MaxBytes)))
	case rows == x.settings.MaxRows:
		return warning + " (korvet.sql.max-rows)"
	}
	return warning
}
