package viewcatalog

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/metadata/views"
	"github.com/korvet-io/korvet/internal/query/engine"
	"github.com/korvet-io/korvet/internal/query/result"
	"github.com/korvet-io/korvet/internal/query/viewsql"
)

// Execute runs a text as a transaction of its own, if it is a statement about views. Otherwise it returns nil and no error.
// Only SHOW VIEWS has rows.
func (c *Catalog) Execute(ctx context.Context, text string, dialect views.Dialect) (*result.Table, error) {
	if err := engine.CheckText(text); err != nil {
		return nil, err
	}

	s, err := viewsql.Parse(text)
	if wrong, ok := errors.AsType[*viewsql.SyntaxError](err); ok {
		return nil, &engine.Error{Kind: engine.Invalid, Message: wrong.Message, Position: result.PositionIn(text, wrong.Offset)}
	}
	if s == nil {
		return nil, nil
	}

	began := c.now()
	table, err := c.execute(ctx, s, dialect)
	if failed, ok := errors.AsType[*engine.Error](err); ok && failed.Position != nil {
		moved := *failed
		query := []rune(s.Query)
		before := string(query[:min(failed.Position.Offset, len(query))])
		moved.Position = result.PositionIn(text, s.QueryStart+len(before))
		return nil, &moved
	}
	if err != nil {
		return nil, err
	}
	table.ElapsedMs = c.now().Sub(began).Milliseconds()
	return table, nil
}

func (c *Catalog) execute(ctx context.Context, s *viewsql.Statement, dialect views.Dialect) (*result.Table, error) {
	if s.Action == viewsql.Show {
		return c.Show(ctx)
	}

	draft, notices, err := c.Apply(ctx, Draft{}, s, dialect)
	if err != nil {
		return nil, err
	}
	table := &result.Table{Columns: []result.Column{}, Rows: []json.RawMessage{}, Warnings: append([]string{}, notices...)}
	return table, c.Commit(ctx, draft)
}

// Show returns the result of SHOW VIEWS, whose cells are text or null.
func (c *Catalog) Show(ctx context.Context) (*result.Table, error) {
	list, err := c.List(ctx)
	if err != nil {
		return nil, err
	}

	table := &result.Table{Rows: []json.RawMessage{}, Warnings: []string{}}
	for name := range strings.FieldsSeq("name kind dialect owner refresh age error") {
		table.Columns = append(table.Columns, result.Column{Name: name, Type: "VARCHAR"})
	}
	for _, d := range list {
		row, _ := json.Marshal(shownRow(d)) // Texts always encode.
		table.Rows = append(table.Rows, row)
	}
	return table, nil
}

func shownRow(d Description) []any {
	m := d.Materialized
	if m == nil {
		return []any{d.Name, "view", d.Dialect, d.Owner, nil, nil, nil}
	}

	var age, failure any
	if m.AgeMs != nil {
		age = (time.Duration(*m.AgeMs) * time.Millisecond).Round(time.Second).String()
	}
	if m.Error != "" {
		failure = m.Error
	}
	return []any{d.Name, "materialized view", d.Dialect, d.Owner, (time.Duration(m.RefreshMs) * time.Millisecond).String(), age, failure}
}
