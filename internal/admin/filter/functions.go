package filter

import (
	"bytes"

	"github.com/expr-lang/expr/ast"
)

func (c *compiler) function(name string, args []ast.Node) node {
	switch name {
	case "any", "all", "none", "count":
		if len(args) == 2 {
			return c.quantifier(name, args[0], args[1])
		}
		return c.fail("%s takes a list and a condition, as in %[1]s(value.items, .price > 10)", name)
	case "len", "lower", "upper", "date":
		if len(args) != 1 {
			return c.fail("%s takes one argument", name)
		}
	default:
		return c.fail("unknown function %s: there are len, lower, upper, date, any, all, none and count", name)
	}
	switch name {
	case "date":
		return c.date(args[0])
	case "lower":
		return c.convert(args[0], bytes.ToLower)
	case "upper":
		return c.convert(args[0], bytes.ToUpper)
	}
	operand := c.compile(args[0])
	return func(e *evaluation) value { return integer(e.length(operand(e))) }
}

func (c *compiler) convert(arg ast.Node, to func([]byte) []byte) node {
	const growth = 3 // an invalid byte becomes U+FFFD
	operand := c.compile(arg)
	return func(e *evaluation) value {
		if v := operand(e); v.hasText() && e.allocate(growth*len(v.text)) {
			return value{kindText, to(v.text)}
		}
		return value{}
	}
}

// quantifier tests the elements of an array, or the values of an object or the headers. Anything else has none.
func (c *compiler) quantifier(name string, listArg, conditionArg ast.Node) node {
	if predicate, ok := conditionArg.(*ast.PredicateNode); ok {
		conditionArg = predicate.Node
	}
	list, condition := c.compile(listArg), c.compile(conditionArg)
	return func(e *evaluation) value {
		var matched, total int64
		outer := e.item
		e.each(list(e), func(_ []byte, item func() value) {
			total++
			e.item = item()
			if condition(e).isTrue() {
				matched++
			}
		})
		e.item = outer
		switch name {
		case "any":
			return boolean(matched > 0)
		case "all":
			return boolean(matched == total)
		case "none":
			return boolean(matched == 0)
		}
		return integer(matched)
	}
}
