package filter

import (
	"context"
	"slices"
	"strconv"

	"github.com/expr-lang/expr/ast"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Probe is one search of an expression for a literal, such as value.customer == "c-17". It tells a record that has
// another customer from one in which the expression could not look.
type Probe struct {
	Literal string
	// Blind means that the other operand was missing, or of a kind that can never equal the literal.
	Blind bool
	// Operand is the other operand's text, if the two were tested for equality. It may alias the record.
	Operand []byte
}

// Explain is Matches, and also reports each probe that the evaluation makes.
func (x *Expression) Explain(ctx context.Context, r *kgo.Record, decode Decoder, report func(Probe)) (bool, error) {
	e := evaluation{ctx: ctx, record: r, decode: decode, report: report}
	result := x.root(&e)
	return result.isTrue() && e.err == nil, e.err
}

// ReadsRecord reports whether the result can differ between the records of a topic.
func (x *Expression) ReadsRecord() bool {
	return nil != ast.Find(x.tree, func(tree ast.Node) bool {
		name, ok := tree.(*ast.IdentifierNode)
		return ok && name.Value != "null" && name.Value != "topic"
	})
}

// probed makes an operand report a probe for each literal that an operator seeks in it.
func probed(operand node, operator string, other ast.Node) node {
	literals := literalsOf(other)
	seeks := slices.Contains([]string{"==", "in", "contains", "startsWith", "endsWith"}, operator)
	if !seeks || len(literals) == 0 {
		return operand
	}

	_, isList := other.(*ast.ArrayNode)
	equality := operator == "==" || isList
	return func(e *evaluation) value {
		v := operand(e)
		if e.report == nil {
			return v
		}

		isContainer := v.kind > kindText
		p := Probe{Blind: v.kind == kindNull}
		switch {
		case equality:
			p.Blind = p.Blind || isContainer
			p.Operand = v.text
		case operator == "in": // in an object it finds only names, and in text nothing
			p.Blind = v.kind != kindArray
		}
		for _, p.Literal = range literals {
			e.report(p)
		}
		return v
	}
}

// literalsOf returns the text of a literal, or of those in a list.
func literalsOf(tree ast.Node) (literals []string) {
	switch t := tree.(type) {
	case *ast.StringNode:
		return []string{t.Value}
	case *ast.IntegerNode:
		return []string{strconv.Itoa(t.Value)}
	case *ast.ArrayNode:
		for _, item := range t.Nodes {
			literals = append(literals, literalsOf(item)...)
		}
	}
	return literals
}
