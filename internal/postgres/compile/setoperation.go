package compile

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/korvet-io/korvet/internal/postgres/builtin"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

func operatorName(node *ast.SelectStmt) string { return strings.TrimPrefix(node.Op.String(), "SETOP_") }

func (c *compiler) setOperation(s *scope, node *ast.SelectStmt) (*query, error) {
	left, err := c.query(s, node.Larg, true)
	if err != nil {
		return nil, err
	}
	right, err := c.query(s, node.Rarg, true)
	if err != nil {
		return nil, err
	}

	common, err := c.commonTypes(operatorName(node), left, right)
	if err != nil {
		return nil, err
	}
	left, err = c.conform(left, common)
	if err != nil {
		return nil, err
	}
	right, err = c.conform(right, common)
	if err != nil {
		return nil, err
	}

	sql, err := c.combine(node, left, right)
	if err != nil {
		return nil, err
	}
	q := &query{sql: sql, columns: left.columns}
	if node.All && node.Op == ast.SetOperation_SETOP_UNION {
		q.operands = []*query{left, right}
		if left.operands != nil {
			q.operands = append(left.operands, right)
		}
		q.numbered = c.appended(s, q.operands)
	}
	return c.orderResult(s, q, node)
}

func (c *compiler) commonTypes(operator string, left, right *query) ([]types.Type, error) {
	if len(left.columns) != len(right.columns) {
		return nil, syntaxError("each %s query must have the same number of columns", operator)
	}

	common := make([]types.Type, len(left.columns))
	for i := range common {
		var err error
		_, common[i], err = c.Unify(operator, left.read("t", i), right.read("t", i))
		if err != nil {
			return nil, err
		}
	}
	return common, nil
}

func (q *query) hasKeys() bool {
	return slices.ContainsFunc(q.columns, func(c column) bool { return builtin.HasKey(c.value.Type) })
}

// keys returns those of all columns, under an alias.
func (q *query) keys(alias string) (keys []string, _ error) {
	for i := range q.columns {
		key, err := builtin.Key(q.read(alias, i))
		if err != nil {
			return nil, err
		}
		keys = append(keys, key)
	}
	return keys, nil
}

// combine applies a set operator to queries of the same types.
func (c *compiler) combine(node *ast.SelectStmt, left, right *query) (string, error) {
	operator := operatorName(node)
	isUnion := node.Op == ast.SetOperation_SETOP_UNION
	switch {
	case node.All && isUnion && left.operands != nil: // DuckDB limits the nesting.
		return fmt.Sprintf("%s UNION ALL (%s)", left.sql, right.sql), nil
	case node.All && (isUnion || !left.hasKeys()):
		return fmt.Sprintf("(%s) %s ALL (%s)", left.sql, operator, right.sql), nil
	case !left.hasKeys():
		return fmt.Sprintf("(%s) %s (%s)", left.sql, operator, right.sql), nil
	}

	// DuckDB would compare the values, and not their keys.
	alias := c.newAlias()
	keys, err := left.keys(alias)
	if err != nil {
		return "", err
	}
	distinct := "SELECT DISTINCT ON (" + strings.Join(keys, ", ") + ") * FROM "
	if isUnion {
		return fmt.Sprintf("%s((%s) UNION ALL (%s)) AS %s", distinct, left.sql, right.sql, alias), nil
	}

	other := c.newAlias()
	otherKeys, _ := right.keys(other) // The types are the same.
	var matches []string
	for i := range keys {
		matches = append(matches, keys[i]+" IS NOT DISTINCT FROM "+otherKeys[i])
	}
	join := map[string]string{"INTERSECT": " SEMI JOIN ", "EXCEPT": " ANTI JOIN "}[operator]
	if !node.All {
		return distinct + left.as(alias) + join + right.as(other) + " ON " + strings.Join(matches, " AND "), nil
	}

	// Equal rows are numbered, so that each meets at most one of the other side.
	numbered := func(q *query, alias string, keys []string) string {
		return fmt.Sprintf("(SELECT *, row_number() OVER (PARTITION BY %s) AS n FROM %s) AS %s", strings.Join(keys, ", "), q.as(alias), alias)
	}
	return fmt.Sprintf("SELECT %s.* EXCLUDE (n) FROM %s%s%s ON %s AND %[1]s.n = %[6]s.n",
		alias, numbered(left, alias, keys), join, numbered(right, other, otherKeys), strings.Join(matches, " AND "), other), nil
}
