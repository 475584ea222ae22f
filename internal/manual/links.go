package manual

import (
	"net/url"
	"path"
	"strings"
)

// Target is where a link leads. At most one of Page and Outside is set. A link with neither leads to a web site or to
// an image, and works as it is written.
type Target struct {
	Page   *Page
	Anchor string
	// Outside is the path of a file that is not in the manual, from the top of a release or of the source.
	Outside string
}

// Resolve returns the target of a link on a page.
func (m *Manual) Resolve(from *Page, destination string) Target {
	link, err := url.Parse(destination)
	if err != nil || link.IsAbs() {
		return Target{}
	}
	if link.Path == "" {
		return Target{Page: from, Anchor: link.Fragment}
	}

	fromTop := path.Join("docs", path.Dir(from.File), link.Path)
	file, inside := strings.CutPrefix(fromTop+"/", "docs/")
	if !inside {
		return Target{Outside: fromTop}
	}

	page := m.byFile[path.Clean(file)]
	if page == nil {
		page = m.byFile[path.Join(file, indexFile)]
	}
	return Target{Page: page, Anchor: link.Fragment}
}
