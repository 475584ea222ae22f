package compile

import (
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/korvet-io/korvet/internal/postgres/builtin"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

// selection is a SELECT on its way through the compiler. Its SQL has up to three layers: the groups with their
// aggregates, the outputs with their windows, and then DISTINCT, ORDER BY and LIMIT.
type selection struct {
	node    *ast.SelectStmt
	scope   *scope   // of the outputs
	targets []target // the outputs, and then what only ORDER BY or DISTINCT ON reads

	// rows returns the clauses from FROM on, once the outputs have been compiled.
	rows func() string

	tableAlias string // of the only table in FROM, if each output is a function of one of its rows; otherwise ""
}

// target is an expression, or a column that a star stands for.
type target struct {
	name string
	node *ast.Node

	column *column
	owner  *scope // of the column
}

func (c *compiler) selection(outer *scope, node *ast.SelectStmt, keepsUnknown bool) (*query, error) {
	outer.level.hasGroupingSets = slices.ContainsFunc(node.GroupClause, func(node *ast.Node) bool { return node.GetGroupingSet() != nil })
	from, err := c.fromList(outer, node.FromClause)
	if err != nil {
		return nil, err
	}
	s := outer.seeing(from.namespace)
	s.level.position = s.level.positionOf(from)
	if err := s.level.defineWindows(node.WindowClause); err != nil {
		return nil, err
	}

	for _, conjunct := range conjuncts(node.WhereClause) {
		condition, err := c.condition(s.in("WHERE"), conjunct)
		if err != nil {
			return nil, err
		}
		s.level.conditions = append(s.level.conditions, condition)
	}

	sel := &selection{node: node, scope: s.in("the select list"), tableAlias: from.alias}
	sel.scope.clause.allowsWindows = true
	sel.scope.clause.allowsSets = true
	sel.rows = func() string {
		conditions := s.level.placeGuards()
		return " FROM " + from.sql() + s.level.groupedSet + where(conditions...)
	}

	sel.targets, err = c.targets(sel.scope, node.TargetList)
	if err != nil {
		return nil, err
	}
	isGrouped := c.isGrouped(s, node)
	if isGrouped {
		if err := c.group(sel); err != nil {
			return nil, err
		}
	}

	q, err := c.finish(outer, sel, keepsUnknown)
	if err != nil {
		return nil, err
	}

	q.isSingle = (isGrouped || node.FromClause == nil) && node.GroupClause == nil && s.level.sets == nil
	if !isGrouped && isPlain(node, q.columns) {
		q.plain = &plain{from, s.level}
	}
	return q, nil
}

// conjuncts returns the parts that AND joins in a condition, which may be nil.
func conjuncts(node *ast.Node) (parts []*ast.Node) {
	switch {
	case node == nil:
		return nil
	case node.GetBoolExpr().GetBoolop() != ast.BoolExprType_AND_EXPR:
		return []*ast.Node{node}
	}

	for _, arg := range node.GetBoolExpr().Args {
		parts = append(parts, conjuncts(arg)...)
	}
	return parts
}

// where returns "" for no conditions.
func where(conditions ...string) string {
	if len(conditions) == 0 {
		return ""
	}
	return " WHERE " + strings.Join(conditions, " AND ")
}

func (c *compiler) targets(s *scope, nodes []*ast.Node) (targets []target, _ error) {
	for _, item := range nodes {
		given := item.GetResTarget()
		expanded, isStar, err := c.expandStar(s, given.Val)
		switch {
		case err != nil:
			return nil, c.at(err, given.Location)
		case isStar:
			targets = append(targets, expanded...)
		case given.Name != "":
			targets = append(targets, target{name: given.Name, node: given.Val})
		default:
			targets = append(targets, target{name: columnName(given.Val), node: given.Val})
		}
	}
	return targets, nil
}

// expandStar returns what *, t.* or (record).* stands for.
func (c *compiler) expandStar(s *scope, node *ast.Node) (targets []target, ok bool, _ error) {
	if indirection := node.GetAIndirection(); isStar(indirection.GetIndirection()) {
		targets, err := c.expandRecord(s, indirection)
		return targets, true, err
	}
	fields := node.GetColumnRef().GetFields()
	if !isStar(fields) {
		return nil, false, nil
	}

	columns := s.columns
	owner := s
	if len(fields) > 1 {
		source, found, err := s.findSource(names(fields[:len(fields)-1]))
		if err != nil {
			return nil, true, err
		}
		columns = source.columns
		owner = found
	} else if len(s.sources) == 0 {
		return nil, true, syntaxError("SELECT * with no tables specified is not valid")
	}

	for _, column := range columns {
		if err := c.Spend(column.value.SQL); err != nil {
			return nil, true, err
		}
		targets = append(targets, target{name: column.name, column: column, owner: owner})
	}
	return targets, true, nil
}

func (c *compiler) expandRecord(s *scope, node *ast.A_Indirection) (targets []target, _ error) {
	path := node.Indirection[:len(node.Indirection)-1]
	record, err := c.indirection(s, &ast.A_Indirection{Arg: node.Arg, Indirection: path})
	if err != nil {
		return nil, err
	}
	if !record.Type.Is(types.Record) {
		return nil, sqlstate.New(sqlstate.WrongObjectType, "type %s is not composite", record.Type.SQLName)
	}

	for _, field := range record.Type.Fields {
		name := &ast.Node{Node: &ast.Node_String_{String_: &ast.String{Sval: field.Name}}}
		selected := &ast.A_Indirection{Arg: node.Arg, Indirection: append(slices.Clone(path), name)}
		targets = append(targets, target{name: field.Name, node: &ast.Node{Node: &ast.Node_AIndirection{AIndirection: selected}}})
	}
	return targets, nil
}

// value compiles a target in a scope of the SELECT that it belongs to.
func (c *compiler) value(s *scope, t target) (builtin.Value, error) {
	switch {
	case t.column == nil:
		return c.expression(s, t.node)
	case t.owner.level == s.level:
		return s.read(t.column)
	}
	return s.readFrom(t.owner, t.column)
}

// columnOf returns the column that a target merely names, or nil.
func (s *scope) columnOf(t target) *column {
	if reference := t.node.GetColumnRef(); reference != nil {
		found, _, _ := s.find(names(reference.Fields))
		return found
	}
	return t.column
}

func (s *scope) sameTargets(a, b target) bool {
	if a.column != nil || b.column != nil {
		return s.columnOf(a).is(s.columnOf(b))
	}
	return s.same(a.node, b.node)
}

// output returns the index of the output that an item of a clause names by its position or its name, or else -1.
func (s *scope) output(outputs []target, node *ast.Node, clause string) (int, error) {
	if constant := node.GetAConst(); constant != nil {
		position := int(constant.GetIval().GetIval())
		switch {
		case constant.GetIval() == nil:
			return 0, syntaxError("non-integer constant in %s", clause)
		case position < 1 || position > len(outputs):
			return 0, sqlstate.New(sqlstate.InvalidColumnReference, "%s position %d is not in select list", clause, position)
		}
		return position - 1, nil
	}

	found := -1
	parts := names(node.GetColumnRef().GetFields())
	for i, output := range outputs {
		switch {
		case len(parts) != 1 || output.name != parts[0]:
		case found < 0:
			found = i
		case !s.sameTargets(outputs[found], output):
			return 0, sqlstate.New(sqlstate.AmbiguousColumn, "%s %q is ambiguous", clause, parts[0])
		}
	}
	return found, nil
}
