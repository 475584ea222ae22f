package manual

import (
	"iter"
	"strings"

	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/util"
)

// Children yields the children of a node of a syntax tree.
func Children(node ast.Node) iter.Seq[ast.Node] {
	return func(yield func(ast.Node) bool) {
		child := node.FirstChild()
		for child != nil && yield(child) {
			child = child.NextSibling()
		}
	}
}

// Descendants yields a node and everything below it, in the order of the source.
func Descendants(node ast.Node) iter.Seq[ast.Node] {
	return func(yield func(ast.Node) bool) { descend(node, yield) }
}

func descend(node ast.Node, yield func(ast.Node) bool) bool {
	if !yield(node) {
		return false
	}
	for child := range Children(node) {
		if !descend(child, yield) {
			return false
		}
	}
	return true
}

// ID returns the id that Parse has given a node, or "".
func ID(node ast.Node) string {
	value, _ := node.AttributeString("id")
	id, _ := value.([]byte)
	return string(id)
}

func setID(node ast.Node, id string) { node.SetAttributeString("id", []byte(id)) }

// Text returns what a node says, on one line and without markup.
func Text(node ast.Node, source []byte) string {
	var out strings.Builder
	for n := range Descendants(node) {
		if n.Type() == ast.TypeBlock {
			out.WriteByte(' ')
		}
		out.WriteString(OwnText(n, source))
	}
	return strings.Join(strings.Fields(out.String()), " ")
}

// OwnText returns the text of a node without that of its children. Only the leaves of a tree have any.
func OwnText(node ast.Node, source []byte) string {
	switch node := node.(type) {
	case *ast.CodeBlock, *ast.FencedCodeBlock:
		return string(node.Lines().Value(source))
	case *ast.AutoLink:
		return string(node.Label(source))
	case *ast.Text:
		value := node.Value(source)
		if !node.IsRaw() {
			value = util.ResolveEntityNames(util.ResolveNumericReferences(util.UnescapePunctuations(value)))
		}
		if node.SoftLineBreak() || node.HardLineBreak() {
			return string(value) + " "
		}
		return string(value)
	}
	return ""
}
