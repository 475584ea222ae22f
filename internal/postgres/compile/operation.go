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

// operand is a value, or the fields of a row constructor, which an operator compares one by one.
type operand struct {
	builtin.Value
	fields []builtin.Value
}

func (c *compiler) operand(s *scope, node *ast.Node) (operand, error) {
	row := node.GetRowExpr()
	if row == nil {
		v, err := c.expression(s, node)
		return operand{Value: v}, err
	}

	_, fields, err := c.rowFields(s, row)
	return operand{fields: fields}, err
}

func (c *compiler) operands(s *scope, nodes ...*ast.Node) ([]operand, error) {
	operands := make([]operand, len(nodes))
	for i, node := range nodes {
		var err error
		operands[i], err = c.operand(s, node)
		if err != nil {
			return nil, err
		}
	}
	return operands, nil
}

// whole returns an operand as one value.
func (c *compiler) whole(o operand) (builtin.Value, error) {
	if o.fields == nil {
		return o.Value, nil
	}
	return c.record(make([]string, len(o.fields)), o.fields)
}

func (c *compiler) operation(s *scope, node *ast.A_Expr) (builtin.Value, error) {
	name := builtinName(node.Name)
	if node.Lexpr == nil {
		v, err := c.expression(s, node.Rexpr)
		if err != nil {
			return v, err
		}
		return c.Call(name, v)
	}

	link := node.Rexpr.GetSubLink()
	if node.Kind == ast.A_Expr_Kind_AEXPR_OP && node.Lexpr.GetRowExpr() != nil && link.GetSubLinkType() == ast.SubLinkType_EXPR_SUBLINK {
		return c.comparisonWithRow(s, name, node.Lexpr, link)
	}

	if rows := rowsOfArray(node); rows != nil {
		return c.subLink(s, rows, false)
	}

	nodes := []*ast.Node{node.Lexpr, node.Rexpr}
	if list := node.Rexpr.GetList(); list != nil {
		nodes = append(nodes[:1], list.Items...)
	}
	o, err := c.operands(s, nodes...)
	if err != nil {
		return builtin.Value{}, err
	}

	switch node.Kind {
	case ast.A_Expr_Kind_AEXPR_IN:
		return c.in(name, o[0], o[1:])
	case ast.A_Expr_Kind_AEXPR_BETWEEN, ast.A_Expr_Kind_AEXPR_NOT_BETWEEN,
		ast.A_Expr_Kind_AEXPR_BETWEEN_SYM, ast.A_Expr_Kind_AEXPR_NOT_BETWEEN_SYM:
		return c.between(name, o[0], o[1], o[2])
	case ast.A_Expr_Kind_AEXPR_DISTINCT:
		return c.distinct(o[0], o[1])
	case ast.A_Expr_Kind_AEXPR_NOT_DISTINCT:
		v, err := c.distinct(o[0], o[1])
		return truth("NOT %s", v.SQL), err
	case ast.A_Expr_Kind_AEXPR_OP_ANY, ast.A_Expr_Kind_AEXPR_OP_ALL, ast.A_Expr_Kind_AEXPR_NULLIF:
		left, right, err := c.wholes(o[0], o[1])
		switch {
		case err != nil:
			return left, err
		case node.Kind == ast.A_Expr_Kind_AEXPR_NULLIF:
			return c.nullIf(left, right)
		}
		return c.quantified(name, left, right, node.Kind == ast.A_Expr_Kind_AEXPR_OP_ALL)
	}
	return c.apply(name, o[0], o[1])
}

// rowsOfArray returns x = ANY (SELECT ...) for x = ANY (ARRAY(SELECT ...)), since a join is faster. It returns nil for all else.
func rowsOfArray(node *ast.A_Expr) *ast.SubLink {
	link := node.Rexpr.GetSubLink()
	isAny := node.Kind == ast.A_Expr_Kind_AEXPR_OP_ANY && builtinName(node.Name) == "="
	if !isAny || link.GetSubLinkType() != ast.SubLinkType_ARRAY_SUBLINK || node.Lexpr.GetRowExpr() != nil {
		return nil
	}
	return &ast.SubLink{SubLinkType: ast.SubLinkType_ANY_SUBLINK, Testexpr: node.Lexpr, Subselect: link.Subselect}
}

func (c *compiler) wholes(a, b operand) (left, right builtin.Value, err error) {
	left, err = c.whole(a)
	if err == nil {
		right, err = c.whole(b)
	}
	return left, right, err
}

func (c *compiler) apply(operator string, a, b operand) (builtin.Value, error) {
	if a.fields != nil && b.fields != nil {
		return c.compareRows(operator, a.fields, b.fields)
	}

	left, right, err := c.wholes(a, b)
	if err != nil {
		return left, err
	}

	// Only the fields of two row constructors are cast to common types.
	hasSameType := func(a, b types.Field) bool { return a.Type.Is(b.Type) }
	if left.Type.Fields != nil && right.Type.Fields != nil && !slices.EqualFunc(left.Type.Fields, right.Type.Fields, hasSameType) {
		return left, sqlstate.New(sqlstate.DatatypeMismatch, "cannot compare rows with dissimilar column types")
	}
	return c.Call(operator, left, right)
}

var errRowLengths = syntaxError("unequal number of entries in row expressions")

func (c *compiler) compareRows(operator string, left, right []builtin.Value) (builtin.Value, error) {
	switch {
	case len(left) != len(right):
		return builtin.Value{}, errRowLengths
	case !slices.Contains([]string{"=", "<>", "<", "<=", ">", ">="}, operator):
		return builtin.Value{}, builtin.Unsupported("the operator %s for rows", operator)
	}

	// The first fields that are not equal decide.
	var rest builtin.Value
	for i := range slices.Backward(left) {
		v, err := c.Call(operator, left[i], right[i])
		if err != nil {
			return v, err
		}

		switch {
		case i == len(left)-1:
			rest = v
		case operator == "=":
			rest = connect("AND", v.SQL, rest.SQL)
		case operator == "<>":
			rest = connect("OR", v.SQL, rest.SQL)
		default:
			equal, _ := c.Call("=", left[i], right[i]) // What has an order has equality.
			rest = truth("CASE WHEN %s THEN %s ELSE %s END", equal.SQL, rest.SQL, v.SQL)
		}
	}
	return rest, nil
}

// in compiles IN, whose operator is =, and NOT IN, whose operator is <>.
func (c *compiler) in(operator string, subject operand, list []operand) (builtin.Value, error) {
	var conditions []string
	isConstant := func(o operand) bool { return o.Constant != nil || o.IsNull || o.Typed != nil }

	// PostgreSQL gives several constants one type with the subject, if there is one.
	values := []builtin.Value{subject.Value}
	for _, item := range list {
		if isConstant(item) {
			values = append(values, item.Value)
		}
	}
	if len(values) > 2 && subject.fields == nil {
		if keys, err := c.CommonKeys(values...); err == nil {
			keyword := map[string]string{"=": "IN", "<>": "NOT IN"}[operator]
			conditions = append(conditions, fmt.Sprintf("%s %s (%s)", keys[0], keyword, strings.Join(keys[1:], ", ")))
			list = slices.DeleteFunc(list, isConstant)
		}
	}

	for _, item := range list {
		v, err := c.apply(operator, subject, item)
		if err != nil {
			return v, err
		}
		conditions = append(conditions, v.SQL)
	}
	return connect(map[string]string{"=": "OR", "<>": "AND"}[operator], conditions...), nil
}

func (c *compiler) between(keywords string, subject, low, high operand) (builtin.Value, error) {
	ranges := [][2]operand{{low, high}}
	if strings.HasSuffix(keywords, "SYMMETRIC") {
		ranges = append(ranges, [2]operand{high, low})
	}

	var conditions []string
	for _, bounds := range ranges {
		above, err := c.apply(">=", subject, bounds[0])
		if err != nil {
			return above, err
		}
		below, err := c.apply("<=", subject, bounds[1])
		if err != nil {
			return below, err
		}
		conditions = append(conditions, connect("AND", above.SQL, below.SQL).SQL)
	}

	within := connect("OR", conditions...)
	if strings.HasPrefix(keywords, "NOT") {
		return truth("NOT %s", within.SQL), nil
	}
	return within, nil
}

func (c *compiler) distinct(a, b operand) (builtin.Value, error) {
	if a.fields == nil || b.fields == nil {
		left, right, err := c.wholes(a, b)
		if err != nil {
			return left, err
		}
		a.fields = []builtin.Value{left}
		b.fields = []builtin.Value{right}
	}
	if len(a.fields) != len(b.fields) {
		return builtin.Value{}, errRowLengths
	}

	var conditions []string
	for i := range a.fields {
		left, right, err := c.OperandKeys("=", a.fields[i], b.fields[i])
		if err != nil {
			return builtin.Value{}, err
		}
		conditions = append(conditions, left+" IS DISTINCT FROM "+right)
	}
	return connect("OR", conditions...), nil
}

// nullIf has the type that the operator = gives its first operand.
func (c *compiler) nullIf(a, b builtin.Value) (builtin.Value, error) {
	f, err := c.Resolve("=", []builtin.Value{a, b})
	if err != nil {
		return a, err
	}

	// PostgreSQL has operators for each pair of integers, of dates and times, and of name and text.
	result := a
	isPair := f.Args[0].Is(types.Int2, types.Int4, types.Int8) || f.Args[0].Category == 'D' || a.Type.Is(types.Name)
	if !a.Type.Is(f.Args[0]) && f.Args[0].Category != 'P' && (!isPair || a.Type.Is(types.Unknown)) {
		result, err = c.Cast(a, f.Args[0], builtin.Implicit)
		if err != nil {
			return result, err
		}
	}

	sql := builtin.Let(func(names ...string) string {
		if b.Constant == nil && !b.Type.Is(types.Unknown) {
			b = builtin.Value{SQL: names[1], Type: b.Type}
		}
		var equal builtin.Value
		equal, err = c.Call("=", builtin.Value{SQL: names[0], Type: result.Type}, b)
		return fmt.Sprintf("CASE WHEN %s THEN NULL ELSE %s END", equal.SQL, names[0])
	}, result.SQL, b.SQL)
	return builtin.Value{SQL: sql, Type: result.Type}, err
}

var errNotBoolean = sqlstate.New(sqlstate.WrongObjectType, "op ANY/ALL (array) requires operator to yield boolean")

// quantified compiles an operator with ANY or ALL of an array.
func (c *compiler) quantified(operator string, subject, array builtin.Value, isAll bool) (_ builtin.Value, err error) {
	if array.Type.Is(types.Unknown) {
		array, err = c.arrayFor(operator, subject, array)
		if err != nil {
			return array, err
		}
	}
	if array.Type.Element == nil {
		return array, sqlstate.New(sqlstate.WrongObjectType, "op ANY/ALL (array) requires array on right side")
	}

	if array.Constant != nil {
		return c.quantifiedConstant(operator, subject, array, isAll)
	}
	return c.quantifiedList(operator, subject, array, isAll)
}

// arrayFor gives a constant in quotes the type of an array of what an operator takes.
func (c *compiler) arrayFor(operator string, subject, array builtin.Value) (builtin.Value, error) {
	f, err := c.Resolve(operator, []builtin.Value{subject, array})
	if err != nil {
		return array, err
	}
	if f.Args[1].Category == 'P' {
		return array, builtin.Unsupported("an array of %s", subject.Type.SQLName)
	}
	return c.Cast(array, f.Args[1].Array(), builtin.Implicit)
}

func isMembership(operator string, isAll bool) bool {
	return (operator == "=" && !isAll) || (operator == "<>" && isAll)
}

// maxListed is the number of elements up to which a constant array is written out, so that DuckDB can skip files by them.
const maxListed = 200

func (c *compiler) quantifiedConstant(operator string, subject, array builtin.Value, isAll bool) (builtin.Value, error) {
	texts, err := types.SplitTextArray(*array.Constant)
	switch {
	case err != nil || len(texts) == 0, len(texts) > maxListed && !isMembership(operator, isAll):
		return c.quantifiedList(operator, subject, array, isAll)
	case len(texts) > maxListed:
		elements := &query{sql: selectList([]string{"unnest(" + array.SQL + ")"}), columns: []column{{value: builtin.Value{Type: *array.Type.Element}}}}
		return c.quantifiedQuery(operator, subject, elements, isAll)
	}

	var conditions, keys []string
	var subjectKey string
	for _, text := range texts {
		element := builtin.Null(*array.Type.Element)
		if text != nil {
			element, err = c.Literal(string(text), *array.Type.Element)
		}
		if err != nil {
			return element, err
		}

		v, err := c.Call(operator, subject, element)
		if err != nil {
			return v, err
		}
		if !v.Type.Is(types.Bool) {
			return v, errNotBoolean
		}
		conditions = append(conditions, v.SQL)

		// A numeric's key depends on its scale, so only other types can stand in a list.
		if isMembership(operator, isAll) && !element.Type.Is(types.Numeric) {
			left, right, _ := c.OperandKeys(operator, subject, element) // The call has passed.
			subjectKey = left
			keys = append(keys, right)
		}
	}

	switch {
	case keys != nil && isAll:
		return truth("%s NOT IN (%s)", subjectKey, strings.Join(keys, ", ")), nil
	case keys != nil:
		return truth("%s IN (%s)", subjectKey, strings.Join(keys, ", ")), nil
	case isAll:
		return connect("AND", conditions...), nil
	}
	return connect("OR", conditions...), nil
}

func (c *compiler) quantifiedList(operator string, subject, array builtin.Value, isAll bool) (_ builtin.Value, err error) {
	// DuckDB searches a list many times faster than it applies a lambda to each element.
	if isMembership(operator, isAll) && subject.Type.Is(*array.Type.Element) && subject.Type.Is(types.Int4, types.Int8, types.Text, types.UUID) {
		const template = "CASE WHEN list_contains($1, $2) THEN %t WHEN len($1) = 0 OR ($2 IS NOT NULL AND list_count($1) = len($1)) THEN %t END"
		return truth("%s", builtin.Expand(fmt.Sprintf(template, !isAll, isAll), array.SQL, subject.SQL)), nil
	}

	results := builtin.Let(func(names ...string) string {
		if subject.Constant == nil && !subject.Type.Is(types.Unknown) {
			subject = builtin.Value{SQL: names[0], Type: subject.Type}
		}
		return builtin.Each(names[1], func(element string) string {
			var v builtin.Value
			v, err = c.Call(operator, subject, builtin.Value{SQL: element, Type: *array.Type.Element})
			if err == nil && !v.Type.Is(types.Bool) {
				err = errNotBoolean
			}
			return v.SQL
		})
	}, subject.SQL, array.SQL)

	template := fmt.Sprintf("CASE WHEN list_contains($1, %t) THEN %[1]t WHEN list_count($1) = len($1) THEN %t END", !isAll, isAll)
	return truth("%s", builtin.Expand(template, results)), err
}
