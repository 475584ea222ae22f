package compile

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/korvet-io/korvet/internal/postgres/builtin"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
)

func (c *compiler) join(p place, node *ast.JoinExpr) (*fromItem, error) {
	kind := strings.TrimPrefix(node.Jointype.String(), "JOIN_")
	left, err := c.fromItem(place{scope: p.scope, before: p.before, isPadded: p.isPadded || kind == "RIGHT" || kind == "FULL"}, node.Larg)
	if err != nil {
		return nil, err
	}
	reads := p.scope.level.reads
	right, err := c.fromItem(place{
		scope: p.scope, before: p.before.with(left.namespace), isPadded: p.isPadded || kind == "LEFT" || kind == "FULL",
		keepsEmpty: !p.isPadded && kind == "LEFT" && node.Quals.GetAConst().GetBoolval().GetBoolval(),
	}, node.Rarg)
	if err != nil {
		return nil, err
	}
	isLateral := p.scope.level.reads > reads
	if err := checkNames(left.namespace, right.namespace); err != nil {
		return nil, err
	}

	joined := &fromItem{namespace: left.with(right.namespace), position: firstPosition(left, right)}
	var condition string
	if node.Quals != nil {
		condition, err = c.condition(p.scope.seeing(joined.namespace).in("JOIN conditions"), node.Quals)
	} else {
		condition, err = c.joinUsing(joined, left, right, node)
	}
	if err != nil {
		return nil, err
	}

	// DuckDB takes more kinds of conditions within a lateral subquery than in the ON of an outer join.
	filtersRight := kind == "LEFT" && right.soleAlias != "" && node.Quals != nil && node.Quals.GetAConst() == nil &&
		(isLateral || hasSubqueryOverBoth(node.Quals, left, right))
	joined.sql = func() string {
		switch {
		case kind == "INNER" && condition == "":
			return fmt.Sprintf("(%s CROSS JOIN %s)", left.sql(), right.sql())
		case filtersRight:
			return fmt.Sprintf("(%s LEFT JOIN (SELECT * FROM %s WHERE %s) AS %s ON true)", left.sql(), right.sql(), condition, right.soleAlias)
		}
		return fmt.Sprintf("(%s %s JOIN %s ON %s)", left.sql(), kind, right.sql(), cmp.Or(condition, "true"))
	}
	if node.Alias == nil {
		return joined, nil
	}

	whole := &source{columns: joined.columns}
	err = whole.rename(node.Alias)
	joined.namespace = whole.namespace()
	return joined, err
}

// hasSubqueryOverBoth reports whether a subquery in a condition names columns of both sides. It may err towards true.
func hasSubqueryOverBoth(condition *ast.Node, left, right *fromItem) (found bool) {
	Walk(condition, func(node *ast.Node) bool {
		found = found || (node.GetSubLink() != nil && left.isNamedIn(node) && right.isNamedIn(node))
		return node.GetSubLink() == nil
	})
	return found
}

func (item *fromItem) isNamedIn(expression *ast.Node) (found bool) {
	Walk(expression, func(node *ast.Node) bool {
		if reference := node.GetColumnRef(); reference != nil {
			column, _, _ := (&scope{namespace: item.namespace}).find(names(reference.Fields))
			found = found || column != nil
		}
		return !found
	})
	return found
}

// joinUsing merges the columns that USING or NATURAL names, and returns their condition, or "" if there are none.
func (c *compiler) joinUsing(joined, left, right *fromItem, node *ast.JoinExpr) (string, error) {
	using := names(node.UsingClause)
	for _, column := range left.columns {
		if node.IsNatural && len(named(right.columns, column.name, false)) > 0 {
			using = append(using, column.name)
		}
	}

	var merged []*column
	var conditions []string
	for _, name := range using {
		one, err := usedColumn(left, name, "left")
		if err != nil {
			return "", err
		}
		other, err := usedColumn(right, name, "right")
		if err != nil {
			return "", err
		}

		equal, err := c.Call("=", one.value, other.value)
		if err != nil {
			return "", err
		}
		value, err := c.merge(node.Jointype, one.value, other.value)
		if err != nil {
			return "", err
		}

		conditions = append(conditions, equal.SQL)
		merged = append(merged, &column{one.name, value})
		joined.columns = slices.DeleteFunc(joined.columns, func(c *column) bool { return c == one || c == other })
	}

	joined.columns = slices.Concat(merged, joined.columns)
	if node.JoinUsingAlias != nil {
		common := &source{name: node.JoinUsingAlias.Aliasname, columns: merged}
		if err := checkNames(joined.namespace, common.namespace()); err != nil {
			return "", err
		}
		joined.sources = append(joined.sources, common)
	}
	return strings.Join(conditions, " AND "), nil
}

func usedColumn(item *fromItem, name, side string) (*column, error) {
	found, _, err := (&scope{namespace: item.namespace}).find([]string{name})
	if err == nil && found == nil {
		err = sqlstate.New(sqlstate.UndefinedColumn, "column %q specified in USING clause does not exist in %s table", name, side)
	}
	return found, err
}

// merge returns the one value that a join with USING shows for two columns.
func (c *compiler) merge(kind ast.JoinType, left, right builtin.Value) (builtin.Value, error) {
	both, common, err := c.Unify("JOIN/USING", left, right)
	switch {
	case err != nil:
		return builtin.Value{}, err
	case kind == ast.JoinType_JOIN_FULL:
		return builtin.Value{SQL: "coalesce(" + both[0].SQL + ", " + both[1].SQL + ")", Type: common}, nil
	case kind == ast.JoinType_JOIN_RIGHT, kind == ast.JoinType_JOIN_INNER && !left.Type.Is(common) && right.Type.Is(common):
		return both[1], nil
	}
	return both[0], nil
}
