package console

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
)

const proxyPath = "/tools/korvet"

// belowPath returns a tab that reaches its broker through a proxy. A request outside proxyPath fails the test.
func (b tab) belowPath() tab {
	target, err := url.Parse(b.root)
	check(b.t, err)
	proxy := http.StripPrefix(proxyPath, &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(target)
		r.SetXForwarded()
		r.Out.Header.Set("X-Forwarded-Prefix", proxyPath)
	}})

	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.URL.Path, proxyPath+"/") {
			b.t.Errorf("%s asks for %s, outside the proxy's path", r.Referer(), r.URL)
		}
		proxy.ServeHTTP(w, r)
	}))
	b.t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	b.root = server.URL + proxyPath
	return b
}

func (b tab) expectLinksBelowRoot() {
	b.t.Helper()
	const script = `(root) => ["href", "src", "action"]
		.flatMap((name) => [...document.querySelectorAll("[" + name + "]")].map((e) => e.getAttribute(name)))
		.filter((address) => !new URL(address, location).href.startsWith(root + "/")).join(" ")`
	if outside := b.MustEval(script, b.root).Str(); outside != "" {
		b.t.Errorf("%s links to %s", b.MustInfo().URL, outside)
	}
}

// runSnippet gives DuckDB the code on a table's page. It must read the table's files through the proxy too.
func runSnippet(b tab, a api) {
	filled := strings.NewReplacer("USER", a.user, "PASSWORD", password, "INSTALL iceberg;", "")
	code := filled.Replace(b.MustElement(".block pre").MustText())
	duckDB := exec.CommandContext(b.t.Context(), "env", append(harness.DuckDB(b.t), "duckdb", "-csv", "-c", code)...)
	output, err := duckDB.CombinedOutput()
	if err != nil || !strings.Contains(string(output), "9007199254740993") {
		b.t.Errorf("%s\ngives %.500s (%v)", code, output, err)
	}
}

func TestConsoleWorksBelowAProxysPathInChromium(t *testing.T) {
	p, a := start(t, harness.Profile{FileTier: true, Args: []string{"--korvet.broker.sasl.enabled"}})
	a.user = "alice"
	harness.CreateUser(t, p.Redis, a.user, password)
	a.await("GET /topics", `"topics"`)

	b := openBrowser(t, a.broker).belowPath()
	b.visit("/groups")
	b.submit("#login", "user", a.user, "password", password)
	b.see(".empty", "No groups yet")
	if path := b.MustCookies()[0].Path; path != proxyPath {
		t.Errorf("the session's cookie has the path %s", path)
	}

	for _, step := range []func(tab, api){createTopic, produceRecords, tailAndSearch, resetGroup, viewStorage} {
		step(b, a)
		b.expectLinksBelowRoot()
	}
	runSnippet(b, a)
	for _, path := range []string{"/", "/brokers/0", "/topics/orders", "/registry", "/users", "/missing/page"} {
		b.visit(path)
		b.expectLinksBelowRoot()
	}
	b.click("button", "Log out")
	b.see("#login", "")
	if cookies := b.MustCookies(); len(cookies) > 0 {
		t.Errorf("the cookie %s outlasts the logout", cookies[0].Name)
	}

	resp, body := fetch(t, a.broker, "GET /login", "X-Forwarded-Prefix", "korvet")
	if resp.StatusCode != 400 || !strings.Contains(body, "must be a path") {
		t.Errorf("a prefix without a slash gets %d %s", resp.StatusCode, body)
	}
}
