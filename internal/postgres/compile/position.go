package compile

import (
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
	if !b.isNumbered {
		return b.query.sql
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

// passOnOrder lets a SELECT that neither sorts nor cuts its rows keep their positions. It returns query.numbered.
func (sel *selection) passOnOrder(outputs []string) func() string {
	position := sel.scope.position()
	if position == nil || sel.scope.level.sets > 0 || sel.scope.level.hasSortedWindow {
		return nil
	}
	return func() string {
		numbers := position() // It changes the SQL of the rows.
		return selectList(outputs) + ", " + numbers + sel.rows()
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

// windowOrder returns an ORDER BY for partitions without one, if the function counts rows and so knows no peers.
func (s *scope) windowOrder(function string, window *ast.WindowDef) string {
	countsRows := slices.Contains([]string{"row_number", "lag", "lead", "ntile"}, function)
	isOnlyPartitioned := window.PartitionClause != nil && window.OrderClause == nil && window.FrameOptions&frameIsGiven == 0
	if !countsRows || !isOnlyPartitioned || s.grouping != nil {
		return ""
	}

	var keys []string
	if s.level.position != nil {
		keys = append(keys, s.level.position())
	}
	keys = append(keys, s.level.numberElements()...)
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
