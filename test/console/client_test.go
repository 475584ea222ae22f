package console

import (
	"encoding/base64"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

const password = "secret"

func start(t *testing.T, profile harness.Profile) (*harness.Production, api) {
	if testing.Short() {
		t.Skip("starts several processes")
	}
	t.Parallel()
	p := harness.StartProduction(t, profile)
	return p, api{t: t, broker: p.Brokers[0]}
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func kafka(t testing.TB, p *harness.Production, options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(p.Seeds()...), messages.Partitioner())...)
	check(t, err)
	t.Cleanup(client.Close)
	return client
}

// api sends requests, written as "METHOD path body", to /api/v1.
type api struct {
	t      testing.TB
	broker *harness.Broker
	user   string
}

func (a api) send(request string) (status int, body string) {
	a.t.Helper()
	parts := append(strings.SplitN(request, " ", 3), "")
	req, err := http.NewRequestWithContext(a.t.Context(), parts[0], a.broker.URL("/api/v1"+parts[1]), strings.NewReader(parts[2]))
	check(a.t, err)
	if req.Header.Set("Content-Type", "application/json"); a.user != "" {
		req.SetBasicAuth(a.user, password)
	}
	resp, err := http.DefaultClient.Do(req)
	check(a.t, err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	check(a.t, err)
	return resp.StatusCode, string(text)
}

// expect checks the status and that the body contains the texts.
func (a api) expect(request string, status int, texts ...string) string {
	a.t.Helper()
	got, body := a.send(request)
	ok := got == status
	for _, text := range texts {
		ok = ok && strings.Contains(body, text)
	}
	if !ok {
		a.t.Errorf("%.200s: %d %.1500s, want %d with %s", request, got, body, status, texts)
	}
	return body
}

func (a api) await(request, text string) {
	a.t.Helper()
	poll := time.Tick(50 * time.Millisecond)
	redistest.Eventually(a.t, request+" returns "+text, func() bool {
		<-poll
		_, body := a.send(request)
		return strings.Contains(body, text)
	})
}

// awaitNone waits for a successful response without a text.
func (a api) awaitNone(request, text string) {
	a.t.Helper()
	poll := time.Tick(50 * time.Millisecond)
	redistest.Eventually(a.t, request+" returns no "+text, func() bool {
		<-poll
		status, body := a.send(request)
		return status == 200 && !strings.Contains(body, text)
	})
}

// awaitChange performs an action, and waits until a series of the broker's metrics has another value.
func (a api) awaitChange(series string, action func()) {
	a.t.Helper()
	login := "Basic " + base64.StdEncoding.EncodeToString([]byte(a.user+":"+password))
	read := func() string {
		_, body := fetch(a.t, a.broker, "GET /metrics", "Authorization", login)
		_, rest, _ := strings.Cut(body, series)
		value, _, _ := strings.Cut(rest, "\n")
		return value
	}

	before := read()
	action()
	poll := time.Tick(50 * time.Millisecond)
	redistest.Eventually(a.t, series+" changes", func() bool {
		<-poll
		return read() != before
	})
}

type summary struct {
	messages.Progress
	Cursor, Older string
}

// expectKeys reads records and compares their keys, joined by spaces.
func (a api) expectKeys(topic, query, want string) summary {
	a.t.Helper()
	keys, done := a.readKeys(topic, query)
	if got := strings.Join(keys, " "); got != want {
		a.t.Errorf("%s?%s: keys %q, want %q", topic, query, got, want)
	}
	return done
}

func (a api) readKeys(topic, query string) (keys []string, done summary) {
	a.t.Helper()
	body := a.expect("GET /topics/"+topic+"/messages?"+query, 200, `{"done":`)
	for line := range strings.Lines(body) {
		event := struct {
			Record *struct{ Key string }
			Done   *summary
		}{Done: &done}
		if check(a.t, json.Unmarshal([]byte(line), &event)); event.Record != nil {
			keys = append(keys, event.Record.Key)
		}
	}
	return keys, done
}
