package filter

import (
	"bytes"
	"math"
	"regexp"
	"regexp/syntax"
	"slices"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/parser/operator"
)

func isNot(tree ast.Node) bool {
	t, ok := tree.(*ast.UnaryNode)
	return ok && (t.Operator == "!" || t.Operator == "not")
}

func (c *compiler) unary(t *ast.UnaryNode) node {
	operand := c.compile(t.Node)
	if isNot(t) {
		return func(e *evaluation) value { return boolean(!operand(e).isTrue()) }
	}
	zero := integer(0)
	return func(e *evaluation) value { return calculate(t.Operator, zero, operand(e)) }
}

func (c *compiler) binary(t *ast.BinaryNode) node {
	if isNot(t.Left) && !operator.IsBoolean(t.Operator) {
		return c.fail("a negation applies only to the next operand: write !(a %s b)", t.Operator)
	}
	left := probed(c.operand(t.Left, t.Operator, t.Right), t.Operator, t.Right)
	if list, ok := t.Right.(*ast.ArrayNode); ok && t.Operator == "in" {
		return c.inList(left, list)
	} else if t.Operator == "matches" {
		return c.matches(left, t.Right)
	}
	right := probed(c.operand(t.Right, t.Operator, t.Left), t.Operator, t.Left)
	switch t.Operator {
	case "&&", "and":
		return func(e *evaluation) value { return boolean(left(e).isTrue() && right(e).isTrue()) }
	case "||", "or":
		return func(e *evaluation) value { return boolean(left(e).isTrue() || right(e).isTrue()) }
	case "??":
		return func(e *evaluation) value {
			if v := left(e); v.kind != kindNull {
				return v
			}
			return right(e)
		}
	case "in":
		return func(e *evaluation) value { return boolean(e.has(right(e), left(e))) }
	case "+", "-", "*", "/", "%":
		return func(e *evaluation) value { return calculate(t.Operator, left(e), right(e)) }
	}
	test := comparison(t.Operator)
	if test == nil {
		return c.fail("the operator %s is not supported", t.Operator)
	}
	return func(e *evaluation) value {
		a, b := left(e), right(e)
		return boolean(e.spend(len(a.text)+len(b.text)) && test(a, b))
	}
}

// comparison returns nil for an unknown operator.
func comparison(name string) func(a, b value) bool {
	ordered := func(orders ...int) func(a, b value) bool {
		return func(a, b value) bool {
			order, ok := compare(a, b)
			return ok && slices.Contains(orders, order)
		}
	}
	textual := func(test func(a, b []byte) bool) func(a, b value) bool {
		return func(a, b value) bool { return a.hasText() && b.hasText() && test(a.text, b.text) }
	}
	return map[string]func(a, b value) bool{
		"==": equal, "!=": func(a, b value) bool { return !equal(a, b) },
		"<": ordered(-1), "<=": ordered(-1, 0), ">": ordered(1), ">=": ordered(0, 1),
		"contains":   textual(bytes.Contains),
		"startsWith": textual(bytes.HasPrefix), "endsWith": textual(bytes.HasSuffix),
	}[name]
}

func (c *compiler) inList(left node, list *ast.ArrayNode) node {
	var items []node
	for _, item := range list.Nodes {
		items = append(items, c.compile(item))
	}
	return func(e *evaluation) value {
		v := left(e)
		return boolean(slices.ContainsFunc(items, func(item node) bool {
			other := item(e)
			return e.spend(len(other.text)) && equal(v, other)
		}))
	}
}

// has reports whether an array has an element, or an object or the headers a name.
func (e *evaluation) has(container, v value) (found bool) {
	if container.kind != kindArray {
		_, found = e.member(container, v)
		return found
	}
	e.each(container, func(_ []byte, item func() value) { found = found || equal(v, item()) })
	return found
}

// matches charges the worst case of a regular expression: each instruction for each byte.
func (c *compiler) matches(left node, right ast.Node) node {
	pattern, ok := right.(*ast.StringNode)
	if !ok {
		return c.fail("matches needs a regular expression in quotes")
	}
	parsed, err := syntax.Parse(pattern.Value, syntax.Perl)
	if err != nil {
		return c.fail("%w", err)
	}
	program, err := syntax.Compile(parsed.Simplify())
	if err != nil {
		return c.fail("%w", err)
	}
	size := len(program.Inst)
	c.instructions += size
	if c.instructions > maxInstructions {
		return c.fail("the regular expressions have more than %d instructions: use lower repeat counts",
			maxInstructions)
	}
	re, err := regexp.Compile(pattern.Value)
	if err != nil {
		return c.fail("%w", err)
	}
	return func(e *evaluation) value {
		v := left(e)
		return boolean(v.hasText() && e.spend(size*len(v.text)) && re.Match(v.text))
	}
}

// calculate keeps integers exact while the result fits into 64 bits. It returns null if there is no result.
func calculate(op string, a, b value) value {
	x, xOK := a.number()
	y, yOK := b.number()
	exact := x.exact && y.exact
	var i int64
	var f float64
	switch {
	case !xOK || !yOK:
		return value{}
	case op == "+":
		i, f = x.int+y.int, x.float+y.float
	case op == "-":
		i, f = x.int-y.int, x.float-y.float
	case op == "*":
		i, f = x.int*y.int, x.float*y.float
	case op == "/":
		return float(x.float / y.float)
	case exact && y.int != 0:
		return integer(x.int % y.int)
	default:
		return float(math.Mod(x.float, y.float))
	}
	if exact && math.Abs(f-float64(i)) < 1<<62 { // an overflow is off by about 2^64
		return integer(i)
	}
	return float(f)
}
