package web

import (
	"cmp"
	"context"
	"crypto/x509"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/config/endpoint"
)

// guarded returns a server whose every route responds with 418.
func guarded(g Guard) http.Handler {
	served := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTeapot) })
	s := New(g, nil, served, nil)
	s.Open(Options{
		NotReady: func() []string { return nil },
		Metrics:  served, Catalog: served, RemoteCatalog: served, ServedCatalog: served, Files: served, Registry: served,
		Console: func(mux *http.ServeMux) { mux.Handle("/", served) },
	})
	return s.http.Handler
}

func TestOneGuardProtectsEveryRoute(t *testing.T) {
	const foreignHost, foreignSite = "korvet.http.allowed-hosts", "other sites"
	exposed := Guard{IsExposed: true}
	certified := Guard{Certificate: func() *x509.Certificate { return &x509.Certificate{DNSNames: []string{"*.example.com"}} }}

	for name, c := range map[string]struct {
		guard                 Guard
		host, header, refusal string
	}{
		"localhost":          {},
		"an address":         {host: "192.0.2.1:8080"},
		"an IPv6 address":    {host: "[::1]:8080"},
		"a listed name":      {host: "Kafka.example.:8080", guard: Guard{Hosts: []string{"kafka.example"}}},
		"a certified name":   {host: "kafka.example.com", guard: certified},
		"a compose service":  {host: "korvet:8080", guard: exposed},
		"a Kubernetes name":  {host: "korvet.shop.svc.cluster.local:8080", guard: exposed},
		"a name on loopback": {host: "korvet:8080", refusal: foreignHost},
		"a rebound name":     {host: "localhost.example:8080", guard: exposed, refusal: foreignHost},
		"another name":       {host: "example.org", guard: certified, refusal: foreignHost},
		"a zone":             {host: "[::1%'x]:8080", refusal: foreignHost},
		"a command":          {host: "$(x).localhost", guard: exposed, refusal: foreignHost},

		"own origin":         {header: "Origin http://localhost:8080"},
		"another port":       {header: "Origin http://localhost:3000", refusal: foreignSite},
		"an opaque origin":   {header: "Origin null", refusal: foreignSite},
		"embedded elsewhere": {header: "Sec-Fetch-Site cross-site", refusal: foreignSite},

		"a proxy":             {header: "X-Forwarded-For 192.0.2.1", guard: Guard{AllowsAnonymous: true}},
		"an unintended proxy": {header: "X-Forwarded-Proto https", refusal: "allow-anonymous"},
	} {
		server := guarded(c.guard)
		for _, path := range []string{
			"/", "/api/v1/topics", "/docs", "/metrics", "/subjects", "/iceberg/v1/config", "/iceberg/served/v1/config",
			"/iceberg/remote/v1/config", endpoint.Files + "a", "/livez", "/readyz",
		} {
			r := httptest.NewRequest(http.MethodGet, path, nil)
			r.Host = cmp.Or(c.host, "localhost:8080")
			if key, value, ok := strings.Cut(c.header, " "); ok {
				r.Header.Set(key, value)
			}
			w := httptest.NewRecorder()
			server.ServeHTTP(w, r)

			status, text := http.StatusTeapot, ""
			if isHealthCheck(r) {
				status = http.StatusOK
			} else if c.refusal != "" {
				status, text = http.StatusForbidden, c.refusal
			}
			if w.Code != status || !strings.Contains(w.Body.String(), text) {
				t.Errorf("%s: %s: %d %s, want %d %s", name, path, w.Code, w.Body, status, text)
			}
		}
	}
}

func TestOtherSitesCanLinkOnlyToPages(t *testing.T) {
	for target, want := range map[string]int{
		"GET /topics": http.StatusTeapot, "GET /docs": http.StatusTeapot,
		"POST /topics": http.StatusForbidden, "GET /api/v1/topics": http.StatusForbidden,
		"GET /subjects": http.StatusForbidden, "GET /iceberg/v1/config": http.StatusForbidden,
	} {
		method, path, _ := strings.Cut(target, " ")
		r := httptest.NewRequest(method, "http://localhost"+path, nil)
		r.Header.Set("Sec-Fetch-Site", "cross-site")
		r.Header.Set("Sec-Fetch-Dest", "document")

		w := httptest.NewRecorder()
		guarded(Guard{}).ServeHTTP(w, r)
		if w.Code != want {
			t.Errorf("%s: got %d, want %d", target, w.Code, want)
		}
	}
}

func TestAStrangerGetsOnlyTheStatusOfReadyz(t *testing.T) {
	const own, problem = "192.0.2.1", "cannot reach 10.0.0.9"
	problems := func() []string { return []string{problem} }
	none := func() []string { return nil }

	for name, c := range map[string]struct {
		hasLogins, isProxied bool
		from, host           string
		isTold               bool
	}{
		"without logins":      {from: "192.0.2.2", isTold: true},
		"a rebound page":      {from: "127.0.0.1", host: "rebound.example"},
		"on loopback":         {hasLogins: true, from: "127.0.0.1", isTold: true},
		"at its own address":  {hasLogins: true, from: own, isTold: true},
		"another machine":     {hasLogins: true, from: "192.0.2.2"},
		"a proxy on loopback": {hasLogins: true, from: "127.0.0.1", isProxied: true},
	} {
		for status, o := range map[int]Options{
			http.StatusServiceUnavailable: {NotReady: problems}, http.StatusOK: {NotReady: none, Notes: problems},
		} {
			s := New(Guard{HasLogins: c.hasLogins, AllowsAnonymous: !c.hasLogins}, nil, nil, nil)
			o.Metrics = http.NotFoundHandler()
			s.Open(o)

			ctx := context.WithValue(t.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: net.ParseIP(own)})
			r := httptest.NewRequestWithContext(ctx, http.MethodGet, "http://"+cmp.Or(c.host, own)+"/readyz", nil)
			r.RemoteAddr = c.from + ":1000"
			if c.isProxied {
				r.Header.Set("Via", "1.1 proxy")
			}
			w := httptest.NewRecorder()
			s.http.Handler.ServeHTTP(w, r)

			if w.Code != status || strings.Contains(w.Body.String(), problem) != c.isTold {
				t.Errorf("%s: %d %s", name, w.Code, w.Body)
			}
		}
	}
}
