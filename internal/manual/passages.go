package manual

import (
	"slices"
	"strings"

	"github.com/yuin/goldmark/ast"
	gfm "github.com/yuin/goldmark/extension/ast"
)

// Passage is what a search finds: a section without its subsections, or a table's row about a name such as a setting.
type Passage struct {
	Page    *Page
	Anchor  string // empty for the text below the page's title
	Heading string // of a row, its first cell
	IsRow   bool
	Text    string
}

// Passages divides the manual into passages. The home page is left out, because it only repeats the titles of others.
func (m *Manual) Passages() []Passage {
	var passages []Passage
	for _, part := range m.Parts {
		for _, entry := range part.Entries() {
			passages = append(passages, entry.Page.passages()...)
		}
	}
	return passages
}

func (p *Page) passages() []Passage {
	sections := []Passage{{Page: p, Heading: p.Title}}
	var rows []Passage
	add := func(node ast.Node) {
		section := &sections[len(sections)-1]
		section.Text = strings.TrimSpace(section.Text + " " + Text(node, p.Source))
	}

	for block := range Children(Parse(p.Source)) {
		switch block := block.(type) {
		case *ast.Heading:
			if block.Level > 1 {
				sections = append(sections, Passage{Page: p, Anchor: ID(block), Heading: Text(block, p.Source)})
			}
		case *gfm.Table:
			for row := range Children(block) {
				if ID(row) == "" {
					add(row)
					continue
				}

				// The commands of one page repeat their flags, which would fill the results.
				passage := p.rowPassage(row)
				if !slices.ContainsFunc(rows, func(r Passage) bool { return r.Heading == passage.Heading && r.Text == passage.Text }) {
					rows = append(rows, passage)
				}
			}
		default:
			add(block)
		}
	}
	return append(sections, rows...)
}

func (p *Page) rowPassage(row ast.Node) Passage {
	var cells []string
	for cell := range Children(row) {
		cells = append(cells, Text(cell, p.Source))
	}

	others := slices.DeleteFunc(cells[1:], func(cell string) bool { return cell == "" })
	return Passage{Page: p, Anchor: ID(row), Heading: cells[0], IsRow: true, Text: strings.Join(others, " · ")}
}
