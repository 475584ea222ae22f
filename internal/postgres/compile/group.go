package compile

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/korvet-io/korvet/internal/postgres/builtin"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

// grouping is the layer of a SELECT that computes its groups. The clauses above it read its keys and aggregates as columns.
type grouping struct {
	alias   string
	keys    []groupKey
	outputs []string          // the layer's select list
	names   map[string]string // of the outputs, by their SQL
	forms   *forms
}

type groupKey struct {
	target                // Its column is set whenever the key merely names one.
	name    string        // in the layer's select list
	grouped builtin.Value // as the clauses above the layer read it
}

func (c *compiler) isGrouped(s *scope, node *ast.SelectStmt) bool {
	isGrouped := node.GroupClause != nil || node.HavingClause != nil
	for _, item := range slices.Concat(node.TargetList, node.SortClause, node.DistinctClause, node.WindowClause) {
		Walk(item, func(node *ast.Node) bool {
			if call := node.GetFuncCall(); call != nil && call.Over == nil {
				name := builtinName(call.Funcname)
				isAggregate := call.AggWithinGroup || c.Has(name, builtin.Aggregate)
				isGrouped = isGrouped || (isAggregate && s.ownerOf(node) == s)
			}
			return !isGrouped && node.GetSelectStmt() == nil
		})
	}
	return isGrouped
}

// group puts the layer of groups below a selection's outputs.
func (c *compiler) group(sel *selection) error {
	if sel.node.GroupDistinct {
		return builtin.Unsupported("GROUP BY DISTINCT")
	}

	g := &grouping{alias: c.newAlias(), names: map[string]string{}}
	g.forms = sel.scope.level.newForms(g.alias)
	groupBy, err := c.groupItems(sel, g, sel.node.GroupClause)
	if err != nil {
		return err
	}
	if groupBy != "" {
		groupBy = " GROUP BY " + groupBy
	}

	sel.scope.grouping = g
	having := ""
	if sel.node.HavingClause != nil {
		s := sel.scope.in("HAVING")
		s.grouping = g
		condition, err := c.boolean(s, sel.node.HavingClause)
		if err != nil {
			return err
		}
		having = where(condition)
	}

	rows := sel.rows
	sel.tableAlias = ""
	sel.rows = func() string {
		if len(g.keys) == 0 {
			g.add("count(*)") // It makes one group of all rows, even if no aggregate is read.
		}
		groups := fmt.Sprintf("(SELECT %s%s%s) AS %s", strings.Join(g.outputs, ", "), rows(), groupBy, g.alias)
		return " FROM " + g.forms.addTo(groups) + having
	}
	return nil
}

// add returns the name of an expression in the layer's select list. No table has a column with such a name.
func (g *grouping) add(sql string) string {
	if g.names[sql] == "" {
		g.names[sql] = fmt.Sprintf(`"#%d"`, len(g.outputs)+1)
		g.outputs = append(g.outputs, sql+" AS "+g.names[sql])
	}
	return g.names[sql]
}

// compute has the layer compute a value, and returns it as the clauses above read it.
func (g *grouping) compute(v builtin.Value) builtin.Value {
	computed := builtin.Value{SQL: g.alias + "." + g.add(v.SQL), Type: v.Type}
	g.forms.note(computed)
	return computed
}

func (c *compiler) groupItems(sel *selection, g *grouping, nodes []*ast.Node) (string, error) {
	items := make([]string, len(nodes))
	for i, node := range nodes {
		var err error
		items[i], err = c.groupItem(sel, g, node)
		if err != nil {
			return "", c.at(err, locationOf(node))
		}
	}
	return strings.Join(items, ", "), nil
}

var groupingSets = map[ast.GroupingSetKind]string{
	ast.GroupingSetKind_GROUPING_SET_ROLLUP: "ROLLUP ",
	ast.GroupingSetKind_GROUPING_SET_CUBE:   "CUBE ",
	ast.GroupingSetKind_GROUPING_SET_SETS:   "GROUPING SETS ",
}

func (c *compiler) groupItem(sel *selection, g *grouping, node *ast.Node) (string, error) {
	if set := node.GetGroupingSet(); set != nil {
		items, err := c.groupItems(sel, g, set.Content)
		return groupingSets[set.Kind] + "(" + items + ")", err
	}
	if row := node.GetRowExpr(); row.GetRowFormat() == ast.CoercionForm_COERCE_IMPLICIT_CAST {
		items, err := c.groupItems(sel, g, row.Args)
		return "(" + items + ")", err
	}

	// A name is that of an input column before it is that of an output.
	s := sel.scope.in("GROUP BY")
	s.clause.allowsSets = true
	t := target{node: node}
	if (&scope{namespace: s.namespace}).columnOf(t) == nil {
		index, err := s.output(sel.targets, node, "GROUP BY")
		if err != nil {
			return "", err
		}
		if index >= 0 {
			t = sel.targets[index]
		}

		// PostgreSQL would take the two outputs for different keys.
		isRepeated := slices.ContainsFunc(sel.targets[:max(index, 0)], func(earlier target) bool { return s.sameTargets(earlier, t) })
		if isRepeated && s.level.hasGroupingSets {
			return "", builtin.Unsupported("grouping sets with an output that repeats an earlier one")
		}
	}

	if key := g.find(s, t); key != nil {
		return key.name, nil
	}
	return c.addKey(s, g, t)
}

func (g *grouping) find(s *scope, t target) *groupKey {
	for i, key := range g.keys {
		if s.sameTargets(key.target, t) {
			return &g.keys[i]
		}
	}
	return nil
}

func (c *compiler) addKey(s *scope, g *grouping, t target) (string, error) {
	v, err := c.value(s, t)
	if err != nil {
		return "", err
	}
	v, err = c.known(v)
	if err != nil {
		return "", err
	}
	sql, err := builtin.Key(v)
	if err != nil {
		return "", err
	}

	key := groupKey{target: t, name: g.add(sql)}
	key.column = s.columnOf(t)
	switch {
	case !builtin.HasKey(v.Type):
	case s.level.hasGroupingSets:
		v.SQL = fmt.Sprintf("CASE WHEN GROUPING(%s) = 0 THEN first(%s) END", key.name, v.SQL)
	default:
		v.SQL = "first(" + v.SQL + ")"
	}
	key.grouped = g.compute(v)
	g.keys = append(g.keys, key)
	return key.name, nil
}

// groupedSet returns the value of a set-returning function in GROUP BY, where DuckDB allows none. It joins its rows instead.
func (c *compiler) groupedSet(s *scope, set builtin.Value) (builtin.Value, error) {
	if s.level.groupedSet != "" {
		return set, builtin.Unsupported("several set-returning functions in GROUP BY")
	}

	alias := c.newAlias()
	s.level.groupedSet = ", " + c.unnest([]rowSet{{Value: set}}, false) + " AS " + alias
	return builtin.Value{SQL: alias + "." + columnAlias(0), Type: set.Type}, nil
}

func (c *compiler) groupingFunction(s *scope, node *ast.GroupingFunc) (builtin.Value, error) {
	var keys []string
	for _, arg := range node.Args {
		var key *groupKey
		if s.grouping != nil {
			key = s.grouping.find(s, target{node: arg})
		}
		if key == nil {
			return builtin.Value{}, sqlstate.New(sqlstate.GroupingError,
				"arguments to GROUPING must be grouping expressions of the associated query level")
		}
		keys = append(keys, key.name)
	}
	return s.grouping.compute(builtin.Value{SQL: "CAST(GROUPING(" + strings.Join(keys, ", ") + ") AS INTEGER)", Type: types.Int4}), nil
}
