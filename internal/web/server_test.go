package web

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
)

func TestOnlyHealthChecksAreAnsweredBeforeOpen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := New(Guard{Hosts: []string{"example.com"}}, func() []string { return []string{"loading"} }, nil, nil)
		request := func(path string) *httptest.ResponseRecorder {
			w := httptest.NewRecorder()
			go s.http.Handler.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
			synctest.Wait()
			return w
		}
		expect := func(w *httptest.ResponseRecorder, status int, body string) {
			t.Helper()
			if w.Code != status || w.Body.String() != body {
				t.Errorf("got %d %q, want %d %q", w.Code, w.Body, status, body)
			}
		}

		expect(request("/livez"), http.StatusOK, "ok\n")
		expect(request("/readyz"), http.StatusServiceUnavailable, "loading\n")
		held := request("/metrics")

		metrics := func(w http.ResponseWriter, _ *http.Request) { writeText(w, http.StatusOK, "up 1") }
		s.Open(Options{NotReady: func() []string { return nil }, Metrics: http.HandlerFunc(metrics)})
		expect(request("/readyz"), http.StatusOK, "ok\n")
		expect(held, http.StatusOK, "up 1\n")
	})
}

func TestTheListenerForReadinessServesNothingElse(t *testing.T) {
	s := New(Guard{Hosts: []string{"example.com"}}, nil, nil, nil)
	metrics := func(w http.ResponseWriter, _ *http.Request) { writeText(w, http.StatusOK, "up 1") }
	s.Open(Options{NotReady: func() []string { return nil }, Metrics: http.HandlerFunc(metrics)})

	for path, want := range map[string]int{"/readyz": http.StatusOK, "/metrics": http.StatusNotFound} {
		w := httptest.NewRecorder()
		s.readiness.Handler.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
		if w.Code != want {
			t.Errorf("%s: got %d, want %d", path, w.Code, want)
		}
	}
}

func TestTheManualIsServedBeforeOpenAndWithoutALogin(t *testing.T) {
	manual := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTeapot) })
	s := New(Guard{Hosts: []string{"example.com"}}, nil, manual, nil)
	expect := func(path string, want int) {
		t.Helper()
		w := httptest.NewRecorder()
		s.http.Handler.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
		if w.Code != want {
			t.Errorf("%s: got %d, want %d", path, w.Code, want)
		}
	}
	expect("/docs/runbooks/KorvetDown", http.StatusTeapot)

	s.Open(Options{Auth: &Auth{}, Metrics: http.NotFoundHandler()})
	expect("/docs", http.StatusTeapot)
	expect("/docs/../metrics", http.StatusTeapot)
	expect("/docsearch", http.StatusUnauthorized)
	expect("/metrics", http.StatusUnauthorized)
}
