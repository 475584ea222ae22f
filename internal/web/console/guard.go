package console

import (
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/audit"
	"github.com/korvet-io/korvet/internal/web"
)

const contentSecurityPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; " +
	"connect-src 'self'; " +
	"form-action 'self'; base-uri 'none'; frame-ancestors 'none'"

// SetSecurityHeaders sets the headers that every response needs if it shares the console's origin.
func SetSecurityHeaders(h http.Header) {
	h.Set("Content-Security-Policy", contentSecurityPolicy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "same-origin")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Cache-Control", "no-store")
}

// guard sets the security headers, and refuses requests from other machines and sites.
func (c *Console) guard(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		SetSecurityHeaders(w.Header())

		reason := c.refusal(r)
		if reason == "" {
			next(w, r)
			return
		}

		c.opt.Audit.Record(audit.By(security.CallerFrom(r.Context()), r.Pattern).Refused(reason))
		if isAPI(r) {
			writeError(w, failure(http.StatusForbidden, "%s", reason))
		} else {
			http.Error(w, reason, http.StatusForbidden)
		}
	}
}

func isAPI(r *http.Request) bool { return strings.HasPrefix(r.URL.Path, apiPrefix) }

// isLocal reports whether a request comes from the broker's own machine.
func isLocal(r *http.Request) bool {
	return security.CallerFrom(r.Context()).Address.IsLoopback() && !endpoint.IsProxied(r)
}

func (c *Console) refusal(r *http.Request) string {
	caller := security.CallerFrom(r.Context())
	switch {
	case c.opt.Auth == nil && !c.opt.AllowRemote && !isLocal(r):
		return "without authentication the console serves only the broker's own machine: enable authentication, " +
			"use a tunnel, or set korvet.console.allow-remote=true"
	case !c.allowsHost(r.Host):
		return "the console is not served under this host name: add it to korvet.console.allowed-hosts"
	case crossOrigin(r):
		return "the console refuses requests from other sites"
	case caller.Principal == security.User(web.SharedTokenUser):
		return "the catalog's token is not valid for the console: log in as a user"
	}
	return ""
}

// allowsHost prevents DNS rebinding, which needs a name that the other site controls.
func (c *Console) allowsHost(host string) bool {
	hostname := func(s string) string { return strings.ToLower((&url.URL{Host: s}).Hostname()) }
	name := hostname(host)
	address, err := netip.ParseAddr(name)
	isAddress := err == nil && address.Zone() == "" // a zone can be any text, and the host is copied into snippets
	return isAddress || name == "localhost" ||
		slices.ContainsFunc(c.opt.Hosts, func(h string) bool { return hostname(h) == name })
}

// crossOrigin also covers GET, unlike http.CrossOriginProtection, since a search is costly. Links to pages are allowed.
func crossOrigin(r *http.Request) bool {
	switch r.Header.Get("Sec-Fetch-Site") {
	case "same-origin": // holds behind a proxy that rewrites Host
		return false
	case "cross-site", "same-site":
		return isAPI(r) || r.Header.Get("Sec-Fetch-Dest") != "document"
	}
	origin := r.Header.Get("Origin")
	return origin != "" && !strings.EqualFold(origin, "https://"+r.Host) &&
		(r.TLS != nil || !strings.EqualFold(origin, "http://"+r.Host))
}
