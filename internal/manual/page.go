package manual

import (
	"bytes"
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/yuin/goldmark/ast"
)

// Page is one Markdown file.
type Page struct {
	File     string // such as guides/backup.md
	Name     string // such as guides/backup; a README.md has the name of its folder, so the home page has none
	Title    string
	Source   []byte
	Sections []Section // one for each heading, including the title

	anchors map[string]int // the index in Sections for the id of each heading, anchor and table row
}

// Section is a heading with the text below it.
type Section struct {
	ID    string
	Title string
	Level int // 1 for the page's title

	start int // the offset of the heading's line in the page's source
}

func newPage(file string, source []byte) *Page {
	p := &Page{File: file, Name: pageName(file), Source: source, anchors: map[string]int{}}
	for block := range Children(Parse(source)) {
		if heading, ok := block.(*ast.Heading); ok && heading.Lines().Len() > 0 {
			p.addSection(heading)
		}
		p.addAnchors(block)
	}

	if len(p.Sections) > 0 {
		p.Title = p.Sections[0].Title
	}
	p.Title = cmp.Or(p.Title, p.Name)
	return p
}

// pageName removes what distinguishes the path of a page's file from its name.
func pageName(file string) string {
	if strings.EqualFold(path.Base(file), indexFile) {
		return strings.TrimSuffix(file[:len(file)-len(indexFile)], "/")
	}
	return strings.TrimSuffix(file, ".md")
}

func (p *Page) addSection(heading *ast.Heading) {
	before := p.Source[:heading.Lines().At(0).Start]
	p.Sections = append(p.Sections, Section{
		ID: ID(heading), Title: Text(heading, p.Source), Level: heading.Level,
		start: bytes.LastIndexByte(before, '\n') + 1,
	})
}

// addAnchors assigns the ids in a block to the current section. An anchor that stands alone before a heading is a
// former name of that heading, so it belongs to the next section.
func (p *Page) addAnchors(block ast.Node) {
	section := len(p.Sections) - 1
	_, beforeHeading := block.NextSibling().(*ast.Heading)
	if beforeHeading && Text(block, p.Source) == "" {
		section++
	}

	for node := range Descendants(block) {
		if id := ID(node); id != "" {
			p.anchors[strings.ToLower(id)] = section
		}
	}
}

// Section returns the Markdown of the section that has an anchor, with its subsections. The empty anchor selects the
// whole page.
func (p *Page) Section(anchor string) (source []byte, found bool) {
	if anchor == "" {
		return p.Source, true
	}

	at, found := p.anchors[strings.ToLower(anchor)]
	if !found {
		return nil, false
	}
	if at < 0 || at >= len(p.Sections) {
		return p.Source, true
	}

	section, later := p.Sections[at], p.Sections[at+1:]
	next := slices.IndexFunc(later, func(s Section) bool { return s.Level <= section.Level })
	if next < 0 {
		return p.Source[section.start:], true
	}
	return p.Source[section.start:later[next].start], true
}

// IsIndex reports whether the page stands for its folder.
func (p *Page) IsIndex() bool { return path.Base(p.File) == indexFile }

// IsInternal reports whether the page is for those who work on korvet, rather than for its users.
func (p *Page) IsInternal() bool {
	return strings.HasPrefix(p.File, "internals/") || strings.HasPrefix(p.File, "adr/")
}

// Command returns the command line that prints the page, or its section if anchor is not empty.
func (p *Page) Command(anchor string) string {
	if anchor == "" {
		return strings.TrimSpace("korvet docs " + p.Name)
	}
	return "korvet docs " + cmp.Or(p.Name, "README") + "#" + anchor
}
