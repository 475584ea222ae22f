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
	// soleAlias qualifies all columns of the item. It is "" if they have several.
	soleAlias string
	// position returns the column that numbers the rows of a sorted subquery. It is nil if the item has none.
	position func() string

	rowKey    string // see Relation.RowKey
	isCounted bool   // see arrivalKey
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

	return &fromItem{namespace: all, position: firstPosition(items...), sql: func() string {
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
		reads := s.level.reads
		q, err := c.subquery(s, n.RangeSubselect.Subquery)
		if err != nil {
			return nil, err
		}
		s.level.arrival.note(q, s.level.reads > reads)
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
		p.scope.level.arrival.note(common.query, false)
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
	if relation.View != nil {
		q, err := c.view(relation.View)
		if err != nil {
			return nil, err
		}
		p.scope.level.arrival.note(q, false)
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
	if relation.RowKey != nil {
		item.rowKey = relation.RowKey(alias)
	}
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

	host := &expandable{alias: alias, forms: p.scope.level.newForms(alias, s.columns...)}
	if p.isPadded {
		s.mark = alias + `."#row"`
	} else {
		p.scope.level.expandables = append(p.scope.level.expandables, host)
	}

	item := &fromItem{namespace: s.namespace(), soleAlias: alias}
	item.sql = func() string {
		rows := sql()
		if item.isCounted {
			rows = fmt.Sprintf("(SELECT *, row_number() OVER () AS %s FROM %s)", serialName, rows)
		}
		if s.isMarked {
			rows = fmt.Sprintf(`(SELECT *, true AS "#row" FROM %s)`, rows)
		}
		return host.forms.addTo(host.expand(rows + " AS " + alias))
	}
	p.scope.level.arrival.keys = append(p.scope.level.arrival.keys, item.arrivalKey)
	return item, err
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
