package console

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

// fetch sends "METHOD path body" with pairs of header name and value, and follows no redirect.
func fetch(t testing.TB, b *harness.Broker, request string, headers ...string) (resp *http.Response, body string) {
	t.Helper()
	parts := append(strings.SplitN(request, " ", 3), "")
	req, err := http.NewRequestWithContext(t.Context(), parts[0], b.URL(parts[1]), strings.NewReader(parts[2]))
	check(t, err)
	req.Close = true // brokers are restarted
	req.Header.Set("Content-Type", "application/json")
	for i := 0; i < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	resp, err = http.DefaultTransport.RoundTrip(req)
	check(t, err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	check(t, err)
	return resp, string(text)
}

func TestSessionWorksOnAllBrokersUntilItEnds(t *testing.T) {
	p, _ := start(t, harness.Profile{Brokers: 2, FileTier: true, Args: []string{"--korvet.broker.sasl.enabled"}})
	first, second := p.Brokers[0], p.Brokers[1]
	harness.CreateUser(t, p.Redis, "alice", password)
	for _, b := range p.Brokers {
		api{t, b, "alice"}.await("GET /topics", `"topics"`)
	}
	expect := func(request string, status int, headers ...string) *http.Response {
		t.Helper()
		resp, body := fetch(t, first, request, headers...)
		if resp.StatusCode != status {
			t.Fatalf("%s with %q: %d %s, want %d", request, headers, resp.StatusCode, body, status)
		}
		return resp
	}
	const login = `POST /api/v1/session {"user":"alice","password":"` + password + `"}`
	logIn := func() string {
		c := expect(login, 200).Cookies()[0]
		return c.Name + "=" + c.Value
	}
	await := func(cookie string, status int) {
		t.Helper()
		poll := time.Tick(50 * time.Millisecond)
		redistest.Eventually(t, "the other broker to return "+http.StatusText(status), func() bool {
			<-poll
			resp, _ := fetch(t, second, "GET /api/v1/topics", "Cookie", cookie)
			return resp.StatusCode == status
		})
	}

	const browser = "text/html,application/xhtml+xml"
	if to := expect("GET /topics?q=a", 303, "Accept", browser).Header.Get("Location"); to != "/login?next=%2Ftopics%3Fq%3Da" {
		t.Errorf("a browser is sent to %s", to)
	}
	program, script := expect("GET /api/v1/topics", 401), expect("GET /api/v1/topics", 401, "X-Korvet-Console", "1")
	if len(program.Header.Values("WWW-Authenticate")) != 2 || script.Header.Get("WWW-Authenticate") != "" {
		t.Errorf("a program gets %v, and the console's script %v", program.Header, script.Header)
	}
	expect(login, 403, "Origin", "http://other.example")
	expect(login, 415, "Content-Type", "text/plain")
	_, wrong := fetch(t, first, `POST /api/v1/session {"user":"alice","password":"guess"}`)
	_, unknown := fetch(t, first, `POST /api/v1/session {"user":"nobody","password":"guess"}`)
	if wrong != unknown || !strings.Contains(wrong, `"code":401`) {
		t.Errorf("a wrong password gets %s, and an unknown user %s", wrong, unknown)
	}
	redistest.Eventually(t, "the failure in the log", func() bool { return strings.Contains(first.Logs(), "mechanism=Password") })
	c := expect(login, 200, "Origin", "https://"+first.HTTPAddr).Cookies()[0]
	if !c.HttpOnly || !c.Secure || c.SameSite != http.SameSiteLaxMode || c.MaxAge != 12*3600 {
		t.Errorf("the cookie behind a TLS proxy is %s", c)
	}

	cookie, other := logIn(), logIn()
	second.Restart()
	await(cookie, 200)
	expect(`POST /api/v1/topics {"topic":"t"}`, 403, "Cookie", cookie, "Sec-Fetch-Site", "same-site")
	expect("DELETE /api/v1/session", 403, "Cookie", cookie, "Origin", "http://other.example")
	for _, path := range []string{"/metrics", "/subjects", "/iceberg/v1/config"} {
		expect("GET "+path, 401, "Cookie", cookie)
	}
	_, token, _ := strings.Cut(cookie, "=")
	expect("GET /api/v1/topics", 401, "Authorization", "Bearer "+token)

	p.Redis.Do("CONFIG", "SET", "maxmemory", "1")
	if c := expect("DELETE /api/v1/session", 200, "Cookie", cookie).Cookies()[0]; c.MaxAge >= 0 {
		t.Errorf("logging out sets %s", c)
	}
	p.Redis.Do("CONFIG", "SET", "maxmemory", "0")
	await(cookie, 401)
	await(other, 200)
	harness.CreateUser(t, p.Redis, "alice", "new")
	await(other, 401)
}
