package docsite

import (
	"bytes"
	"fmt"
	"html/template"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/manual"
)

// view is the data of page.html.
type view struct {
	Top     string // the relative path to the site's top, with a trailing slash
	Home    link
	Console bool
	Parts   []sidebarPart

	Title          string
	Body           template.HTML // empty if there is no such page
	Sections       []manual.Section
	Previous, Next *link
	Command        string // prints the page in a terminal

	Unknown     string // the name that was asked for, if there is no such page
	Suggestions []link
}

type link struct {
	Label, URL string
	Current    bool
	Children   []link
}

type sidebarPart struct {
	Title  string
	Open   bool
	Groups []sidebarGroup
}

type sidebarGroup struct {
	Title string
	Links []link
}

// place is the position of a reader, from which links are relative.
type place struct {
	*site
	top  string
	page *manual.Page // nil if there is no such page
}

func (s *site) at(address string, page *manual.Page) place {
	top := strings.Repeat("../", strings.Count(address, "/"))
	if top == "" {
		top = "./"
	}
	return place{site: s, top: top, page: page}
}

func (p place) linkTo(page *manual.Page, label string) link {
	return link{Label: label, URL: p.top + p.address(page), Current: page == p.page}
}

func (s *site) renderPage(page *manual.Page) ([]byte, error) {
	p := s.at(s.address(page), page)
	body, err := p.renderMarkdown()
	if err != nil {
		return nil, fmt.Errorf("render %s: %w", page.File, err)
	}

	v := view{Title: page.Title, Body: body, Command: page.Command("")}
	v.Previous, v.Next = p.neighbours()
	for _, section := range page.Sections {
		if section.Level == 2 || section.Level == 3 {
			v.Sections = append(v.Sections, section)
		}
	}
	return p.render(v)
}

// renderUnknown renders the page for an address that has none.
func (s *site) renderUnknown(address string) ([]byte, error) {
	p := s.at(address, nil)
	v := view{Title: "No such page", Unknown: address}
	for _, page := range s.manual.Suggest(address) {
		v.Suggestions = append(v.Suggestions, p.linkTo(page, page.Title+" ("+page.Name+")"))
	}
	return p.render(v)
}

// render adds what all pages have to a view, and executes the layout.
func (p place) render(v view) ([]byte, error) {
	v.Top = p.top
	v.Home = p.linkTo(p.manual.Home, p.manual.Home.Title)
	v.Console = p.opt.console
	v.Parts = p.sidebar()

	var out bytes.Buffer
	if err := p.layout.Execute(&out, v); err != nil {
		return nil, fmt.Errorf("render %q: %w", v.Title, err)
	}
	return out.Bytes(), nil
}

// sidebar opens the part that has the reader's page, or else the first.
func (p place) sidebar() []sidebarPart {
	open := max(0, slices.IndexFunc(p.manual.Parts, func(part manual.Part) bool {
		return slices.ContainsFunc(part.Entries(), p.isCurrent)
	}))

	var parts []sidebarPart
	for i, part := range p.manual.Parts {
		shown := sidebarPart{Title: part.Title, Open: i == open}
		for _, group := range part.Groups {
			shown.Groups = append(shown.Groups, sidebarGroup{Title: group.Title, Links: p.links(group.Entries)})
		}
		parts = append(parts, shown)
	}
	return parts
}

func (p place) isCurrent(entry manual.Entry) bool { return entry.Page == p.page }

// links shows the children of an entry only while the reader is in its folder.
func (p place) links(entries []manual.Entry) []link {
	var links []link
	for _, entry := range entries {
		shown := p.linkTo(entry.Page, entry.Label)
		if p.page != nil && strings.HasPrefix(p.page.File, entry.Page.Name+"/") {
			shown.Children = p.links(entry.Children)
		}
		links = append(links, shown)
	}
	return links
}

// neighbours returns the pages before and after the reader's in the table of contents. Either may be nil.
func (p place) neighbours() (previous, next *link) {
	entries := []manual.Entry{{Label: p.manual.Home.Title, Page: p.manual.Home}}
	for _, part := range p.manual.Parts {
		entries = append(entries, part.Entries()...)
	}

	linkAt := func(i int) *link {
		if i < 0 || i >= len(entries) {
			return nil
		}
		return new(p.linkTo(entries[i].Page, entries[i].Label))
	}
	current := slices.IndexFunc(entries, p.isCurrent)
	return linkAt(current - 1), linkAt(current + 1)
}
