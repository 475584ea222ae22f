// Package terminal formats the manual as plain text for a terminal. It uses no escape sequences, so any pager can show
// the result.
package terminal

import (
	"slices"
	"strconv"
	"strings"

	"github.com/yuin/goldmark/ast"
	gfm "github.com/yuin/goldmark/extension/ast"

	"github.com/korvet-io/korvet/internal/manual"
)

// formatter turns the nodes of one syntax tree into lines.
type formatter struct {
	manual *manual.Manual
	page   *manual.Page
	source []byte
}

// Page formats source, which is a page or one of its sections, for a width in columns. Code is never wrapped, so that
// it can be copied.
func Page(m *manual.Manual, page *manual.Page, source []byte, width int) string {
	f := formatter{manual: m, page: page, source: source}
	return join(f.blocks(manual.Parse(source), width))
}

// blocks formats the children of a node. A blank line separates them, except in a list that has none in its source.
func (f formatter) blocks(parent ast.Node, width int) []string {
	var lines []string
	for node := range manual.Children(parent) {
		block := f.block(node, width)
		if len(lines) > 0 && len(block) > 0 && !isTight(parent) {
			lines = append(lines, "")
		}
		lines = append(lines, block...)
	}
	return lines
}

func isTight(node ast.Node) bool {
	if node.Kind() == ast.KindListItem {
		node = node.Parent()
	}
	list, ok := node.(*ast.List)
	return ok && list.IsTight
}

func (f formatter) block(node ast.Node, width int) []string {
	switch node := node.(type) {
	case *ast.Heading:
		return heading(manual.Text(node, f.source), node.Level, width)
	case *ast.CodeBlock, *ast.FencedCodeBlock:
		code := strings.TrimRight(manual.OwnText(node, f.source), "\n")
		return indent(strings.Split(code, "\n"), "    ", "    ")
	case *ast.Blockquote:
		return indent(f.blocks(node, width-2), "> ", "> ")
	case *ast.List:
		return f.blocks(node, width)
	case *ast.ListItem:
		marker := listMarker(node)
		return indent(f.blocks(node, width-len(marker)), marker, strings.Repeat(" ", len(marker)))
	case *gfm.Table:
		return f.table(node, width)
	}
	return wrap(f.inline(node), width)
}

func heading(title string, level, width int) []string {
	underline := "="
	switch {
	case level == 2:
		underline = "-"
	case level > 2:
		underline = "."
	}
	return append(wrap(title, width), strings.Repeat(underline, min(columns(title), width)))
}

func listMarker(item *ast.ListItem) string {
	list, ok := item.Parent().(*ast.List)
	if !ok || !list.IsOrdered() {
		return "- "
	}

	position := slices.Index(slices.Collect(manual.Children(list)), ast.Node(item))
	return strconv.Itoa(list.Start+position) + ". "
}

// inline returns the text within a paragraph, a cell or a link.
func (f formatter) inline(parent ast.Node) string {
	var out strings.Builder
	for node := range manual.Children(parent) {
		switch node := node.(type) {
		case *ast.CodeSpan:
			out.WriteString("`" + f.inline(node) + "`")
		case *ast.Image:
			out.WriteString("[Image: " + f.inline(node) + "]")
		case *ast.Link:
			out.WriteString(f.link(node))
		default:
			out.WriteString(manual.OwnText(node, f.source) + f.inline(node))
		}
	}
	return out.String()
}

// link follows a link's text with the command, path or URL by which the reader gets there.
func (f formatter) link(link *ast.Link) string {
	label, destination := f.inline(link), string(link.Destination)
	target := f.manual.Resolve(f.page, destination)
	switch {
	case target.Page != nil:
		destination = unbreakable(target.Page.Command(target.Anchor))
	case target.Outside != "":
		destination = target.Outside
	}
	return label + " (" + destination + ")"
}
