package web

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/users"
)

func TestBrowserGetsTextAndRetriesWhileLoginsAreUnavailable(t *testing.T) {
	const browser = "text/html,application/xhtml+xml,*/*;q=0.8"
	for _, c := range []struct {
		accept        string
		err           error
		text, refresh string
		challenges    int
	}{
		{browser, errStarting, "cannot reach Redis", "3", 0},
		{browser, errNoCredentials, "Reload the page", "", 2},
		{"text/html, image/gif, */*", errStarting, `"code":503`, "", 0},
	} {
		w := httptest.NewRecorder()
		r := httptest.NewRequest(http.MethodGet, "/", nil)
		r.Header.Set("Accept", c.accept)
		rejectRequest(w, r, c.err)
		if h := w.Header(); !strings.Contains(w.Body.String(), c.text) || h.Get("Refresh") != c.refresh ||
			len(h.Values("WWW-Authenticate")) != c.challenges {
			t.Errorf("%s, %v: %v %s", c.accept, c.err, h, w.Body)
		}
	}
}

func TestOnlyALoginGetsTheMetricsWithNames(t *testing.T) {
	text := func(body string) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { writeText(w, http.StatusOK, body) })
	}
	o := Options{
		Metrics: text("with names"), PublicMetrics: text("public"),
		Auth: &Auth{
			AnonymousMetrics: true, SharedToken: "token", OnLogin: func(security.Attempt) {},
			Users: func() *users.Store { return nil }, // Redis has not been reached.
		},
	}

	for authorization, want := range map[string]string{"": "public", "Bearer token": "with names", "Basic YTpi": "public"} {
		r := httptest.NewRequest(http.MethodGet, "/metrics", nil)
		r.Header.Set("Authorization", authorization)
		w := httptest.NewRecorder()
		o.routes().ServeHTTP(w, r)
		if got := strings.TrimSpace(w.Body.String()); got != want {
			t.Errorf("with %q: got %s, want %s", authorization, got, want)
		}
	}
}
