package console

import (
	"net/http"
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

// guard sets the security headers, and refuses the catalog's token.
func (c *Console) guard(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		SetSecurityHeaders(w.Header())

		if security.CallerFrom(r.Context()).Principal != security.User(web.SharedTokenUser) {
			next(w, r)
			return
		}

		const reason = "the catalog's token is not valid for the console: log in as a user"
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
