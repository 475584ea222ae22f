package manual

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/util/spelling"
)

const maxSuggestions = 5

// Find returns the page that a name means, or nil. The name may be a page's full name, the path of its file, or the end
// of its name, in any case. If several pages end alike, a guide wins, and any page for users wins over an internal one.
func (m *Manual) Find(name string) *Page {
	name = normalize(name)
	var matches []*Page
	for _, page := range m.Pages {
		own := strings.ToLower(page.Name)
		if own == name {
			return page
		}
		if strings.HasSuffix(own, "/"+name) {
			matches = append(matches, page)
		}
	}

	slices.SortFunc(matches, byPrecedence)
	ambiguous := len(matches) > 1 && byPrecedence(matches[0], matches[1]) == 0
	if len(matches) == 0 || ambiguous {
		return nil
	}
	return matches[0]
}

func normalize(name string) string {
	name = strings.TrimPrefix(path.Clean("/"+strings.ToLower(name))+"/", "/docs/")
	name = strings.TrimSuffix(strings.Trim(name, "/"), ".md")
	return pageName(name + ".md")
}

func byPrecedence(a, b *Page) int { return cmp.Compare(precedence(a), precedence(b)) }

func precedence(page *Page) int {
	switch {
	case strings.HasPrefix(page.File, "guides/"):
		return 0
	case page.IsInternal():
		return 2
	}
	return 1
}

// Suggest returns a few pages that someone who asked for an unknown or ambiguous name may have meant, the best first.
func (m *Manual) Suggest(name string) []*Page {
	wanted := path.Base(normalize(name))

	var near []*Page
	distances := map[*Page]int{}
	for _, page := range m.Pages {
		own := strings.ToLower(path.Base(page.Name))
		distances[page] = spelling.Distance(wanted, own)

		misspelt := distances[page] <= (len(wanted)+1)/3
		partOfIt := len(wanted) > 2 && strings.Contains(own+" "+strings.ToLower(page.Title), wanted)
		if page != m.Home && (misspelt || partOfIt) {
			near = append(near, page)
		}
	}

	slices.SortStableFunc(near, func(a, b *Page) int {
		return cmp.Or(cmp.Compare(distances[a], distances[b]), byPrecedence(a, b))
	})
	return near[:min(len(near), maxSuggestions)]
}
