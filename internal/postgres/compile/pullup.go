package compile

import (
	"slices"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/korvet-io/korvet/internal/postgres/builtin"
)

// PostgreSQL merges a plain subquery into the query around it, and so computes its outputs only where they are read. A
// CASE outside can thus guard a division inside. DuckDB would compute them for each row, so the compiler merges too.
// That also lets ->> see through a subquery to the table's column.

// plain has the clauses of a SELECT that only filters the rows of one item, and computes something from each.
type plain struct {
	from  *fromItem
	level *level
}

// maxMergedBytes bounds an output that is repeated at each of its uses.
const maxMergedBytes = 16 << 10

func isPlain(node *ast.SelectStmt, outputs []column) bool {
	hasClauses := node.SortClause != nil || node.DistinctClause != nil || node.LimitCount != nil || node.LimitOffset != nil
	return len(node.FromClause) == 1 && !hasClauses &&
		!slices.ContainsFunc(outputs, func(c column) bool { return builtin.IsRooted(c.value.SQL) || len(c.value.SQL) > maxMergedBytes }) &&
		slices.ContainsFunc(outputs, func(c column) bool { return builtin.MayRaise(c.value.SQL) })
}

// merge returns the item for a query in FROM that has been merged, or nil if it cannot be. An outer join must be able to
// make all of its columns NULL, and to tell its conditions from the outer query's. Grouping sets must be able to tell columns
// with the same expression apart.
func (q *query) merge(p place, named *source, given *ast.Alias) (*fromItem, error) {
	level := p.scope.level
	if q.plain == nil || p.isPadded || level.hasGroupingSets {
		return nil, nil
	}

	for _, output := range q.columns {
		named.columns = append(named.columns, &column{output.name, output.value})
	}
	err := named.rename(given)

	level.conditions = append(level.conditions, q.plain.level.conditions...)
	level.expandables = append(level.expandables, q.plain.level.expandables...)
	level.forms = append(level.forms, q.plain.level.forms...)
	level.arrival.include(q.plain.level.arrival)
	item := *q.plain.from
	item.namespace = named.namespace()
	return &item, err
}
