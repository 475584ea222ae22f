package compile

import (
	"cmp"
	"slices"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/korvet-io/korvet/internal/postgres/builtin"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

var (
	errOneColumn   = syntaxError("subquery must return only one column")
	errColumnCount = syntaxError("subquery has too many or too few columns")
)

// subLink compiles a subquery in an expression. If isCondition, the result may be false where it should be NULL.
func (c *compiler) subLink(s *scope, node *ast.SubLink, isCondition bool) (builtin.Value, error) {
	q, err := c.subquery(s, node.Subselect)
	switch {
	case err != nil:
		return builtin.Value{}, err
	case node.SubLinkType == ast.SubLinkType_EXISTS_SUBLINK:
		return truth("EXISTS (%s)", q.sql), nil
	case node.Testexpr != nil:
		return c.comparisonWithQuery(s, node, q, isCondition)
	case len(q.columns) != 1:
		return builtin.Value{}, errOneColumn
	}

	t := q.columns[0].value.Type
	switch {
	case node.SubLinkType != ast.SubLinkType_ARRAY_SUBLINK && s.clause.isBranch && !q.isSingle:
		return c.onlyRow(q), nil
	case node.SubLinkType != ast.SubLinkType_ARRAY_SUBLINK:
		return builtin.Value{SQL: "(" + q.sql + ")", Type: t}, nil
	case t.Element != nil:
		return builtin.Value{}, builtin.ErrDimensions
	}

	arrayType := t.Array().DuckDB()
	if node.Subselect.GetSelectStmt().SortClause != nil { // DuckDB moves the ORDER BY into its aggregate.
		return builtin.Value{SQL: "(CAST(ARRAY(" + q.sql + ") AS " + arrayType + "))", Type: t.Array()}, nil
	}

	// The rows are numbered, since DuckDB's threads would each collect a part of them.
	rows := "SELECT *, row_number() OVER () AS " + positionName + " FROM " + q.as(c.newAlias())
	if q.numbered != nil {
		rows = q.numbered()
	}
	sql := "(SELECT coalesce(list(c1 ORDER BY " + positionName + "), CAST([] AS " + arrayType + ")) FROM (" + rows + "))"
	return builtin.Value{SQL: sql, Type: t.Array()}, nil
}

// onlyRow returns a subquery's value, and fails for several rows only where it is read. DuckDB would fail in any case.
func (c *compiler) onlyRow(q *query) builtin.Value {
	alias := c.newAlias()
	summary := "(SELECT {'count': count(*), 'value': first(" + alias + ".c1)} FROM " + q.as(alias) + ")"
	checked := builtin.Check("$1['count'] > 1", sqlstate.CardinalityViolation,
		"more than one row returned by a subquery used as an expression", "$1['value']")
	return builtin.Value{SQL: builtin.Expand(checked, summary), Type: q.columns[0].value.Type}
}

// comparisonWithRow compares a row constructor with the only row of a query.
func (c *compiler) comparisonWithRow(s *scope, operator string, row *ast.Node, node *ast.SubLink) (builtin.Value, error) {
	subject, err := c.operand(s, row)
	if err != nil {
		return builtin.Value{}, err
	}
	q, err := c.subquery(s, node.Subselect)
	if err != nil {
		return builtin.Value{}, err
	}
	if len(q.columns) != len(subject.fields) {
		return builtin.Value{}, errColumnCount
	}

	alias := c.newAlias()
	test, err := c.compareRows(operator, subject.fields, q.values(alias))
	return truth("SELECT %s FROM %s", test.SQL, q.as(alias)), err
}

// comparisonWithQuery compiles IN, ANY and ALL.
func (c *compiler) comparisonWithQuery(s *scope, node *ast.SubLink, q *query, isCondition bool) (builtin.Value, error) {
	subject, err := c.operand(s, node.Testexpr)
	if err != nil {
		return builtin.Value{}, err
	}
	if subject.fields == nil {
		subject.fields = []builtin.Value{subject.Value}
	}
	if len(q.columns) != len(subject.fields) {
		return builtin.Value{}, errColumnCount
	}

	operator := cmp.Or(builtinName(node.OperName), "=")
	isAll := node.SubLinkType == ast.SubLinkType_ALL_SUBLINK
	if len(q.columns) == 1 && slices.Contains([]string{"=", "<>", "<", "<=", ">", ">="}, operator) {
		return c.quantifiedQuery(operator, subject.fields[0], q, isAll)
	}

	alias := c.newAlias()
	row := q.values(alias)
	var test builtin.Value
	if len(row) == 1 {
		test, err = c.Call(operator, subject.fields[0], row[0])
	} else {
		test, err = c.compareRows(operator, subject.fields, row)
	}
	if err == nil && !test.Type.Is(types.Bool) {
		err = builtin.Unsupported("the operator %s with a subquery", operator)
	}

	// ANY is true if a row passes, ALL is false if a row fails, and otherwise each is NULL if a row's test is.
	decisive := test.SQL
	if isAll {
		decisive = "NOT " + test.SQL
	}
	exists := "EXISTS (SELECT true FROM " + q.as(alias) + " WHERE "
	if isCondition {
		return truth("%s%s)", exists, decisive), err
	}
	return truth("CASE WHEN %s%s) THEN %t WHEN %[1]s%[4]s IS NULL) THEN NULL ELSE %t END", exists, decisive, !isAll, test.SQL, isAll), err
}

// quantifiedQuery compares a value with ANY or ALL of a query's one column.
func (c *compiler) quantifiedQuery(operator string, subject builtin.Value, q *query, isAll bool) (builtin.Value, error) {
	alias := c.newAlias()
	left, right, err := c.OperandKeys(operator, subject, q.read(alias, 0))
	quantifier := "ANY"
	if isAll {
		quantifier = "ALL"
	}
	return truth("%s %s %s (SELECT %s FROM %s)", left, operator, quantifier, right, q.as(alias)), err
}
