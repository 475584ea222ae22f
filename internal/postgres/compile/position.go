package compile

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/korvet-io/korvet/internal/postgres/builtin"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

// PostgreSQL passes on the rows of a sorted subquery in their order, and queries rely on it, as in
// SELECT json_agg(t) FROM (SELECT ... ORDER BY ...) AS t. DuckDB's threads would mix them. So such a subquery numbers its
// rows if the query around it depends on their order, and that query sorts by the numbers.

// positionName is the name of the column with the numbers.
const positionName = `"#position"`

// numbering returns a SELECT with some outputs, and with the position of each row in an order.
func numbering(outputs []string, order, from string) string {
	return selectList(outputs) + ", row_number() OVER (ORDER BY " + order + ") AS " + positionName + from
}

// body is the SQL of a subquery or a common table, which has positions once a reader has asked for them.
type body struct {
	query      *query
	isNumbered bool
}

func (b *body) sql() string {
	switch {
	case !b.isNumbered:
		return b.query.sql
	case !b.query.isSorted:
		return b.query.numbered()
	}
	return "SELECT * FROM (" + b.query.numbered() + ") ORDER BY " + positionName
}

// position returns fromItem.position for the body under an alias.
func (b *body) position(alias string) func() string {
	if b.query.numbered == nil {
		return nil
	}
	return func() string {
		b.isNumbered = true
		return alias + "." + positionName
	}
}

// position returns that of the rows which a clause sees, or nil if they have no order.
func (s *scope) position() func() string {
	if s.grouping != nil {
		return nil
	}
	return s.level.position
}

// passOnOrder lets a SELECT that does not sort its rows keep their positions. It returns query.numbered.
func (sel *selection) passOnOrder(outputs []string) func() string {
	level := sel.scope.level
	position := sel.scope.position()
	if level.sets != nil {
		position = sel.scope.elementPosition()
	}
	if position == nil || level.hasSortedWindow {
		return nil
	}

	return func() string {
		numbers := position() // It changes the SQL of the rows.
		return selectList(outputs) + ", " + numbers + " AS " + positionName + sel.rows()
	}
}

// cut applies LIMIT and OFFSET to a SELECT that does not sort its rows. If DuckDB mixes them, their positions decide.
func (q *query) cut(limits string, isMixed bool) {
	q.sql += limits
	uncut := q.numbered
	if uncut == nil || limits == "" {
		return
	}

	q.numbered = func() string { return "SELECT * FROM (" + uncut() + ") ORDER BY " + positionName + limits }
	if isMixed {
		q.sql = "SELECT * EXCLUDE (" + positionName + ") FROM (" + q.numbered() + ")"
	}
}

// mixesRows reports whether DuckDB would lose an order on which LIMIT relies, as it does in a join and in a correlated subquery.
func (sel *selection) mixesRows() bool {
	arrival := sel.scope.level.arrival
	return sel.scope.mayBeCorrelated() || (arrival.hasSorted && len(arrival.keys) > 1)
}

// mayBeCorrelated reports whether the scope sees the columns of an outer query.
func (s *scope) mayBeCorrelated() bool {
	for outer := s.parent; outer != nil; outer = outer.parent {
		if len(outer.sources) > 0 {
			return true
		}
	}
	return false
}

// appended returns query.numbered for UNION ALL. Tables that are merely appended are not worth sorting.
func (c *compiler) appended(s *scope, operands []*query) func() string {
	hasOrder := func(q *query) bool { return q.isSingle || q.numbered != nil }
	if !s.mayBeCorrelated() && !slices.ContainsFunc(operands, hasOrder) {
		return nil
	}

	return func() string {
		parts := make([]string, len(operands))
		for i, q := range operands {
			parts[i] = fmt.Sprintf("SELECT *, [%d, 0] AS %s FROM %s", i, positionName, q.as(c.newAlias()))
			if q.numbered != nil {
				parts[i] = fmt.Sprintf("SELECT * REPLACE ([%d, row_number() OVER (ORDER BY %s)] AS %[2]s) FROM (%s)", i, positionName, q.numbered())
			}
		}
		return strings.Join(parts, " UNION ALL ")
	}
}

// sortByPosition decides between the rows that ORDER BY or DISTINCT ON takes for equal.
func (o *ordering) sortByPosition(sel *selection) {
	position := sel.scope.position()
	if position == nil || o.sorted == nil || o.keepsTies {
		return
	}

	o.sorted = append(o.sorted, len(sel.targets))
	o.directions = append(o.directions, ascending)
	numbers := &column{value: builtin.Value{SQL: position(), Type: types.Int8}}
	sel.targets = append(sel.targets, target{column: numbers, owner: sel.scope})
}

// windowOrder returns an ORDER BY for a window without one, if the function counts rows and so knows no peers.
func (s *scope) windowOrder(function string, window *ast.WindowDef) string {
	countsRows := slices.Contains([]string{"row_number", "lag", "lead", "ntile"}, function)
	isUnordered := window.OrderClause == nil && window.FrameOptions&frameIsGiven == 0
	if !countsRows || !isUnordered || s.grouping != nil {
		return ""
	}

	var keys []string
	if s.level.position != nil {
		keys = append(keys, s.level.position())
	}
	if window.PartitionClause != nil {
		keys = append(keys, s.level.numberElements()...)
	}
	if keys == nil {
		return ""
	}
	return " ORDER BY " + strings.Join(keys, ", ")
}

// firstPosition returns fromItem.position for a join of some items.
func firstPosition(items ...*fromItem) func() string {
	for _, item := range items {
		if item.position != nil {
			return item.position
		}
	}
	return nil
}

// In PostgreSQL, a function or a sorted subquery in FROM gives all rows for one row of the items before it together, and in
// their order. DuckDB's joins mix them. So the position of a row is then that of each of its parts, from left to right.

// arrival has what the order of a level's rows depends on.
type arrival struct {
	keys []func() string // for each item in FROM and each expansion

	// hasLateralOrder means that an item reads those before it, and has an order.
	hasLateralOrder bool
	// hasSorted means that another item has the order of an ORDER BY.
	hasSorted bool
}

func (a *arrival) note(q *query, isLateral bool) {
	a.hasLateralOrder = a.hasLateralOrder || (isLateral && q.numbered != nil)
	a.hasSorted = a.hasSorted || (!isLateral && q.isSorted)
}

func (a *arrival) include(merged arrival) {
	a.keys = append(a.keys, merged.keys...)
	a.hasLateralOrder = a.hasLateralOrder || merged.hasLateralOrder
	a.hasSorted = a.hasSorted || merged.hasSorted
}

// serialName is the name of the column that counts the rows of an item without an order.
const serialName = `"#serial"`

// arrivalKey returns SQL that sorts the rows of an item with a soleAlias.
func (item *fromItem) arrivalKey() string {
	switch {
	case item.position != nil:
		return item.position()
	case item.rowKey != "":
		return item.rowKey
	}
	item.isCounted = true
	return item.soleAlias + "." + serialName
}

// positionOf returns the position of the rows of the level's whole FROM, or nil if it needs none.
func (l *level) positionOf(from *fromItem) func() string {
	keepsOrder := len(l.arrival.keys) == 1+l.expansions() && from.position == nil // One table is expanded without a join.
	if !l.arrival.hasLateralOrder || keepsOrder {
		return from.position
	}

	return func() string { return l.arrival.position() }
}

// position returns a struct of the keys, and then of some more.
func (a *arrival) position(more ...string) string {
	var fields []string
	for _, key := range a.keys {
		fields = append(fields, columnAlias(len(fields))+": "+key())
	}
	for _, key := range more {
		fields = append(fields, columnAlias(len(fields))+": "+key)
	}
	return "({" + strings.Join(fields, ", ") + "})"
}

// elementPosition returns the position of the rows that the sets in a select list give, or nil if it is not known.
func (s *scope) elementPosition() func() string {
	if s.grouping != nil || slices.ContainsFunc(s.level.sets, builtin.IsVolatile) {
		return nil
	}
	return func() string { return s.level.arrival.position(elementNumbers(s.level.sets)) }
}
