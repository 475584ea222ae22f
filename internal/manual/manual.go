// Package manual reads korvet's manual: its pages and their sections, the table of contents, and the names by which
// people ask for a page. Package terminal formats it as text, and web/docsite as HTML.
package manual

import (
	"errors"
	"fmt"
	"io/fs"
	"path"

	"github.com/korvet-io/korvet/docs"
)

// indexFile is the page that stands for its folder. The one at the top is the home page, and lists the contents.
const indexFile = "README.md"

// Manual does not change once it is loaded, so it is safe for concurrent use.
type Manual struct {
	Files  fs.FS
	Home   *Page
	Pages  []*Page  // all pages, in the order of their files
	Images []string // the paths of all other files
	Parts  []Part   // the table of contents, which has every page except Home once

	byFile map[string]*Page
}

// Builtin loads the manual that is in the binary. That parses every page, so keep the result.
func Builtin() (*Manual, error) { return Load(docs.Files()) }

// Load reads a manual from a tree of Markdown files and images.
func Load(files fs.FS) (*Manual, error) {
	m := &Manual{Files: files, byFile: map[string]*Page{}}
	if err := fs.WalkDir(files, ".", m.addFile); err != nil {
		return nil, fmt.Errorf("read the manual: %w", err)
	}

	m.Home = m.byFile[indexFile]
	if m.Home == nil {
		return nil, errors.New("read the manual: it has no " + indexFile)
	}

	m.Parts = m.readContents()
	return m, nil
}

func (m *Manual) addFile(file string, entry fs.DirEntry, err error) error {
	if err != nil || entry.IsDir() {
		return err
	}
	if path.Ext(file) != ".md" {
		m.Images = append(m.Images, file)
		return nil
	}

	source, err := fs.ReadFile(m.Files, file)
	if err != nil {
		return err
	}

	page := newPage(file, source)
	m.Pages = append(m.Pages, page)
	m.byFile[file] = page
	return nil
}
