package docsite

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/manual"
)

func loadSample() (*manual.Manual, error) {
	return sample(map[string]string{
		"guides/backup.md": "# Backing up", "runbooks/README.md": "# Alerts", "runbooks/KorvetDown.md": "# Down",
		"images/flow.svg": "<svg/>",
	})
}

func request(h http.Handler, method, path string, header http.Header) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, path, nil)
	r.Header = header
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

func TestTheManualIsLoadedOnceAtTheFirstRequest(t *testing.T) {
	loads := 0
	h := Handler(func() (*manual.Manual, error) {
		loads++
		return loadSample()
	}, true)
	if loads != 0 {
		t.Fatal("it was loaded before any request")
	}

	first := request(h, "GET", "/docs/", nil)
	second := request(h, "GET", "/docs/", http.Header{"If-None-Match": {first.Header().Get("ETag")}})
	if loads != 1 || second.Code != http.StatusNotModified {
		t.Errorf("it was loaded %d times, and the second response is %d", loads, second.Code)
	}
}

func TestResponsesHaveTheirTypeAndPolicy(t *testing.T) {
	h := Handler(loadSample, true)
	for line, want := range map[string]struct {
		status            int
		contentType, text string
	}{
		"GET /docs/guides/backup":     {200, "text/html", `<a class="console" href="../../">`},
		"GET /docs/images/flow.svg":   {200, "image/svg+xml", "<svg/>"},
		"GET /docs/static/search.js":  {200, "text/javascript", "search"},
		"GET /docs/a/b/bakup":         {404, "text/html", `<a href="../../guides/backup">Backing up (guides/backup)</a>`},
		"GET /docs/%3Cb%3E":           {404, "text/html", "<code>&lt;b&gt;</code>"},
		"GET /docs/../static/page.js": {404, "text/html", "No such page"},
		"POST /docs/":                 {405, "text/plain", "only be read"},
	} {
		method, path, _ := strings.Cut(line, " ")
		got := request(h, method, path, nil)
		hasType := strings.HasPrefix(got.Header().Get("Content-Type"), want.contentType)
		hasPolicy := strings.HasPrefix(got.Header().Get("Content-Security-Policy"), "default-src 'none'")
		if got.Code != want.status || !hasType || !hasPolicy || !strings.Contains(got.Body.String(), want.text) {
			t.Errorf("%s: %d %v\n%s", line, got.Code, got.Header(), got.Body)
		}
	}
}

func TestOtherNamesOfAPageRedirectBelowAProxysPath(t *testing.T) {
	h := Handler(loadSample, false)
	for path, want := range map[string]string{
		"/docs":                     "/korvet/docs/",
		"/docs/backup":              "/korvet/docs/guides/backup",
		"/docs/guides/backup.md":    "/korvet/docs/guides/backup",
		"/docs/runbooks":            "/korvet/docs/runbooks/",
		"/docs/runbooks/korvetdown": "/korvet/docs/runbooks/KorvetDown",
	} {
		got := request(h, "GET", path, http.Header{endpoint.PrefixHeader: {"/korvet"}})
		if location := got.Header().Get("Location"); location != want {
			t.Errorf("%s leads to %q, want %s", path, location, want)
		}
	}
}
