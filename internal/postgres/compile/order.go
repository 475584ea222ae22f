package compile

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/korvet-io/korvet/internal/postgres/builtin"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

// ordering has the clauses that work on a SELECT's outputs. They name the targets by their indexes.
type ordering struct {
	outputs    int // the number of targets that the result has
	sorted     []int
	directions []string // for each of sorted
	distinct   []int    // nil without DISTINCT

	limit, offset string // "" if there is none
	keepsTies     bool

	// isStable keeps the order of rows that sort alike. Those are the elements of a set, which PostgreSQL leaves in their order.
	isStable bool
}

// finish compiles the targets, and applies DISTINCT, ORDER BY and LIMIT.
func (c *compiler) finish(outer *scope, sel *selection, keepsUnknown bool) (*query, error) {
	o, err := c.ordering(outer, sel)
	if err != nil {
		return nil, err
	}

	inner, err := c.outputs(sel, o, keepsUnknown)
	if err != nil {
		return nil, err
	}
	var expressions []string
	for _, column := range inner.columns {
		expressions = append(expressions, column.value.SQL)
	}
	rows := sel.rows()

	q := &query{columns: inner.columns[:o.outputs]}
	if o.sortsFirst(sel, inner) {
		order, err := o.orderBy(func(i int) builtin.Value { return inner.columns[i].value })
		if err != nil {
			return nil, err
		}
		from := fmt.Sprintf(" FROM (SELECT *%s ORDER BY %s%s) AS %s", rows, order, o.limits(), sel.tableAlias)

		// Only the numbering sorts the chosen rows again.
		inner.sql = selectList(expressions) + from
		uncut := &ordering{outputs: o.outputs, sorted: o.sorted, directions: o.directions}
		sorted, err := uncut.apply(inner, c.newAlias())
		if err != nil {
			return nil, err
		}
		sorted.sql = selectList(expressions[:o.outputs]) + from
		return sorted, nil
	}

	inner.sql = selectList(expressions) + rows
	if o.sorted != nil || o.distinct != nil {
		return o.apply(inner, c.newAlias())
	}

	q.sql = inner.sql
	q.numbered = sel.passOnOrder(expressions)
	q.isSorted = q.numbered != nil && sel.scope.level.arrival.hasSorted
	q.cut(o.limits(), sel.mixesRows())
	return q, nil
}

// outputs compiles the targets. It returns a query without SQL.
func (c *compiler) outputs(sel *selection, o *ordering, keepsUnknown bool) (*query, error) {
	inner := &query{}
	level := sel.scope.level
	sortsBySet := false
	for i, t := range sel.targets {
		sets := len(level.sets)
		v, err := c.value(sel.scope, t)
		if err == nil && (!keepsUnknown || slices.Contains(o.sorted, i) || slices.Contains(o.distinct, i)) {
			v, err = c.known(v)
		}
		if err != nil {
			return nil, err
		}
		inner.columns = append(inner.columns, column{t.name, v})
		sortsBySet = sortsBySet || (len(level.sets) > sets && slices.Contains(o.sorted, i))
	}

	isDistinctOn := o.distinct != nil && sel.node.DistinctClause[0].GetNode() != nil
	switch {
	case level.hasNestedSets && len(level.sets) > 1:
		return nil, errNestedSets
	case len(level.sets) > 0 && !sortsBySet && isDistinctOn && sel.node.SortClause != nil: // PostgreSQL computes these sets last.
		return nil, builtin.Unsupported("DISTINCT ON with a set-returning function in another output").WithHint("Move DISTINCT ON to a subquery.")
	}

	o.isStable = o.distinct == nil && (len(level.sets) > 0 || (level.expansions() > 0 && sel.scope.grouping == nil))
	return inner, nil
}

// sortsFirst reports whether to choose the rows before computing their outputs. DuckDB would compute those of all rows,
// which for a nested column means parsing every record.
func (o *ordering) sortsFirst(sel *selection, inner *query) bool {
	if sel.tableAlias == "" || o.limit == "" || o.sorted == nil || o.distinct != nil || o.keepsTies || o.isStable {
		return false
	}
	isCostly := func(c column) bool { return strings.Contains(c.value.SQL, "json") }
	needsOtherRows := func(c column) bool { return builtin.IsRooted(c.value.SQL) }
	return slices.ContainsFunc(inner.columns, isCostly) && !slices.ContainsFunc(inner.columns, needsOtherRows) &&
		!slices.ContainsFunc(o.sorted, func(i int) bool { return inner.columns[i].value.Constant != nil || inner.columns[i].value.IsNull })
}

func (c *compiler) ordering(outer *scope, sel *selection) (o *ordering, err error) {
	node := sel.node
	o = &ordering{outputs: len(sel.targets), keepsTies: node.LimitOption == ast.LimitOption_LIMIT_OPTION_WITH_TIES}
	for _, item := range node.SortClause {
		index, err := sel.locate(item.GetSortBy().Node, o.outputs, "ORDER BY")
		if err != nil {
			return nil, c.at(err, locationOf(item.GetSortBy().Node))
		}
		direction, err := directionOf(item.GetSortBy())
		if err != nil {
			return nil, err
		}
		o.sorted = append(o.sorted, index)
		o.directions = append(o.directions, direction)
	}

	if err := o.addDistinct(sel); err != nil {
		return nil, err
	}

	o.limit, err = c.count(outer.in("LIMIT"), node.LimitCount, sqlstate.InvalidLimit)
	if err != nil {
		return nil, err
	}
	o.offset, err = c.count(outer.in("OFFSET"), node.LimitOffset, sqlstate.InvalidOffset)
	return o, err
}

// locate returns the index of the target for an item of a clause, which it adds if there is none.
func (sel *selection) locate(node *ast.Node, outputs int, clause string) (int, error) {
	index, err := sel.scope.output(sel.targets[:outputs], node, clause)
	if err != nil || index >= 0 {
		return index, err
	}

	wanted := target{node: node}
	if index := slices.IndexFunc(sel.targets, func(t target) bool { return sel.scope.sameTargets(t, wanted) }); index >= 0 {
		return index, nil
	}
	sel.targets = append(sel.targets, wanted)
	return len(sel.targets) - 1, nil
}

func (o *ordering) addDistinct(sel *selection) error {
	items := sel.node.DistinctClause
	if len(items) == 1 && items[0].GetNode() == nil { // DISTINCT without ON
		if len(sel.targets) > o.outputs {
			return sqlstate.New(sqlstate.InvalidColumnReference, "for SELECT DISTINCT, ORDER BY expressions must appear in select list")
		}
		for i := range o.outputs {
			o.distinct = append(o.distinct, i)
		}
		return nil
	}

	for _, item := range items {
		index, err := sel.locate(item, o.outputs, "DISTINCT ON")
		if err != nil {
			return err
		}
		o.distinct = append(o.distinct, index)
	}

	other := slices.IndexFunc(o.sorted, func(i int) bool { return !slices.Contains(o.distinct, i) })
	if other >= 0 && slices.ContainsFunc(o.distinct, func(i int) bool { return !slices.Contains(o.sorted[:other], i) }) {
		return sqlstate.New(sqlstate.InvalidColumnReference, "SELECT DISTINCT ON expressions must match initial ORDER BY expressions")
	}

	// PostgreSQL sorts by these anyway, and queries rely on it.
	for _, index := range o.distinct {
		if !slices.Contains(o.sorted, index) {
			o.sorted = append(o.sorted, index)
			o.directions = append(o.directions, ascending)
		}
	}
	o.sortByPosition(sel)
	return nil
}

const ascending = "ASC NULLS LAST"

func directionOf(node *ast.SortBy) (string, error) {
	isDescending := node.SortbyDir == ast.SortByDir_SORTBY_DESC
	if node.SortbyDir == ast.SortByDir_SORTBY_USING {
		operator := builtinName(node.UseOp)
		if operator != "<" && operator != ">" {
			return "", builtin.Unsupported("ORDER BY with USING %s", operator)
		}
		isDescending = operator == ">"
	}

	direction := "ASC"
	if isDescending {
		direction = "DESC"
	}
	if node.SortbyNulls == ast.SortByNulls_SORTBY_NULLS_FIRST || (isDescending && node.SortbyNulls != ast.SortByNulls_SORTBY_NULLS_LAST) {
		return direction + " NULLS FIRST", nil
	}
	return direction + " NULLS LAST", nil
}

// sortKeys compiles the ORDER BY of an aggregate or a window, and passes each value through guard.
func (c *compiler) sortKeys(s *scope, nodes []*ast.Node, guard func(builtin.Value) builtin.Value) (sql string, values []builtin.Value, _ error) {
	o := &ordering{}
	for i, node := range nodes {
		v, err := c.resolved(s, node.GetSortBy().Node)
		if err != nil {
			return "", nil, err
		}
		direction, err := directionOf(node.GetSortBy())
		if err != nil {
			return "", nil, err
		}

		values = append(values, guard(v))
		o.sorted = append(o.sorted, i)
		o.directions = append(o.directions, direction)
	}

	sql, err := o.orderBy(func(i int) builtin.Value { return values[i] })
	return sql, values, err
}

// orderBy returns the list after ORDER BY, given each target's value.
func (o *ordering) orderBy(value func(index int) builtin.Value) (string, error) {
	var items []string
	for i, index := range o.sorted {
		v := value(index)
		key, err := builtin.Key(v)
		if err != nil {
			return "", err
		}
		if v.Constant != nil { // DuckDB takes a bare constant for a position, or refuses it.
			key = "coalesce(" + key + ", NULL)"
		}
		items = append(items, key+" "+o.directions[i])
	}
	return strings.Join(items, ", "), nil
}

// maxCount bounds a number of rows. DuckDB takes no more, and no table has as many.
const maxCount = 1 << 61

// count compiles the number after LIMIT or OFFSET. It returns "" for none.
func (c *compiler) count(s *scope, node *ast.Node, negative sqlstate.Code) (string, error) {
	if node == nil {
		return "", nil
	}
	v, err := c.typed(s, node, types.Int8)
	if err != nil || v.IsNull {
		return "", err
	}

	message := s.clause.name + " must not be negative"
	n, isConstant := v.Int()
	switch {
	case !isConstant:
		return builtin.Expand(builtin.Check("$1 < 0", negative, message, "$1"), v.SQL), nil
	case n < 0:
		return "", sqlstate.New(negative, "%s", message)
	}
	return strconv.Itoa(min(n, maxCount)), nil
}

func (o *ordering) limits() (sql string) {
	if o.limit != "" && !o.keepsTies {
		sql += " LIMIT " + o.limit
	}
	if o.offset != "" {
		sql += " OFFSET " + o.offset
	}
	return sql
}

// apply returns the query that sorts and cuts the rows of one that has all targets.
func (o *ordering) apply(inner *query, alias string) (*query, error) {
	read := func(i int) builtin.Value { return inner.read(alias, i) }
	order, err := o.orderBy(read)
	if err != nil {
		return nil, err
	}

	rows := inner.as(alias)
	if o.distinct != nil {
		var keys []string
		for _, index := range o.distinct {
			key, err := builtin.Key(read(index))
			if err != nil {
				return nil, err
			}
			keys = append(keys, key)
		}

		first := ""
		if len(o.distinct) < len(inner.columns) && order != "" {
			first = " ORDER BY " + order
		}
		rows = fmt.Sprintf("(SELECT DISTINCT ON (%s) * FROM %s%s) AS %s", strings.Join(keys, ", "), rows, first, alias)
	}
	if o.isStable {
		rows = fmt.Sprintf(`(SELECT *, row_number() OVER () AS "#arrival" FROM %s) AS %s`, rows, alias)
	}
	if o.keepsTies && o.limit != "" {
		rows += fmt.Sprintf(" QUALIFY %s", o.ties(order))
	}
	if o.isStable {
		order += ", " + alias + `."#arrival"`
	}
	if order != "" {
		rows += " ORDER BY " + order
	}

	outputs := make([]string, o.outputs)
	for i := range outputs {
		outputs[i] = alias + "." + columnAlias(i)
	}
	from := " FROM " + rows + o.limits()
	q := &query{sql: selectList(outputs) + from, columns: inner.columns[:o.outputs]}
	if order != "" {
		q.isSorted = true
		q.numbered = func() string { return numbering(outputs, order, " FROM (SELECT *"+from+") AS "+alias) }
	}
	return q, nil
}

// ties returns the condition for the rows up to the limit, and those that sort like the last of them.
func (o *ordering) ties(order string) string {
	last := o.limit
	if o.offset != "" {
		last += " + coalesce(" + o.offset + ", 0)"
	}
	return fmt.Sprintf("rank() OVER (ORDER BY %s) <= %s AND %s > 0", order, last, o.limit)
}
