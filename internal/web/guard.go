package web

import (
	"context"
	"crypto/x509"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/security/audit"
)

// APIPrefix begins the paths of the console's JSON API.
const APIPrefix = "/api/v1"

// privateSuffixes end names that only the local network's own DNS can resolve.
var privateSuffixes = []string{".internal", ".home.arpa", ".svc", ".cluster.local"}

// Guard keeps the pages of other sites, which run in a user's browser, from using the HTTP port. Such a page can send
// requests to any address. If its site's name is pointed at the broker (DNS rebinding), it can also read the responses.
// The first kind of request has a foreign Origin, and the second a foreign Host.
type Guard struct {
	// Hosts are the names of this process. IP addresses and localhost need not be listed.
	Hosts []string
	// Certificate returns the port's certificate, whose names are this process's too. It is nil without TLS.
	Certificate func() *x509.Certificate
	// IsExposed says that the port listens beyond loopback. Its clients then use the names of their network, such as
	// those of a compose file or of Kubernetes, which no public site can have.
	IsExposed bool
	// HasLogins and AllowsAnonymous are from the settings. Without either, the port is meant for its own machine.
	HasLogins, AllowsAnonymous bool
	// Audit gets the refusals, and may be nil.
	Audit *audit.Log
}

// protect passes on only the requests that the guard admits. Load balancers send health checks with any Host and
// without a login, so those pass too, but are marked as a stranger's.
func (g *Guard) protect(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		reason := g.refusal(r)
		if isHealthCheck(r) {
			isStranger := reason != "" || g.HasLogins && !isFromOwnMachine(r)
			next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), strangerKey{}, isStranger)))
			return
		}
		if reason == "" {
			next.ServeHTTP(w, r)
			return
		}

		g.Audit.Record(audit.By(anonymousCaller(r), ListenerName).Refused(reason))
		w.Header().Set("X-Content-Type-Options", "nosniff")
		w.Header().Set(endpoint.CauseHeader, reason)
		if isNavigation(r) {
			writeText(w, http.StatusForbidden, "korvet: "+reason)
		} else {
			writeProblem(w, r, http.StatusForbidden, "ForbiddenException", reason)
		}
	})
}

func isHealthCheck(r *http.Request) bool { return r.URL.Path == "/livez" || r.URL.Path == "/readyz" }

type strangerKey struct{}

// isStranger reports whether the sender of a health check may learn only its status.
func isStranger(r *http.Request) bool { return r.Context().Value(strangerKey{}) == true }

func isFromOwnMachine(r *http.Request) bool {
	switch local := r.Context().Value(http.LocalAddrContextKey).(type) {
	case *net.UnixAddr:
		return true
	case *net.TCPAddr:
		caller := anonymousCaller(r).Address
		return !endpoint.IsProxied(r) && (caller.IsLoopback() || local.IP.Equal(caller.AsSlice()))
	}
	return false
}

// refusal returns why a request may not use the port, or "".
func (g *Guard) refusal(r *http.Request) string {
	switch {
	case !g.HasLogins && !g.AllowsAnonymous && endpoint.IsProxied(r):
		return "without logins this port serves only the broker's own machine, and no proxy: enable logins, " +
			"or set korvet.allow-anonymous=true"
	case !g.allowsHost(hostname(r.Host)):
		return "this port is not served under this host name: add it to korvet.http.allowed-hosts"
	case isFromAnotherSite(r):
		return "this port refuses requests from other sites"
	}
	return ""
}

func hostname(hostAndPort string) string {
	name := (&url.URL{Host: hostAndPort}).Hostname()
	return strings.TrimSuffix(strings.ToLower(name), ".")
}

func (g *Guard) allowsHost(name string) bool {
	if address, err := netip.ParseAddr(name); err == nil {
		return address.Zone() == "" // A zone can be any text.
	}
	// The console copies the host into commands for a shell.
	if strings.ContainsFunc(name, isInvalidInName) {
		return false
	}

	// Browsers always send a Host, and resolve the names below localhost by themselves.
	if name == "" || name == "localhost" || strings.HasSuffix(name, ".localhost") {
		return true
	}
	isListed := slices.ContainsFunc(g.Hosts, func(host string) bool { return hostname(host) == name })
	isCertified := g.Certificate != nil && g.Certificate().VerifyHostname(name) == nil
	return isListed || isCertified || g.IsExposed && isPrivateName(name)
}

func isInvalidInName(r rune) bool {
	return !strings.ContainsRune("abcdefghijklmnopqrstuvwxyz0123456789.-_", r)
}

func isPrivateName(name string) bool {
	hasSuffix := func(suffix string) bool { return strings.HasSuffix(name, suffix) }
	return !strings.Contains(name, ".") || slices.ContainsFunc(privateSuffixes, hasSuffix)
}

// isFromAnotherSite also covers GET, unlike http.CrossOriginProtection, since a search is costly. Links to pages are
// allowed.
func isFromAnotherSite(r *http.Request) bool {
	switch r.Header.Get("Sec-Fetch-Site") {
	case "same-origin": // holds behind a proxy that rewrites Host
		return false
	case "cross-site", "same-site":
		isLink := r.Method == http.MethodGet && r.Header.Get("Sec-Fetch-Dest") == "document"
		return !isLink || !isPage(r)
	}

	return slices.ContainsFunc(r.Header.Values("Origin"), func(origin string) bool {
		isSecure := strings.EqualFold(origin, "https://"+r.Host) // A proxy may have terminated TLS.
		isPlain := r.TLS == nil && strings.EqualFold(origin, "http://"+r.Host)
		return !isSecure && !isPlain
	})
}

// isPage reports whether a request is for a page of the console or of the manual.
func isPage(r *http.Request) bool {
	isService := slices.Contains(serviceRoots, pathRoot(r)) || isForRegistry(r)
	return !isService && !strings.HasPrefix(r.URL.Path, APIPrefix)
}
