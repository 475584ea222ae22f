package manual

import (
	"bytes"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	gfm "github.com/yuin/goldmark/extension/ast"
	"github.com/yuin/goldmark/text"
)

var (
	anchorTag   = regexp.MustCompile(`^<a id="([\w.-]+)">$`)
	punctuation = regexp.MustCompile(`[^\w -]`)
	// identifier matches the name of a setting, metric, error code or flag, without the labels or value that follow.
	identifier = regexp.MustCompile(`^-*\w[\w.-]*\w`)
)

// Parse returns the syntax tree of a page or section.
//
// Headings have the ids that GitHub gives them, and a table's row that begins with a name in code has that name as its
// id. The only nodes of raw HTML are anchors, which have an id too. Comments are removed, and other HTML becomes text.
func Parse(source []byte) ast.Node {
	parser := goldmark.New(goldmark.WithExtensions(extension.Table)).Parser()
	document := parser.Parse(text.NewReader(source))

	for _, node := range slices.Collect(Descendants(document)) {
		switch node := node.(type) {
		case *ast.RawHTML:
			replaceTag(node, source)
		case *ast.HTMLBlock:
			replaceHTMLBlock(node)
		}
	}

	assignIDs(document, source)
	return document
}

func replaceTag(node *ast.RawHTML, source []byte) {
	tag := node.Segments.Value(source)
	if anchor := anchorTag.FindSubmatch(tag); anchor != nil {
		setID(node, string(anchor[1]))
		return
	}

	parent := node.Parent()
	closesAnchor := string(tag) == "</a>" && node.PreviousSibling() != nil && ID(node.PreviousSibling()) != ""
	if !closesAnchor && !bytes.HasPrefix(tag, []byte("<!--")) {
		for _, segment := range node.Segments.Sliced(0, node.Segments.Len()) {
			parent.InsertBefore(parent, node, ast.NewRawTextSegment(segment))
		}
	}
	parent.RemoveChild(parent, node)
}

func replaceHTMLBlock(node *ast.HTMLBlock) {
	parent := node.Parent()
	if node.HTMLBlockType == ast.HTMLBlockType2 { // a comment
		parent.RemoveChild(parent, node)
		return
	}

	code := ast.NewCodeBlock()
	code.SetLines(node.Lines())
	if node.HasClosure() {
		code.Lines().Append(node.ClosureLine)
	}
	parent.ReplaceChild(parent, node, code)
}

// assignIDs numbers repeated ids as GitHub does. Rows come last, because GitHub gives them no ids, and they must not
// take one from a heading.
func assignIDs(document ast.Node, source []byte) {
	taken := map[string]bool{}
	assign := func(node ast.Node, name string) {
		id := name
		for n := 1; taken[strings.ToLower(id)]; n++ {
			id = name + "-" + strconv.Itoa(n)
		}
		taken[strings.ToLower(id)] = true
		setID(node, id)
	}

	for node := range Descendants(document) {
		switch node.Kind() {
		case ast.KindRawHTML:
			taken[strings.ToLower(ID(node))] = true
		case ast.KindHeading:
			words := punctuation.ReplaceAllString(strings.ToLower(Text(node, source)), "")
			assign(node, strings.ReplaceAll(words, " ", "-"))
		}
	}

	for node := range Descendants(document) {
		if name := rowName(node, source); name != "" {
			assign(node, name)
		}
	}
}

// rowName returns the name in code with which a table's row begins. For any other row or node it returns "".
func rowName(node ast.Node, source []byte) string {
	if node.Kind() != gfm.KindTableRow || !node.HasChildren() {
		return ""
	}

	code, ok := node.FirstChild().FirstChild().(*ast.CodeSpan)
	if !ok {
		return ""
	}
	return strings.TrimLeft(identifier.FindString(Text(code, source)), "-")
}
