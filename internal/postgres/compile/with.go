package compile

import (
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/korvet-io/korvet/internal/postgres/builtin"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

// commonTable is a query in WITH.
type commonTable struct {
	name string // in DuckDB's SQL
	body

	isMaterialized bool // PostgreSQL computes it once, so that all its readers see the same values.
	isShared       bool // It is materialized, or has several readers.

	isRecurring bool // Its own recursive term is being compiled.
	recursions  int  // counts its readings there
}

func (t *commonTable) definition() string {
	if t.isMaterialized {
		return t.name + " AS MATERIALIZED (" + t.sql() + ")"
	}
	return t.name + " AS (" + t.sql() + ")"
}

// reading returns the table as it stands in FROM. DuckDB keeps the rows of a shared one in no order.
func (t *commonTable) reading() string {
	if !t.isShared || !t.query.isSorted {
		return t.name
	}
	return "(SELECT * FROM " + t.name + " ORDER BY " + t.position(t.name)() + ")"
}

// noteReading refuses the recursions that PostgreSQL does, and that DuckDB gives a meaning of its own.
func (t *commonTable) noteReading(p place) error {
	if !t.isRecurring {
		return nil
	}

	t.recursions++
	if t.recursions > 1 || p.isPadded {
		return sqlstate.New(sqlstate.InvalidRecursion, "a recursive reference must not appear more than once, or within an outer join")
	}
	return nil
}

func (s *scope) commonTable(name string) *commonTable {
	for ; s != nil; s = s.parent {
		if table := s.commonTables[name]; table != nil {
			return table
		}
	}
	return nil
}

// with adds the tables of a query's WITH to a scope, and returns a function for its SQL, or nil if there is no such clause.
func (c *compiler) with(s *scope, owner *ast.SelectStmt) (func() string, error) {
	node := owner.WithClause
	if node == nil {
		return nil, nil
	}

	s.commonTables = map[string]*commonTable{}
	var tables []*commonTable
	for i, item := range node.Ctes {
		isRead := func(later *ast.Node) bool { return readings(item, later.GetCommonTableExpr().Ctename) > 0 }
		if node.Recursive && slices.ContainsFunc(node.Ctes[i+1:], isRead) {
			return nil, c.at(builtin.Unsupported("a query in WITH RECURSIVE that reads a later one"), locationOf(item))
		}

		given := item.GetCommonTableExpr()
		table, err := c.commonTable(s, given, node.Recursive)
		if err != nil {
			return nil, c.at(err, locationOf(item))
		}
		tables = append(tables, table)

		table.isShared = table.isMaterialized || readings(&ast.Node{Node: &ast.Node_SelectStmt{SelectStmt: owner}}, given.Ctename) > 1
		if table.isShared {
			table.query.plain = nil
		}
	}

	return func() string {
		definitions := make([]string, len(tables))
		for i, table := range slices.Backward(tables) { // One may ask an earlier one for positions.
			definitions[i] = table.definition()
		}

		if node.Recursive {
			return "WITH RECURSIVE " + strings.Join(definitions, ", ")
		}
		return "WITH " + strings.Join(definitions, ", ")
	}, nil
}

func (c *compiler) commonTable(s *scope, node *ast.CommonTableExpr, mayRecur bool) (_ *commonTable, err error) {
	switch {
	case s.commonTables[node.Ctename] != nil:
		return nil, sqlstate.New(sqlstate.DuplicateAlias, "WITH query name %q specified more than once", node.Ctename)
	case node.SearchClause != nil || node.CycleClause != nil:
		return nil, builtin.Unsupported("SEARCH and CYCLE")
	}

	table := &commonTable{name: `"#` + c.newAlias() + `"`} // No topic has such a name.
	if mayRecur && readings(node.Ctequery, node.Ctename) > 0 {
		err = c.recursiveTable(s, table, node)
	} else {
		table.query, err = c.subquery(s, node.Ctequery)
		if err == nil {
			err = table.rename(node)
		}
	}
	if err != nil {
		return nil, err
	}

	s.commonTables[node.Ctename] = table
	table.isMaterialized = node.Ctematerialized == ast.CTEMaterialize_CTEMaterializeAlways || builtin.IsVolatile(table.query.sql)
	return table, nil
}

func (t *commonTable) rename(node *ast.CommonTableExpr) error {
	if len(node.Aliascolnames) > len(t.query.columns) {
		return sqlstate.New(sqlstate.InvalidColumnReference, "WITH query %q has %d columns available but %d columns specified",
			node.Ctename, len(t.query.columns), len(node.Aliascolnames))
	}
	for i, name := range names(node.Aliascolnames) {
		t.query.columns[i].name = name
	}
	return nil
}

// readings counts the tables of a name in a query.
func readings(node *ast.Node, name string) (count int) {
	Walk(node, func(node *ast.Node) bool {
		if table := node.GetRangeVar(); table != nil && table.Schemaname == "" && table.Relname == name {
			count++
		}
		return true
	})
	return count
}

func (c *compiler) recursiveTable(s *scope, table *commonTable, node *ast.CommonTableExpr) error {
	union := node.Ctequery.GetSelectStmt()
	switch {
	case union.GetOp() != ast.SetOperation_SETOP_UNION:
		return sqlstate.New(sqlstate.InvalidRecursion,
			"recursive query %q does not have the form non-recursive-term UNION [ALL] recursive-term", node.Ctename)
	case union.SortClause != nil || union.LimitCount != nil || union.LimitOffset != nil || union.WithClause != nil:
		return builtin.Unsupported("ORDER BY, LIMIT and WITH directly in a recursive query")
	}

	first, err := c.query(s, union.Larg, false)
	if err != nil {
		return err
	}

	// Each round may give a numeric another scale.
	declared := make([]types.Type, len(first.columns))
	for i, column := range first.columns {
		declared[i] = builtin.Loosened(column.value.Type)
		declared[i].Decimal.IsRounded = declared[i].Is(types.Numeric)
	}
	table.query, err = c.conform(first, declared)
	if err != nil {
		return err
	}
	table.query.numbered = nil
	if !union.All && table.query.hasKeys() {
		return builtin.Unsupported("a recursive UNION without ALL over numeric, character or jsonb")
	}

	if err := table.rename(node); err != nil {
		return err
	}
	s.commonTables[node.Ctename] = table
	table.isRecurring = true
	next, err := c.query(s, union.Rarg, true)
	table.isRecurring = false
	if err != nil {
		return err
	}

	common, err := c.commonTypes("UNION", table.query, next)
	if err != nil {
		return err
	}
	if !slices.EqualFunc(common, declared, func(a, b types.Type) bool { return a.Is(b) }) {
		return sqlstate.New(sqlstate.DatatypeMismatch, "recursive query %q has other types overall than in its non-recursive term", node.Ctename).
			WithHint("Cast the output of the non-recursive term to the correct type.")
	}
	next, err = c.conform(next, declared)
	if err != nil {
		return err
	}

	table.query.sql, err = c.combine(union, table.query, next)
	return err
}
