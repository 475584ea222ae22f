package catalog

import (
	"cmp"
	"slices"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/korvet-io/korvet/internal/postgres/compile"
)

// This file finds the tables whose columns a statement can show, since loading a live table is expensive.

// filter reports whether a table's columns can be in a result. It may be wrong only by saying yes.
type filter func(table) bool

func everyTable(table) bool { return true }
func noTable(table) bool    { return false }

func anyOf(filters []filter) filter {
	return func(t table) bool { return slices.ContainsFunc(filters, func(f filter) bool { return f(t) }) }
}

func allOf(filters []filter) filter {
	return func(t table) bool { return !slices.ContainsFunc(filters, func(f filter) bool { return !f(t) }) }
}

// maxConditions bounds the work for each table. Further conditions are taken to be true.
const maxConditions = 200

// columnFilter reads the conditions of each SELECT that lists columns, and takes what it does not understand to be true.
func columnFilter(statement Statement, hasIndexes bool) filter {
	var filters []filter
	budget := maxConditions
	compile.Walk(statement.Tree, func(node *ast.Node) bool {
		for _, s := range selectionsIn(node.GetSelectStmt()) {
			for _, list := range s.lists {
				budget--
				if budget < 0 {
					filters = []filter{everyTable}
					return false
				}
				c := conditions{parameters: statement.Parameters, properties: s.propertiesOf(list), budget: &budget, hasIndexes: hasIndexes}
				filters = append(filters, allOf(c.readAll(slices.Concat(s.required, list.conditions))))
			}
		}
		return true
	})
	return anyOf(filters)
}

// selection is one SELECT, without its subqueries.
type selection struct {
	relations  map[string]string // the names of the system relations in FROM, by their aliases
	lists      []columnList
	required   []*ast.Node    // the conditions that each row of the result meets
	equalities [][2]reference // the columns that are equal in each row in which neither is NULL
}

// columnList is a use of pg_attribute or information_schema.columns.
type columnList struct {
	alias      string
	conditions []*ast.Node // those of the outer joins that add its rows
}

// reference is the name of a column, and the alias before it or "".
type reference struct{ alias, name string }

func referenceIn(node *ast.Node) (_ reference, ok bool) {
	parts := node.GetColumnRef().GetFields()
	if len(parts) == 0 {
		return reference{}, false
	}
	return reference{lastName(parts[:len(parts)-1]), lastName(parts)}, true
}

// lastName returns a name without its qualifiers, or "" if it has no parts.
func lastName(parts []*ast.Node) string {
	if len(parts) == 0 {
		return ""
	}
	return parts[len(parts)-1].GetString_().GetSval()
}

// selectionsIn returns a SELECT, or the operands of a set operation.
func selectionsIn(node *ast.SelectStmt) []*selection {
	switch {
	case node == nil:
		return nil
	case node.Op != ast.SetOperation_SETOP_NONE:
		return append(selectionsIn(node.Larg), selectionsIn(node.Rarg)...)
	}

	s := &selection{relations: map[string]string{}, required: conjuncts(node.WhereClause)}
	s.link(s.required)
	for _, item := range node.FromClause {
		s.read(item, nil, true)
	}
	return []*selection{s}
}

func conjuncts(condition *ast.Node) (parts []*ast.Node) {
	switch logic := condition.GetBoolExpr(); {
	case condition == nil:
		return nil
	case logic.GetBoolop() != ast.BoolExprType_AND_EXPR:
		return []*ast.Node{condition}
	}
	for _, arg := range condition.GetBoolExpr().Args {
		parts = append(parts, conjuncts(arg)...)
	}
	return parts
}

// read takes a part of FROM, and the conditions that its rows must meet. isRequired is false if an outer join pads it.
func (s *selection) read(item *ast.Node, conditions []*ast.Node, isRequired bool) {
	if name := item.GetRangeVar(); name != nil {
		s.addRelation(name, conditions)
	}
	join := item.GetJoinExpr()
	if join == nil {
		return
	}

	on := conjuncts(join.Quals)
	s.link(on)
	matched := slices.Concat(conditions, on)
	switch {
	case join.Jointype == ast.JoinType_JOIN_INNER && isRequired:
		s.required = append(s.required, on...)
		s.read(join.Larg, conditions, true)
		s.read(join.Rarg, conditions, true)
	case join.Jointype == ast.JoinType_JOIN_INNER:
		s.read(join.Larg, matched, false)
		s.read(join.Rarg, matched, false)
	case join.Jointype == ast.JoinType_JOIN_LEFT:
		s.read(join.Larg, conditions, isRequired)
		s.read(join.Rarg, matched, false)
	default:
		s.read(join.Larg, conditions, false)
		s.read(join.Rarg, conditions, false)
	}
}

func (s *selection) addRelation(name *ast.RangeVar, conditions []*ast.Node) {
	system := findSystemRelation(name.Schemaname, name.Relname)
	if system == nil {
		return
	}

	alias := cmp.Or(name.Alias.GetAliasname(), name.Relname)
	if len(name.Alias.GetColnames()) == 0 { // Otherwise the columns' names say nothing.
		s.relations[alias] = system.name
	}
	if system.name == "pg_attribute" || system.name == "columns" {
		s.lists = append(s.lists, columnList{alias, conditions})
	}
}

func (s *selection) link(conditions []*ast.Node) {
	for _, condition := range conditions {
		comparison := condition.GetAExpr()
		left, isLeft := referenceIn(comparison.GetLexpr())
		right, isRight := referenceIn(comparison.GetRexpr())
		isEquality := comparison.GetKind() == ast.A_Expr_Kind_AEXPR_OP && lastName(comparison.Name) == "="
		if isEquality && isLeft && isRight && len(s.equalities) < maxConditions {
			s.equalities = append(s.equalities, [2]reference{left, right}, [2]reference{right, left})
		}
	}
}

// property is what a column says about the table that has a listed column.
type property int

const (
	tableOID property = iota + 1
	tableName
	schemaOID
	schemaName
)

// ownColumns has those by which a list of columns names their table.
var ownColumns = map[string]map[string]property{
	"pg_attribute": {"attrelid": tableOID},
	"columns":      {"table_name": tableName, "table_schema": schemaName},
}

// propertiesOf follows the joins from a list of columns to pg_class and on to pg_namespace.
func (s *selection) propertiesOf(list columnList) map[reference]property {
	known := map[reference]property{}
	var learn func(reference, property)
	learn = func(column reference, p property) {
		if known[column] != 0 {
			return
		}
		known[column] = p
		if column.name != "oid" { // Without its alias it is the same column, or else ambiguous.
			learn(reference{"", column.name}, p)
		}

		switch relation := s.relations[column.alias]; {
		case column.name == "oid" && relation == "pg_class" && p == tableOID:
			learn(reference{column.alias, "relname"}, tableName)
			learn(reference{column.alias, "relnamespace"}, schemaOID)
		case column.name == "oid" && relation == "pg_namespace" && p == schemaOID:
			learn(reference{column.alias, "nspname"}, schemaName)
		}
		for _, equality := range s.equalities {
			if equality[0] == column {
				learn(equality[1], p)
			}
		}
	}

	for name, p := range ownColumns[s.relations[list.alias]] {
		learn(reference{list.alias, name}, p)
	}
	return known
}
