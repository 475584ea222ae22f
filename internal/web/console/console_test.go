package console

import (
	"cmp"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/health/inspect"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/web"
)

func TestEveryRouteIsGuarded(t *testing.T) {
	const remote = "192.0.2.1"
	targets := []string{"GET /static/page.js", "GET /api/v1/openapi.yaml"}
	for _, r := range routes() {
		targets = append(targets, r.method+" "+apiPrefix+r.path)
	}
	for _, p := range pages() {
		targets = append(targets, "GET "+strings.TrimSuffix(p.path, "{$}"))
	}
	for name, c := range map[string]struct {
		options             Options
		peer, user, refusal string
	}{
		"loopback":          {},
		"remote, logged in": {peer: remote, user: "alice", options: Options{Auth: &web.Auth{}}},
		"catalog token":     {user: web.SharedTokenUser, options: Options{Auth: &web.Auth{}}, refusal: "log in as a user"},
	} {
		mux := http.NewServeMux()
		c.options.Cluster = func() *Cluster { return nil }
		New(c.options).Register(mux)
		caller := security.Caller{Principal: security.User(c.user),
			Address: netip.MustParseAddr(cmp.Or(c.peer, "127.0.0.1"))}
		for _, target := range targets {
			method, path, _ := strings.Cut(target, " ")
			w, r := httptest.NewRecorder(),
				httptest.NewRequestWithContext(security.WithCaller(t.Context(), caller), method, path, nil)
			mux.ServeHTTP(w, r)
			status, text := http.StatusServiceUnavailable, "the broker is starting"
			if c.refusal != "" {
				status, text = http.StatusForbidden, c.refusal
			} else if strings.Contains(path, ".") || target == "DELETE "+web.SessionPath {
				status, text = http.StatusOK, ""
			} else if path == web.SessionPath {
				status, text = http.StatusUnsupportedMediaType, "application/json"
			}
			if w.Code != status || !strings.Contains(w.Body.String(), text) ||
				!strings.HasPrefix(w.Header().Get("Content-Security-Policy"), "default-src 'none'") {
				t.Errorf("%s: %s: %d %.200s, want %d %s", name, target, w.Code, w.Body, status, text)
			}
		}
	}
}

func TestTierBarIsProportionalAndShowsSmallRanges(t *testing.T) {
	tier := func(start, end int64) inspect.TierUsage {
		return inspect.TierUsage{Ranges: []inspect.Range{{Start: start, End: end}}}
	}
	got := tierBar(inspect.Usage{Range: inspect.Range{Start: 100, End: 900}, Table: tier(100, 500), L0: tier(300, 899),
		Redis: tier(899, 900)})
	want := []barSpan{{"Table", 100, 499, 0, 50}, {"L0", 300, 898, 25, 74.875}, {"Redis", 899, 899, 99.4, 0.6}}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestChartEndsWithTheLatestSample(t *testing.T) {
	c := throughputCharts([]throughput{{BytesIn: 1 << 20}, {BytesIn: 3 << 20}})[0]
	if l := c.Lines[0]; c.Top != "4.0 MiB/s" || c.Ago(1) != "1 min ago" || l.Pieces[0].Points != "29,75.0 30,25.0 " ||
		l.Latest != "3.0 MiB/s" {
		t.Errorf("chart %+v", c)
	}
}

func TestTruncatedTextStaysText(t *testing.T) {
	m := newMessage(&kgo.Record{Value: []byte("€€€"), Headers: []kgo.RecordHeader{{Key: "h"}}}, 8)
	if *m.Value != "€€" || m.Key != nil || !m.Truncated || m.Size != 10 || len(m.Headers) != 0 {
		t.Errorf("message %+v with value %q", m, *m.Value)
	}
}

func TestLongKeyLeavesSpaceForTheValue(t *testing.T) {
	if m := newMessage(&kgo.Record{Key: []byte("0123456789"), Value: []byte("ab")}, 8); *m.Key != "012345" ||
		*m.Value != "ab" {
		t.Errorf("key %q, value %q", *m.Key, *m.Value)
	}
}

func TestFormats(t *testing.T) {
	for _, c := range [][2]string{
		{visible("billing 請求"), "billing 請求"},
		{visible(""), `""`},
		{visible(`""`), `"\"\""`},
		{visible("a  b "), `"a \x20b "`},
		{visible("a\u200bb"), `"a\u200bb"`},
		{formatInteger(new(int64(1<<53 + 1))), "9,007,199,254,740,993"},
		{formatInteger((*int64)(nil)), noValue},
		{formatRanges([]int32{0, 1, 2, 5, 7, 8}), "0–2, 5, 7–8"},
	} {
		if c[0] != c[1] {
			t.Errorf("got %s, want %s", c[0], c[1])
		}
	}
}

func TestSnippetsSetUpS3(t *testing.T) {
	q := request{Cluster: &Cluster{Storage: inspect.Live{Namespace: "ns"}}, opt: &Options{Catalog: true},
		http: &http.Request{Host: "localhost:1"}}
	for i, want := range []string{"CREATE SECRET", "s3.access-key-id", "iceberg-aws-bundle"} {
		q.opt.ServesFiles = false
		onS3 := q.snippets("t", "s3://b/t")[i].Code
		if !strings.Contains(onS3, want) || !strings.Contains(onS3, "http://localhost:1/iceberg") ||
			strings.Contains(onS3, "%!") || !strings.Contains(onS3, "ns_live") {
			t.Errorf("want %s in:\n%s", want, onS3)
		}

		q.opt.ServesFiles = true
		served := q.snippets("t", "s3://b/t")[i].Code
		needsBundle := want == "iceberg-aws-bundle"
		if strings.Contains(served, want) != needsBundle || !strings.Contains(served, "http://localhost:1/iceberg/served") {
			t.Errorf("want the served catalog and no keys in:\n%s", served)
		}
	}
}

func FuzzCursor(f *testing.F) {
	f.Add("0.zz.1y2p0ij32e8e7")
	f.Add("-1..")
	f.Fuzz(func(t *testing.T, text string) {
		if next, err := parseCursor(text); err == nil {
			if again, err := parseCursor(formatCursor(next, int32(len(next)))); err != nil || !maps.Equal(next, again) {
				t.Errorf("%v became %v, %v", next, again, err)
			}
		}
	})
}
