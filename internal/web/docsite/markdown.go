package docsite

import (
	"bytes"
	"fmt"
	"html/template"
	"slices"
	"strings"

	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	gfm "github.com/yuin/goldmark/extension/ast"
	"github.com/yuin/goldmark/renderer"
	"github.com/yuin/goldmark/renderer/html"
	"github.com/yuin/goldmark/util"

	"github.com/korvet-io/korvet/internal/manual"
)

// renderMarkdown returns the reader's page as HTML.
func (p place) renderMarkdown() (template.HTML, error) {
	// The content security policy forbids the style attributes with which cells are aligned by default.
	tables := extension.NewTableHTMLRenderer(extension.WithTableCellAlignMethod(extension.TableCellAlignAttribute))
	r := renderer.NewRenderer(renderer.WithNodeRenderers( // the lowest number wins
		util.Prioritized(p, 1), util.Prioritized(tables, 2), util.Prioritized(html.NewRenderer(), 3)))

	document := manual.Parse(p.page.Source)
	for node := range manual.Descendants(document) {
		if table, ok := node.(*gfm.Table); ok {
			labelCells(table, p.page.Source)
		}
	}

	var out bytes.Buffer
	err := r.Render(&out, p.page.Source, document)
	return template.HTML(out.String()), err
}

// labelCells gives each cell after a row's first the heading of its column, which a narrow screen shows in place of the
// table's head. Two columns need no labels.
func labelCells(table *gfm.Table, source []byte) {
	headings := slices.Collect(manual.Children(table.FirstChild()))
	if len(headings) <= 2 {
		return
	}

	for row := range manual.Children(table) {
		for i, cell := range slices.Collect(manual.Children(row)) {
			if i > 0 && row.Kind() == gfm.KindTableRow {
				cell.SetAttributeString("data-heading", []byte(manual.Text(headings[i], source)))
			}
		}
	}
}

// RegisterFuncs implements renderer.NodeRenderer. Its functions need not check their writes, because the renderer
// reports the first error when it flushes.
func (p place) RegisterFuncs(r renderer.NodeRendererFuncRegisterer) {
	r.Register(ast.KindHeading, renderHeading)
	r.Register(ast.KindRawHTML, renderAnchor)
	r.Register(ast.KindLink, p.renderLink)
}

// renderHeading gives each section a link to itself.
func renderHeading(w util.BufWriter, _ []byte, node ast.Node, entering bool) (ast.WalkStatus, error) {
	level, id := node.(*ast.Heading).Level, escape(manual.ID(node))
	switch {
	case entering:
		fmt.Fprintf(w, `<h%d id="%s">`, level, id)
	case level == 1:
		fmt.Fprint(w, "</h1>\n")
	default:
		fmt.Fprintf(w, `<a class="permalink" href="#%s" aria-label="Link to this section"></a></h%d>`+"\n", id, level)
	}
	return ast.WalkContinue, nil
}

// renderAnchor renders the only raw HTML that manual.Parse leaves in a tree.
func renderAnchor(w util.BufWriter, _ []byte, node ast.Node, entering bool) (ast.WalkStatus, error) {
	if entering {
		fmt.Fprintf(w, `<a id="%s"></a>`, escape(manual.ID(node)))
	}
	return ast.WalkContinue, nil
}

func (p place) renderLink(w util.BufWriter, source []byte, node ast.Node, entering bool) (ast.WalkStatus, error) {
	destination := string(node.(*ast.Link).Destination)
	target := p.manual.Resolve(p.page, destination)
	switch {
	case target.Outside != "":
		return renderOutsideLink(w, manual.Text(node, source), target.Outside, entering), nil
	case !entering:
		fmt.Fprint(w, "</a>")
		return ast.WalkContinue, nil
	case target.Page != nil:
		destination = strings.TrimSuffix(p.top+p.address(target.Page)+"#"+target.Anchor, "#")
	case html.IsDangerousURL([]byte(destination)):
		destination = ""
	}

	fmt.Fprintf(w, `<a href="%s">`, escape(destination))
	return ast.WalkContinue, nil
}

// renderOutsideLink follows the text of a link that leaves the manual with the file's path. If the text is only the end
// of that path, the path replaces it.
func renderOutsideLink(w util.BufWriter, text, file string, entering bool) ast.WalkStatus {
	code := `<code class="file" title="A file in korvet's release or source">` + escape(file) + "</code>"
	textIsPath := strings.HasSuffix("/"+file, "/"+text)
	switch {
	case entering && textIsPath:
		fmt.Fprint(w, code)
		return ast.WalkSkipChildren
	case !entering && !textIsPath:
		fmt.Fprint(w, " ("+code+")")
	}
	return ast.WalkContinue
}

func escape(text string) string { return template.HTMLEscapeString(text) }
