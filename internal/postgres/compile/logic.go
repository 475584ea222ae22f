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

func truth(format string, args ...any) builtin.Value {
	return builtin.Value{SQL: "(" + fmt.Sprintf(format, args...) + ")", Type: types.Bool}
}

// connect joins conditions with AND or OR.
func connect(operator string, conditions ...string) builtin.Value {
	return truth("%s", strings.Join(conditions, " "+operator+" "))
}

func (c *compiler) boolean(s *scope, node *ast.Node) (string, error) {
	v, err := c.typed(s, node, types.Bool)
	return v.SQL, err
}

// condition compiles a boolean for a place that takes NULL for false, which some subqueries are much faster for.
func (c *compiler) condition(s *scope, node *ast.Node) (string, error) {
	if s.grouping != nil { // The whole may be a key.
		return c.boolean(s, node)
	}
	if logic := node.GetBoolExpr(); logic != nil && logic.Boolop != ast.BoolExprType_NOT_EXPR {
		v, err := c.logic(s, logic, true)
		return v.SQL, err
	}
	if link := node.GetSubLink(); link.GetSubLinkType() == ast.SubLinkType_ANY_SUBLINK {
		v, err := c.subLink(s, link, true)
		return v.SQL, c.at(err, link.Location)
	}
	return c.boolean(s, node)
}

func (c *compiler) logic(s *scope, node *ast.BoolExpr, isCondition bool) (builtin.Value, error) {
	operand := c.boolean
	if isCondition {
		operand = c.condition
	}

	operands := make([]string, len(node.Args))
	for i, arg := range node.Args {
		var err error
		operands[i], err = operand(s, arg)
		if err != nil {
			return builtin.Value{}, err
		}
	}

	if node.Boolop == ast.BoolExprType_NOT_EXPR {
		return truth("NOT %s", operands[0]), nil
	}
	operator := strings.TrimSuffix(node.Boolop.String(), "_EXPR")
	if isCondition || !slices.ContainsFunc(operands[1:], builtin.MayRaise) || slices.ContainsFunc(operands, builtin.IsVolatile) {
		return connect(operator, operands...), nil
	}

	// Outside a condition, DuckDB computes all operands. PostgreSQL stops at the first that decides.
	var decided strings.Builder
	for _, operand := range operands[:len(operands)-1] {
		fmt.Fprintf(&decided, "WHEN %s = %t THEN %[2]t ", operand, operator == "OR")
	}
	return truth("CASE %sELSE %s END", decided.String(), connect(operator, operands...).SQL), nil
}

// nullTest looks at each field of a record, as SQL has it.
func (c *compiler) nullTest(s *scope, node *ast.NullTest) (builtin.Value, error) {
	v, err := c.resolvedLate(s, node.Arg)
	if err != nil {
		return v, err
	}

	test := " " + strings.ReplaceAll(node.Nulltesttype.String(), "_", " ")
	if len(v.Type.Fields) == 0 {
		return truth("%s%s", builtin.Presence(v), test), nil
	}
	return truth("%s", builtin.Let(func(names ...string) string {
		record := builtin.Value{SQL: names[0], Type: v.Type}
		tests := make([]string, len(v.Type.Fields))
		for i := range tests {
			tests[i] = record.Field(i).SQL + test
		}
		return strings.Join(tests, " AND ")
	}, v.SQL)), nil
}

// resolvedLate is resolved, but leaves the type of a parameter to its other uses, as in $1 IS NULL OR id = $1.
func (c *compiler) resolvedLate(s *scope, node *ast.Node) (builtin.Value, error) {
	v, err := c.expression(s, node)
	if err != nil || v.Typed == nil || node.GetParamRef() == nil {
		return v, err
	}

	text, _ := c.parameters[node.GetParamRef().GetNumber()-1].Text(types.Unknown) // Even a faulty value is not NULL.
	if text == nil {
		return builtin.Null(types.Text), nil
	}
	return c.Literal("", types.Text)
}

var booleanTests = map[ast.BoolTestType]string{
	ast.BoolTestType_IS_TRUE:        "IS NOT DISTINCT FROM true",
	ast.BoolTestType_IS_NOT_TRUE:    "IS DISTINCT FROM true",
	ast.BoolTestType_IS_FALSE:       "IS NOT DISTINCT FROM false",
	ast.BoolTestType_IS_NOT_FALSE:   "IS DISTINCT FROM false",
	ast.BoolTestType_IS_UNKNOWN:     "IS NULL",
	ast.BoolTestType_IS_NOT_UNKNOWN: "IS NOT NULL",
}

func (c *compiler) booleanTest(s *scope, node *ast.BooleanTest) (builtin.Value, error) {
	operand, err := c.boolean(s, node.Arg)
	return truth("%s %s", operand, booleanTests[node.Booltesttype]), err
}

// branches returns the scope for those of CASE or COALESCE.
func (s *scope) branches(construct string) *scope {
	inner := *s
	inner.clause.isBranch = true
	inner.clause.allowsSets = false
	if s.clause.allowsSets {
		inner.clause.name = construct
	}
	return &inner
}

func (c *compiler) caseExpression(s *scope, node *ast.CaseExpr) (_ builtin.Value, err error) {
	s = s.branches("CASE")
	var subject builtin.Value
	if node.Arg != nil {
		subject, err = c.resolved(s, node.Arg)
		if err != nil {
			return subject, err
		}
	}

	var tests []builtin.Value
	var branches []*ast.Node
	for _, item := range node.Args {
		when := item.GetCaseWhen()
		test := builtin.Value{Type: types.Bool}
		if node.Arg != nil {
			test, err = c.expression(s, when.Expr)
		} else {
			test.SQL, err = c.condition(s, when.Expr)
		}
		if err != nil {
			return test, err
		}
		tests = append(tests, test)
		branches = append(branches, when.Result)
	}

	// PostgreSQL looks at the type of ELSE first.
	otherwise := &ast.Node{Node: &ast.Node_AConst{AConst: &ast.A_Const{Isnull: true, Location: -1}}}
	if node.Defresult != nil {
		otherwise = node.Defresult
	}
	results, err := c.expressions(s, append(branches, otherwise))
	if err != nil {
		return builtin.Value{}, err
	}
	results = slices.Concat(results[len(branches):], results[:len(branches)])

	switch {
	case node.Arg == nil:
		return c.Case(sqlOf(tests), results)
	case !builtin.IsVolatile(subject.SQL):
		return c.simpleCase(subject, tests, results)
	}

	// A volatile subject is computed once.
	var v builtin.Value
	sql := builtin.Let(func(names ...string) string {
		v, err = c.simpleCase(builtin.Value{SQL: names[0], Type: subject.Type}, tests, results)
		return v.SQL
	}, subject.SQL)
	return builtin.Value{SQL: sql, Type: v.Type}, err
}

func (c *compiler) simpleCase(subject builtin.Value, tests, results []builtin.Value) (builtin.Value, error) {
	conditions := make([]string, len(tests))
	for i, test := range tests {
		equal, err := c.Call("=", subject, test)
		if err != nil {
			return equal, err
		}
		conditions[i] = equal.SQL
	}
	return c.Case(conditions, results)
}

func sqlOf(values []builtin.Value) []string {
	sql := make([]string, len(values))
	for i, v := range values {
		sql[i] = v.SQL
	}
	return sql
}

func (c *compiler) coalesce(s *scope, node *ast.CoalesceExpr) (builtin.Value, error) {
	values, err := c.expressions(s.branches("COALESCE"), node.Args)
	if err != nil {
		return builtin.Value{}, err
	}
	return c.Coalesce(values)
}

// extreme compiles GREATEST and LEAST, which skip NULLs.
func (c *compiler) extreme(s *scope, node *ast.MinMaxExpr) (builtin.Value, error) {
	name := extremeName(node)
	values, err := c.expressions(s, node.Args)
	if err != nil {
		return builtin.Value{}, err
	}
	values, common, err := c.Unify(strings.ToUpper(name), values...)
	switch {
	case err != nil:
		return builtin.Value{}, err
	case common.Is(types.JSON):
		return builtin.Value{}, sqlstate.New(sqlstate.UndefinedFunction, "could not identify a comparison function for type json")
	case !builtin.HasKey(common) && !common.Is(types.Interval, types.Float4, types.Float8):
		return builtin.Value{SQL: name + "(" + strings.Join(sqlOf(values), ", ") + ")", Type: common}, nil
	}

	// Of equal values that print differently, the first counts.
	beats := map[string]string{"greatest": ">", "least": "<"}[name]
	best := values[0].SQL
	for _, next := range values[1:] {
		best = builtin.Let(func(v ...string) string {
			var wins builtin.Value
			wins, err = c.Call(beats, builtin.Value{SQL: v[1], Type: common}, builtin.Value{SQL: v[0], Type: common})
			return fmt.Sprintf("CASE WHEN %s IS NULL OR %s THEN %s ELSE %[1]s END", v[0], wins.SQL, v[1])
		}, best, next.SQL)
	}
	return builtin.Value{SQL: best, Type: common}, err
}
