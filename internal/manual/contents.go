package manual

import (
	"path"
	"slices"

	"github.com/yuin/goldmark/ast"
	gfm "github.com/yuin/goldmark/extension/ast"
)

// The parts for pages that no part of the home page mentions.
const (
	firstPart = "Start" // for those that its introduction mentions
	lastPart  = "More"
)

// Part is a second-level heading of the home page, with the pages that are listed below it.
type Part struct {
	Title  string
	Groups []Group
}

// Group is a third-level heading of the home page. The entries before a part's first such heading form a group without
// a title.
type Group struct {
	Title   string
	Entries []Entry
}

// Entry is a page in the table of contents.
type Entry struct {
	Label string
	Page  *Page
	// Children are the pages in the folder of a README.md that the home page does not list.
	Children []Entry
}

// mention is a link to a page, with the headings above it.
type mention struct {
	part, group string
	page        *Page
	label       string // the link's text if it begins a list item or a table's row, and otherwise the page's title
	listed      bool   // whether the link begins one
}

// readContents gives each page its place. That is where the home page lists it, or else below the README.md of its
// folder, or else wherever the home page first mentions it.
func (m *Manual) readContents() []Part {
	mentions := m.mentions(m.Home)
	listed := map[*Page]bool{}
	for _, link := range mentions {
		listed[link.page] = link.listed
	}

	var parts []Part
	for _, link := range mentions {
		if link.listed || m.parent(link.page) == nil {
			parts = addEntry(parts, link.part, link.group, m.entry(link, listed))
		}
	}
	return parts
}

// entry returns the entry for a link, with its children in the order in which the linked page mentions them.
func (m *Manual) entry(link mention, listed map[*Page]bool) Entry {
	entry := Entry{Label: link.label, Page: link.page}
	if !link.page.IsIndex() {
		return entry
	}

	for _, child := range m.mentions(link.page) {
		if m.parent(child.page) == link.page && !listed[child.page] {
			entry.Children = append(entry.Children, m.entry(child, listed))
		}
	}
	return entry
}

// parent returns the README.md that a page belongs to, or nil. The home page is nobody's parent.
func (m *Manual) parent(page *Page) *Page {
	folder := path.Dir(page.Name)
	if folder == "." {
		return nil
	}
	return m.byFile[path.Join(folder, indexFile)]
}

// mentions returns one mention for each page except the home page: its first as an entry of a list, or else its first
// of any kind. The pages that from does not link to come last.
func (m *Manual) mentions(from *Page) []mention {
	links := m.links(from)
	for _, page := range m.Pages {
		links = append(links, mention{part: lastPart, page: page, label: page.Title})
	}

	best := map[*Page]int{}
	for i, link := range links {
		earlier, seen := best[link.page]
		if !seen || link.listed && !links[earlier].listed {
			best[link.page] = i
		}
	}

	var mentions []mention
	for i, link := range links {
		if best[link.page] == i && link.page != m.Home {
			mentions = append(mentions, link)
		}
	}
	return mentions
}

// links returns all links from a page to pages.
func (m *Manual) links(from *Page) []mention {
	var links []mention
	part, group := firstPart, ""
	for node := range Descendants(Parse(from.Source)) {
		switch node := node.(type) {
		case *ast.Heading:
			switch node.Level {
			case 2:
				part, group = Text(node, from.Source), ""
			case 3:
				group = Text(node, from.Source)
			}

		case *ast.Link:
			target := m.Resolve(from, string(node.Destination))
			if target.Page == nil {
				continue
			}

			link := mention{part: part, group: group, page: target.Page, label: target.Page.Title}
			if target.Anchor == "" && beginsItem(node) {
				link.label, link.listed = Text(node, from.Source), true
			}
			links = append(links, link)
		}
	}
	return links
}

// beginsItem reports whether a node is the first thing in a list item or in a table's row.
func beginsItem(node ast.Node) bool {
	for node.PreviousSibling() == nil && node.Parent() != nil {
		node = node.Parent()
		if node.Kind() == ast.KindListItem || node.Kind() == gfm.KindTableRow {
			return true
		}
	}
	return false
}

func addEntry(parts []Part, partTitle, groupTitle string, entry Entry) []Part {
	at := slices.IndexFunc(parts, func(p Part) bool { return p.Title == partTitle })
	if at < 0 {
		at = len(parts)
		parts = append(parts, Part{Title: partTitle})
	}

	part := &parts[at]
	if len(part.Groups) == 0 || part.Groups[len(part.Groups)-1].Title != groupTitle {
		part.Groups = append(part.Groups, Group{Title: groupTitle})
	}

	group := &part.Groups[len(part.Groups)-1]
	group.Entries = append(group.Entries, entry)
	return parts
}

// Entries returns the part's entries in reading order, each followed by its children.
func (p Part) Entries() []Entry {
	var entries []Entry
	for _, group := range p.Groups {
		entries = flatten(entries, group.Entries)
	}
	return entries
}

func flatten(list, entries []Entry) []Entry {
	for _, entry := range entries {
		list = flatten(append(list, entry), entry.Children)
	}
	return list
}
