package filter

import (
	"strconv"

	"github.com/expr-lang/expr/ast"

	"github.com/korvet-io/korvet/internal/config/units"
)

// operand reads a literal as a time if it is compared with one. Read as a plain number, the year in timestamp > 2027
// would select every record.
func (c *compiler) operand(tree ast.Node, operator string, other ast.Node) node {
	if !isTime(other) {
		return c.compile(tree)
	}

	isCompared := comparison(operator) != nil
	switch tree.(type) {
	case *ast.StringNode:
		return c.date(tree)
	case *ast.IntegerNode:
		if isCompared {
			return c.date(tree)
		}
	case *ast.BinaryNode:
		if isCompared && isUnquotedDate(tree) {
			return c.fail(`put a date in quotes, as in timestamp > "2026-01-31"`)
		}
	}
	return c.compile(tree)
}

// isTime reports whether an expression is the timestamp or a call of date.
func isTime(tree ast.Node) bool {
	switch t := tree.(type) {
	case *ast.IdentifierNode:
		return t.Value == "timestamp"
	case *ast.BuiltinNode:
		return t.Name == "date"
	}
	return false
}

// isUnquotedDate matches 2026-01-31 and 2026-01, which are subtractions.
func isUnquotedDate(tree ast.Node) bool {
	const lastYear = 9999
	switch t := tree.(type) {
	case *ast.IntegerNode:
		return t.Value <= lastYear
	case *ast.BinaryNode:
		return t.Operator == "-" && isUnquotedDate(t.Left) && isUnquotedDate(t.Right)
	}
	return false
}

// date yields Unix milliseconds, or null for a field that is not a time.
func (c *compiler) date(arg ast.Node) node {
	switch literal := arg.(type) {
	case *ast.StringNode:
		return c.fixedTime(literal.Value)
	case *ast.IntegerNode:
		return c.fixedTime(strconv.Itoa(literal.Value))
	}

	const maxTimeLength, steps = 64, 2048
	now := c.now
	operand := c.compile(arg)
	return func(e *evaluation) value {
		if v := operand(e); len(v.text) <= maxTimeLength && e.spend(steps) {
			if ms, err := units.ParseTime(string(v.text), now); err == nil {
				return integer(ms)
			}
		}
		return value{}
	}
}

func (c *compiler) fixedTime(text string) node {
	ms, err := units.ParseTime(text, c.now)
	if err != nil {
		return c.fail("%q %w", text, err)
	}
	return constant(integer(ms))
}
