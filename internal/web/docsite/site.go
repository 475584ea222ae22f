// Package docsite presents the manual as a web site, which a broker serves and korvet docs can write to a directory.
//
// Every link is relative, so the site works below any path. It has the console's style sheet, logo and theme switch.
package docsite

import (
	"embed"
	"fmt"
	"html/template"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"sync"

	"github.com/korvet-io/korvet/internal/manual"
	"github.com/korvet-io/korvet/internal/web/console"
)

//go:embed static page.html
var files embed.FS

// site is safe for concurrent use.
type site struct {
	manual *manual.Manual
	layout *template.Template
	opt    options

	// files has a function for each path below the site's top that returns its content. It does the work only once.
	files map[string]func() ([]byte, error)
}

type options struct {
	static  bool // whether addresses are the names of files, which end in .html
	console bool // whether the console is served above the site
}

func newSite(m *manual.Manual, o options) (*site, error) {
	layout, err := template.ParseFS(files, "page.html")
	if err != nil {
		return nil, fmt.Errorf("parse the manual's layout: %w", err)
	}

	s := &site{manual: m, layout: layout, opt: o, files: map[string]func() ([]byte, error){}}
	for _, page := range m.Pages {
		s.files[s.address(page)] = sync.OnceValues(func() ([]byte, error) { return s.renderPage(page) })
	}
	s.files["static/search_index.js"] = sync.OnceValues(s.searchIndex)

	s.addFiles(m.Files, m.Images...)
	s.addFiles(files, "static/manual.css", "static/manual.js", "static/search.js", "static/search_rank.js",
		"static/minisearch.js", "static/minisearch.licenses.txt")
	s.addFiles(console.Files(), "static/base.css", "static/logo.svg", "static/theme.js")
	return s, nil
}

func (s *site) addFiles(from fs.FS, names ...string) {
	for _, name := range names {
		s.files[name] = sync.OnceValues(func() ([]byte, error) { return fs.ReadFile(from, name) })
	}
}

// address returns a page's path below the site's top. It is in the same folder as the page's Markdown file, so the
// page's images are found as they are written.
func (s *site) address(page *manual.Page) string {
	switch {
	case s.opt.static && page.IsIndex():
		return path.Join(page.Name, "index.html")
	case s.opt.static:
		return page.Name + ".html"
	case page.IsIndex() && page.Name != "":
		return page.Name + "/"
	}
	return page.Name
}

// Write writes the site to a directory, for any web server or for opening index.html in a browser. It replaces the
// files of an earlier run, and removes none.
func Write(m *manual.Manual, dir string) error {
	s, err := newSite(m, options{static: true})
	if err != nil {
		return err
	}

	for name, read := range s.files {
		content, err := read()
		if err != nil {
			return err
		}
		if err := writeFile(filepath.Join(dir, name), content); err != nil {
			return fmt.Errorf("write the site: %w", err)
		}
	}
	return nil
}

func writeFile(name string, content []byte) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	return os.WriteFile(name, content, 0o644)
}
