package compile

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/korvet-io/korvet/internal/postgres/builtin"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

// fromItem is a part of FROM.
type fromItem struct {
	namespace
	// sql is called after the expressions that read the item have been compiled. See source.mark.
	sql func() string
	// alias is that of a table, and "" for any other item.
	alias string
	// position returns the column that numbers the rows of a sorted subquery. It is nil for any other item.
	position func() string
}

// place is where an item stands in FROM.
type place struct {
	scope    *scope    // has the query's WITH, and none of its FROM
	before   namespace // what LATERAL can see
	isPadded bool      // An outer join may add rows of NULLs.

	// keepsEmpty marks the right side of LEFT JOIN ... ON true, which has one row of NULLs if it has no others.
	keepsEmpty bool
}

func (c *compiler) fromList(s *scope, nodes []*ast.Node) (*fromItem, error) {
	var items []*fromItem
	var all namespace
	for _, node := range nodes {
		item, err := c.fromItem(place{scope: s, before: all}, node)
		if err != nil {
			return nil, err
		}
		if err := checkNames(all, item.namespace); err != nil {
			return nil, err
		}
		items = append(items, item)
		all = all.with(item.namespace)
	}
	if len(items) == 1 {
		return items[0], nil
	}

	return &fromItem{namespace: all, sql: func() string {
		parts := []string{oneRow(c.newAlias())}
		if len(items) > 0 {
			parts = nil
		}
		for _, item := range items {
			parts = append(parts, item.sql())
		}
		return strings.Join(parts, ", ")
	}}, nil
}

func oneRow(alias string) string { return "(SELECT true) AS " + alias }

func checkNames(a, b namespace) error {
	for _, one := range a.sources {
		for _, other := range b.sources {
			if one.name == other.name && one.name != "" && (one.schema == other.schema || one.schema == "" || other.schema == "") {
				return sqlstate.New(sqlstate.DuplicateAlias, "table name %q specified more than once", one.name)
			}
		}
	}
	return nil
}

func (c *compiler) fromItem(p place, node *ast.Node) (*fromItem, error) {
	defer c.ascend()
	if err := c.descend(); err != nil {
		return nil, err
	}

	switch n := node.Node.(type) {
	case *ast.Node_RangeVar:
		item, err := c.table(p, n.RangeVar)
		return item, c.at(err, n.RangeVar.Location)
	case *ast.Node_RangeSubselect:
		s := p.scope
		if n.RangeSubselect.Lateral {
			s = s.seeing(p.before)
		}
		q, err := c.subquery(s, n.RangeSubselect.Subquery)
		if err != nil {
			return nil, err
		}
		return c.derivedTable(p, q, &source{}, n.RangeSubselect.Alias)
	case *ast.Node_RangeFunction:
		return c.functionTable(p, n.RangeFunction)
	case *ast.Node_JoinExpr:
		return c.join(p, n.JoinExpr)
	case *ast.Node_RangeTableSample:
		return c.sample(p, n.RangeTableSample)
	}
	return nil, c.at(builtin.Unsupported("XMLTABLE and JSON_TABLE"), locationOf(node))
}

func (c *compiler) table(p place, node *ast.RangeVar) (*fromItem, error) {
	alias := c.newAlias()
	if common := p.scope.commonTable(node.Relname); common != nil && node.Schemaname == "" {
		if err := common.noteReading(p); err != nil {
			return nil, err
		}
		if item, err := common.query.merge(p, &source{name: node.Relname}, node.Alias); item != nil {
			return item, err
		}
		item, err := newItem(p, common.reading, alias, &source{name: node.Relname, columns: common.query.readAll(alias)}, node.Alias)
		item.position = common.position(alias)
		return item, err
	}

	relation, err := c.catalog.Relation(node.Catalogname, node.Schemaname, node.Relname)
	if err != nil {
		return nil, err
	}
	table := &source{schema: relation.Schema, name: node.Relname}
	if relation.Definition != "" {
		q, err := c.view(relation)
		if err != nil {
			return nil, err
		}
		return c.derivedTable(p, q, table, node.Alias)
	}

	for _, stored := range relation.Columns {
		value, err := stored.Read(alias)
		err = cmp.Or(err, c.Spend(value.SQL))
		if err != nil {
			return nil, err
		}
		if stored.IsHidden {
			table.hidden = append(table.hidden, &column{stored.Name, value})
		} else {
			table.columns = append(table.columns, &column{stored.Name, value})
		}
	}
	item, err := newItem(p, fixed(relation.SQL), alias, table, node.Alias)
	item.alias = alias
	return item, err
}

// sample keeps each row by chance, also for the method SYSTEM, which in PostgreSQL keeps whole pages.
func (c *compiler) sample(p place, node *ast.RangeTableSample) (*fromItem, error) {
	method := builtinName(node.Method)
	if (method != "bernoulli" && method != "system") || len(node.Args) != 1 || node.Repeatable != nil || p.isPadded {
		return nil, builtin.Unsupported("TABLESAMPLE with REPEATABLE, with other methods than BERNOULLI and SYSTEM, or in an outer join")
	}

	percent, err := c.typed(p.scope.in("TABLESAMPLE"), node.Args[0], types.Float4)
	if err != nil {
		return nil, err
	}
	item, err := c.fromItem(p, node.Relation)
	if err != nil {
		return nil, err
	}

	const invalidArgument = "2202H"
	checked := builtin.Check("NOT coalesce($1 BETWEEN 0 AND 100, false)", invalidArgument, "sample percentage must be between 0 and 100", "$1")
	whole := item.sql
	alias := item.alias
	if alias == "" {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "TABLESAMPLE clause can only be applied to tables")
	}

	// The sample is one of the table's rows, and not of their elements.
	level := p.scope.level
	level.expandables = slices.DeleteFunc(level.expandables, func(x *expandable) bool { return x.alias == alias })
	item.sql = func() string {
		return fmt.Sprintf("(SELECT * FROM %s WHERE 100 * random() < %s) AS %s", whole(), builtin.Expand(checked, percent.SQL), alias)
	}
	return item, nil
}

func (c *compiler) view(relation *Relation) (*query, error) {
	definition, err := Parse(relation.Definition)
	if err != nil {
		return nil, err
	}

	text := c.text
	c.text = ""
	defer func() { c.text = text }()
	return c.subquery(nil, definition.Tree)
}

func (c *compiler) derivedTable(p place, q *query, named *source, given *ast.Alias) (*fromItem, error) {
	if item, err := q.merge(p, named, given); item != nil {
		return item, err
	}

	alias := c.newAlias()
	named.columns = q.readAll(alias)
	b := &body{query: q}
	item, err := newItem(p, func() string { return "(" + b.sql() + ")" }, alias, named, given)
	item.position = b.position(alias)
	return item, err
}

func fixed(sql string) func() string { return func() string { return sql } }

// newItem returns the item for a table's SQL. The source's columns read it under the alias. The item is never nil.
func newItem(p place, sql func() string, alias string, s *source, given *ast.Alias) (*fromItem, error) {
	err := s.rename(given)

	host := &expandable{alias: alias}
	if p.isPadded {
		s.mark = alias + `."#row"`
	} else {
		p.scope.level.expandables = append(p.scope.level.expandables, host)
	}

	return &fromItem{namespace: s.namespace(), sql: func() string {
		if s.isMarked {
			return fmt.Sprintf(`(SELECT *, true AS "#row" FROM %s) AS %s`, sql(), alias)
		}
		return host.expand(sql() + " AS " + alias)
	}}, err
}

// rename applies the alias that the query gives a source, which may be nil.
func (s *source) rename(given *ast.Alias) error {
	if given == nil {
		return nil
	}
	if len(given.Colnames) > len(s.columns) {
		return sqlstate.New(sqlstate.InvalidColumnReference, "table %q has %d columns available but %d columns specified",
			given.Aliasname, len(s.columns), len(given.Colnames))
	}

	s.schema = ""
	s.name = given.Aliasname
	s.columns = slices.Clone(s.columns)
	for i, name := range names(given.Colnames) {
		s.columns[i] = &column{name, s.columns[i].value}
	}
	return nil
}

func (c *compiler) join(p place, node *ast.JoinExpr) (*fromItem, error) {
	kind := strings.TrimPrefix(node.Jointype.String(), "JOIN_")
	left, err := c.fromItem(place{scope: p.scope, before: p.before, isPadded: p.isPadded || kind == "RIGHT" || kind == "FULL"}, node.Larg)
	if err != nil {
		return nil, err
	}
	right, err := c.fromItem(place{
		scope: p.scope, before: p.before.with(left.namespace), isPadded: p.isPadded || kind == "LEFT" || kind == "FULL",
		keepsEmpty: !p.isPadded && kind == "LEFT" && node.Quals.GetAConst().GetBoolval().GetBoolval(),
	}, node.Rarg)
	if err != nil {
		return nil, err
	}
	if err := checkNames(left.namespace, right.namespace); err != nil {
		return nil, err
	}

	joined := &fromItem{namespace: left.with(right.namespace)}
	var condition string
	if node.Quals != nil {
		condition, err = c.condition(p.scope.seeing(joined.namespace).in("JOIN conditions"), node.Quals)
	} else {
		condition, err = c.joinUsing(joined, left, right, node)
	}
	if err != nil {
		return nil, err
	}

	joined.sql = func() string {
		if kind == "INNER" && condition == "" {
			return fmt.Sprintf("(%s CROSS JOIN %s)", left.sql(), right.sql())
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
