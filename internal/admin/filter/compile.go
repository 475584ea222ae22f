package filter

import (
	"fmt"
	"time"

	"github.com/expr-lang/expr/ast"

	"github.com/korvet-io/korvet/internal/schema"
)

// node evaluates a part of an expression.
type node func(*evaluation) value

func constant(v value) node { return func(*evaluation) value { return v } }

// compiler turns a syntax tree into nodes, and keeps the first error.
type compiler struct {
	now                 time.Time
	nodes, instructions int
	err                 error
}

func (c *compiler) fail(format string, args ...any) node {
	if c.err == nil {
		c.err = fmt.Errorf(format, args...)
	}
	return nil
}

func (c *compiler) compile(tree ast.Node) node {
	c.nodes++
	if c.nodes > maxNodes || c.err != nil {
		return c.fail("the expression has more than %d parts", maxNodes)
	}
	n := c.translate(tree)
	return func(e *evaluation) value {
		if !e.spend(nodeSteps) {
			return value{}
		}
		return n(e)
	}
}

func (c *compiler) translate(tree ast.Node) node {
	switch t := tree.(type) {
	case *ast.NilNode:
		return constant(value{})
	case *ast.BoolNode:
		return constant(boolean(t.Value))
	case *ast.IntegerNode:
		return constant(integer(int64(t.Value)))
	case *ast.FloatNode:
		return constant(float(t.Value))
	case *ast.StringNode:
		return constant(value{kindText, []byte(t.Value)})
	case *ast.IdentifierNode:
		return c.variable(t.Value)
	case *ast.PointerNode:
		if t.Name == "" {
			return func(e *evaluation) value { return e.item }
		}
	case *ast.ChainNode: // every access is optional
		return c.compile(t.Node)
	case *ast.MemberNode:
		return c.member(t)
	case *ast.UnaryNode:
		return c.unary(t)
	case *ast.BinaryNode:
		return c.binary(t)
	case *ast.BuiltinNode:
		return c.function(t.Name, t.Arguments)
	case *ast.CallNode:
		if name, ok := t.Callee.(*ast.IdentifierNode); ok {
			return c.function(name.Value, t.Arguments)
		}
		return c.fail(`there are no methods: write conditions like lower(value.name) contains "text"`)
	case *ast.ArrayNode:
		return c.fail("a list can only follow the operator in")
	}
	return c.fail("a filter has only conditions: no variables, branches, slices, maps or bytes")
}

func (c *compiler) variable(name string) node {
	switch name {
	case "null":
		return constant(value{})
	case "key":
		return func(e *evaluation) value { return e.part(schema.Key, e.record.Key, &e.key) }
	case "value":
		return func(e *evaluation) value { return e.part(schema.Value, e.record.Value, &e.value) }
	case "key_number":
		return func(e *evaluation) value { return bigEndian(e.record.Key) }
	case "headers":
		return constant(value{kind: kindHeaders})
	case "topic":
		return func(e *evaluation) value { return value{kindText, []byte(e.record.Topic)} }
	case "partition":
		return func(e *evaluation) value { return integer(int64(e.record.Partition)) }
	case "offset":
		return func(e *evaluation) value { return integer(e.record.Offset) }
	case "timestamp":
		return func(e *evaluation) value { return integer(e.record.Timestamp.UnixMilli()) }
	}
	return c.fail(`unknown name %s: write a field as value.%[1]s or value["a-b"], and text in quotes; `+
		"the other names are key, key_number, headers, topic, partition, offset and timestamp", name)
}

func (c *compiler) member(t *ast.MemberNode) node {
	parent, name := c.compile(t.Node), c.compile(t.Property)
	return func(e *evaluation) value {
		found, _ := e.member(parent(e), name(e))
		return found
	}
}
