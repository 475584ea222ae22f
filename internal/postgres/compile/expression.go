package compile

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/korvet-io/korvet/internal/postgres/builtin"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

func (c *compiler) expression(s *scope, node *ast.Node) (builtin.Value, error) {
	defer c.ascend()
	if err := c.descend(); err != nil {
		return builtin.Value{}, err
	}

	// A constant keeps its value, and a column finds its key by itself.
	if s.grouping != nil && node.GetColumnRef() == nil && (node.GetAConst() == nil || s.level.hasGroupingSets && s.isKeyed(node)) {
		if key := s.grouping.find(s, target{node: node}); key != nil {
			return key.grouped, nil
		}
	}

	v, err := c.byKind(s, node)
	if err != nil {
		return v, c.at(err, locationOf(node))
	}
	return v, c.Spend(v.SQL)
}

// isKeyed reports whether this very node is a key of the scope's grouping.
func (s *scope) isKeyed(node *ast.Node) bool {
	key := s.grouping.find(s, target{node: node})
	return key != nil && key.node == node
}

func (c *compiler) byKind(s *scope, node *ast.Node) (builtin.Value, error) {
	switch n := node.Node.(type) {
	case *ast.Node_ColumnRef:
		return s.reference(n.ColumnRef)
	case *ast.Node_AConst:
		return c.constant(n.AConst)
	case *ast.Node_ParamRef:
		return c.parameter(int(n.ParamRef.Number))
	case *ast.Node_TypeCast:
		return c.cast(s, n.TypeCast)
	case *ast.Node_AExpr:
		return c.operation(s, n.AExpr)
	case *ast.Node_BoolExpr:
		return c.logic(s, n.BoolExpr, false)
	case *ast.Node_NullTest:
		return c.nullTest(s, n.NullTest)
	case *ast.Node_BooleanTest:
		return c.booleanTest(s, n.BooleanTest)
	case *ast.Node_FuncCall:
		return c.call(s, n.FuncCall)
	case *ast.Node_SqlvalueFunction:
		return c.valueFunction(n.SqlvalueFunction)
	case *ast.Node_GroupingFunc:
		return c.groupingFunction(s.ownerOf(node), n.GroupingFunc)
	case *ast.Node_CaseExpr:
		return c.caseExpression(s, n.CaseExpr)
	case *ast.Node_CoalesceExpr:
		return c.coalesce(s, n.CoalesceExpr)
	case *ast.Node_MinMaxExpr:
		return c.extreme(s, n.MinMaxExpr)
	case *ast.Node_SubLink:
		return c.subLink(s, n.SubLink, false)
	case *ast.Node_AArrayExpr:
		return c.array(s, n.AArrayExpr)
	case *ast.Node_RowExpr:
		return c.row(s, n.RowExpr)
	case *ast.Node_AIndirection:
		return c.indirection(s, n.AIndirection)
	case *ast.Node_CollateClause:
		return c.collate(s, n.CollateClause)
	}
	return builtin.Value{}, builtin.Unsupported("this kind of expression")
}

func (c *compiler) expressions(s *scope, nodes []*ast.Node) ([]builtin.Value, error) {
	values := make([]builtin.Value, len(nodes))
	for i, node := range nodes {
		var err error
		values[i], err = c.expression(s, node)
		if err != nil {
			return nil, err
		}
	}
	return values, nil
}

// known makes a value of the type unknown a text.
func (c *compiler) known(v builtin.Value) (builtin.Value, error) {
	if !v.Type.Is(types.Unknown) {
		return v, nil
	}
	return c.Cast(v, types.Text, builtin.Implicit)
}

// resolved compiles an expression whose place says nothing about its type.
func (c *compiler) resolved(s *scope, node *ast.Node) (builtin.Value, error) {
	v, err := c.expression(s, node)
	if err != nil {
		return v, err
	}
	return c.known(v)
}

// typed compiles an expression whose place needs a type.
func (c *compiler) typed(s *scope, node *ast.Node, t types.Type) (builtin.Value, error) {
	v, err := c.expression(s, node)
	if err != nil {
		return v, err
	}

	if !builtin.CanCast(v.Type, t, builtin.Assignment) {
		err = sqlstate.New(sqlstate.DatatypeMismatch, "the argument must be type %s, not type %s", t.SQLName, v.Type.SQLName)
	} else {
		v, err = c.Cast(v, t, builtin.Assignment)
	}
	return v, c.at(err, locationOf(node))
}

func (c *compiler) constant(node *ast.A_Const) (builtin.Value, error) {
	switch value := node.Val.(type) {
	case nil:
		return builtin.Null(types.Unknown), nil
	case *ast.A_Const_Sval:
		return c.Literal(value.Sval.Sval, types.Unknown)
	case *ast.A_Const_Boolval:
		return c.Literal(strconv.FormatBool(value.Boolval.Boolval), types.Bool)
	case *ast.A_Const_Ival:
		return c.Literal(fmt.Sprint(value.Ival.Ival), types.Int4)
	case *ast.A_Const_Fval:
		for _, t := range []types.Type{types.Int4, types.Int8} {
			if v, err := c.Literal(value.Fval.Fval, t); err == nil {
				return v, nil
			}
		}
		return c.Literal(value.Fval.Fval, types.Numeric)
	}
	return builtin.Value{}, builtin.Unsupported("bit strings")
}

// parameter returns a parameter as a constant, so that it can be a pattern or a unit, and so that DuckDB skips files by it.
func (c *compiler) parameter(number int) (builtin.Value, error) {
	if number < 1 || number > len(c.parameters) {
		return builtin.Value{}, sqlstate.New(sqlstate.UndefinedParameter, "there is no parameter $%d", number)
	}

	p := &c.parameters[number-1]
	if p.Type.Is(types.Unknown) {
		v := builtin.Value{SQL: builtin.Null(types.Unknown).SQL, Type: types.Unknown}
		v.Typed = func(t types.Type) (builtin.Value, error) {
			if p.Type.Is(types.Unknown) {
				p.Type = t
			}
			typed, err := c.parameter(number)
			if err != nil {
				return typed, err
			}
			return c.Cast(typed, t, builtin.Explicit)
		}
		return v, nil
	}

	text, err := p.Text(p.Type)
	if err != nil || text == nil {
		return builtin.Null(p.Type), err
	}
	return c.Literal(*text, p.Type)
}

func (c *compiler) collate(s *scope, node *ast.CollateClause) (builtin.Value, error) {
	switch name := builtinName(node.Collname); name {
	case "default", "C", "POSIX", "ucs_basic", "C.utf8":
		return c.expression(s, node.Arg)
	default:
		return builtin.Value{}, builtin.Unsupported("the collation %q", name).WithHint("Texts sort by their code points.")
	}
}

// valueFunction compiles CURRENT_DATE and the other functions without parentheses.
func (c *compiler) valueFunction(node *ast.SQLValueFunction) (builtin.Value, error) {
	name := valueFunctionName(node)
	clocks := map[string]types.Type{
		"current_date": types.Date, "current_timestamp": types.Timestamptz, "localtime": types.Time, "localtimestamp": types.Timestamp,
	}
	t, isClock := clocks[name]
	switch {
	case name == "current_time":
		return builtin.Value{}, builtin.Unsupported("the type time with time zone").WithHint("Use LOCALTIME.")
	case name == "current_catalog":
		return c.Call("current_database")
	case name == "current_role", name == "user":
		return c.Call("current_user")
	case !isClock:
		return c.Call(name)
	}

	now, err := c.Call("now")
	if err != nil {
		return now, err
	}
	t.Modifier = min(node.Typmod, maxTimePrecision)
	return c.Cast(now, t, builtin.Explicit)
}

func valueFunctionName(node *ast.SQLValueFunction) string {
	return strings.ToLower(strings.TrimSuffix(strings.TrimPrefix(node.Op.String(), "SVFOP_"), "_N"))
}
