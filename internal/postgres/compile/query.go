package compile

import (
	"fmt"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/korvet-io/korvet/internal/postgres/builtin"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

// query is a compiled SELECT, VALUES or set operation. Its SQL names its columns by columnAlias.
type query struct {
	sql string
	// columns have the names and the types. A value's SQL counts only if its type is unknown, since it is then a constant.
	columns  []column
	operands []*query // nil unless its SQL is a UNION ALL, so that more can follow without parentheses
	isSingle bool     // It is known to have at most one row.
	plain    *plain   // nil unless the query may be merged, in which case each value's SQL counts

	// numbered returns the query with one more column, which has each row's position. It is nil if the rows have no order.
	numbered func() string
	isSorted bool // That order comes from an ORDER BY, so the rows should also reach a reader in it.
}

// as returns the query as a part of FROM.
func (q *query) as(alias string) string { return "(" + q.sql + ") AS " + alias }

// read returns a column of the query, which stands in FROM under an alias.
func (q *query) read(alias string, index int) builtin.Value {
	if v := q.columns[index].value; v.Type.Is(types.Unknown) {
		return v
	}
	return builtin.Value{SQL: alias + "." + columnAlias(index), Type: q.columns[index].value.Type}
}

// readAll returns the columns under an alias.
func (q *query) readAll(alias string) []*column {
	columns := make([]*column, len(q.columns))
	for i := range columns {
		columns[i] = &column{q.columns[i].name, q.read(alias, i)}
	}
	return columns
}

// values is readAll without the names.
func (q *query) values(alias string) []builtin.Value {
	values := make([]builtin.Value, len(q.columns))
	for i := range values {
		values[i] = q.read(alias, i)
	}
	return values
}

// subquery compiles a query whose unknown columns are text, as all are but those of a set operation's operands.
func (c *compiler) subquery(parent *scope, node *ast.Node) (*query, error) {
	if node.GetSelectStmt() == nil {
		return nil, errReadOnly
	}
	return c.query(parent, node.GetSelectStmt(), false)
}

func (c *compiler) query(parent *scope, node *ast.SelectStmt, keepsUnknown bool) (q *query, err error) {
	defer c.ascend()
	if err := c.descend(); err != nil {
		return nil, err
	}
	if node.IntoClause != nil || node.LockingClause != nil {
		return nil, errReadOnly
	}

	s := newScope(parent)
	with, err := c.with(s, node)
	if err != nil {
		return nil, err
	}

	switch {
	case node.Op != ast.SetOperation_SETOP_NONE:
		q, err = c.setOperation(s, node)
	case node.ValuesLists != nil:
		q, err = c.values(s, node)
	default:
		q, err = c.selection(s, node, keepsUnknown)
	}
	if err != nil {
		return nil, err
	}

	if with == nil {
		return q, nil
	}
	return q.after(with, c.newAlias()), nil
}

// after returns the query with a WITH clause before it.
func (q *query) after(with func() string, alias string) *query {
	prefixed := func(sql string) string { return with() + " SELECT * FROM (" + sql + ") AS " + alias }
	whole := &query{sql: prefixed(q.sql), columns: q.columns, isSorted: q.isSorted}
	if q.numbered != nil {
		whole.numbered = func() string { return prefixed(q.numbered()) }
	}
	return whole
}

func (c *compiler) values(s *scope, node *ast.SelectStmt) (*query, error) {
	width := len(node.ValuesLists[0].GetList().Items)
	byColumn := make([][]builtin.Value, width)
	for _, row := range node.ValuesLists {
		values, err := c.expressions(s.in("VALUES"), row.GetList().Items)
		if err != nil {
			return nil, err
		}
		if len(values) != width {
			return nil, syntaxError("VALUES lists must all be the same length")
		}
		for i, v := range values {
			byColumn[i] = append(byColumn[i], v)
		}
	}

	q := &query{}
	rows := make([][]string, len(node.ValuesLists))
	var aliases []string
	for i, values := range byColumn {
		unified, common, err := c.Unify("VALUES", values...)
		if err != nil {
			return nil, err
		}
		for row, v := range unified {
			rows[row] = append(rows[row], v.SQL)
		}
		q.columns = append(q.columns, column{fmt.Sprint("column", i+1), builtin.Value{Type: common}})
		aliases = append(aliases, columnAlias(i))
	}

	q.sql = c.valueLists(rows, aliases)
	if s.mayBeCorrelated() {
		q.numbered = func() string {
			numbered := make([][]string, len(rows))
			for i, row := range rows {
				numbered[i] = append(row, fmt.Sprint(i))
			}
			return c.valueLists(numbered, append(aliases, positionName))
		}
	}
	return c.orderResult(s, q, node)
}

func (c *compiler) valueLists(rows [][]string, aliases []string) string {
	lists := make([]string, len(rows))
	for i, row := range rows {
		lists[i] = "(" + strings.Join(row, ", ") + ")"
	}
	return fmt.Sprintf("SELECT * FROM (VALUES %s) AS %s(%s)", strings.Join(lists, ", "), c.newAlias(), strings.Join(aliases, ", "))
}

// orderResult applies the ORDER BY and LIMIT of a query that is no SELECT, and whose columns are all that they see.
func (c *compiler) orderResult(s *scope, q *query, node *ast.SelectStmt) (*query, error) {
	if node.SortClause == nil && node.LimitCount == nil && node.LimitOffset == nil {
		return q, nil
	}

	alias := c.newAlias()
	b := &body{query: q}
	sel := &selection{node: node, rows: func() string { return " FROM (" + b.sql() + ") AS " + alias }}
	s.level.position = b.position(alias)
	sel.scope = s.seeing(namespace{columns: q.readAll(alias)}).in("ORDER BY")
	for _, column := range sel.scope.columns {
		sel.targets = append(sel.targets, target{name: column.name, column: column, owner: sel.scope})
	}
	return c.finish(s, sel, false)
}

// conform returns a query with its columns cast to some types.
func (c *compiler) conform(q *query, to []types.Type) (*query, error) {
	alias := c.newAlias()
	conformed := &query{sql: q.sql, operands: q.operands, isSingle: q.isSingle}
	var expressions []string
	isChanged := false
	for i, t := range to {
		given := q.read(alias, i)
		v, err := c.Conform(given, t)
		if err != nil {
			return nil, err
		}

		isChanged = isChanged || v.SQL != given.SQL || given.Type.Is(types.Unknown)
		expressions = append(expressions, v.SQL)
		conformed.columns = append(conformed.columns, column{q.columns[i].name, builtin.Value{Type: t}})
	}

	if isChanged {
		conformed.operands = nil
		conformed.sql = selectList(expressions) + " FROM " + q.as(alias)
	}
	if q.numbered != nil {
		conformed.numbered = func() string {
			return selectList(expressions) + ", " + alias + "." + positionName + " FROM (" + q.numbered() + ") AS " + alias
		}
	}
	return conformed, nil
}
