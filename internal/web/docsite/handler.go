package docsite

import (
	"bytes"
	"cmp"
	"fmt"
	"hash/crc32"
	"net/http"
	"path"
	"strings"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/manual"
	"github.com/korvet-io/korvet/internal/web/console"
)

// imagePolicy lets a diagram use its own styles, and nothing else.
const imagePolicy = "default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'"

// Handler serves the manual at endpoint.Manual and below, to anyone. It calls load at the first request, so that a
// broker whose manual nobody reads pays nothing for it. With linkToConsole, the pages link to the console at /.
func Handler(load func() (*manual.Manual, error), linkToConsole bool) http.Handler {
	open := sync.OnceValues(func() (*site, error) {
		m, err := load()
		if err != nil {
			return nil, err
		}
		return newSite(m, options{console: linkToConsole})
	})

	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		console.SetSecurityHeaders(w.Header())
		if r.Method != http.MethodGet && r.Method != http.MethodHead {
			w.Header().Set("Allow", "GET, HEAD")
			http.Error(w, "the manual can only be read", http.StatusMethodNotAllowed)
			return
		}

		s, err := open()
		if err == nil {
			err = s.serve(w, r)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	})
}

// serve has written nothing if it returns an error.
func (s *site) serve(w http.ResponseWriter, r *http.Request) error {
	address, belowTop := strings.CutPrefix(r.URL.Path, endpoint.Manual+"/")
	if read := s.files[address]; belowTop && read != nil {
		return serveFile(w, r, address, read)
	}

	// The names that korvet docs accepts lead to the page's own address, from which its relative links work.
	if page := s.manual.Find(r.URL.Path); page != nil {
		http.Redirect(w, r, endpoint.PublicPath(r, endpoint.Manual+"/"+s.address(page)), http.StatusFound)
		return nil
	}

	content, err := s.renderUnknown(address)
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(http.StatusNotFound)
	_, _ = w.Write(content) // The client may be gone.
	return nil
}

// serveFile lets a browser keep a file, but makes it ask each time whether an upgrade has changed it.
func serveFile(w http.ResponseWriter, r *http.Request, address string, read func() ([]byte, error)) error {
	content, err := read()
	if err != nil {
		return err
	}

	extension := cmp.Or(path.Ext(address), ".html")
	if extension == ".svg" {
		w.Header().Set("Content-Security-Policy", imagePolicy)
	}
	w.Header().Set("Cache-Control", "no-cache")
	w.Header().Set("ETag", fmt.Sprintf(`"%08x"`, crc32.ChecksumIEEE(content)))

	http.ServeContent(w, r, extension, time.Time{}, bytes.NewReader(content))
	return nil
}
