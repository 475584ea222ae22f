package web

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/config/mapping"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/oauth"
	"github.com/korvet-io/korvet/internal/security/sso"
	"github.com/korvet-io/korvet/internal/security/users"
)

const (
	// SharedTokenUser is the user that Auth.SharedToken logs in as.
	SharedTokenUser = "catalog-token"
	// ListenerName names the HTTP port in logs and metrics.
	ListenerName = "http"

	loginTimeout = 10 * time.Second
)

var (
	errNoCredentials = errors.New("no credentials")
	errNoCertificate = &security.LoginError{Reason: "the client sent no certificate"}
)

// Auth authenticates HTTP requests by password, bearer token or client certificate, and the console's also by session.
type Auth struct {
	Users              func() *users.Store // returns nil until Redis has been reached
	Provider           *oauth.Verifier     // nil: no OAuth provider is trusted
	SignOn             *sso.Provider       // nil: the console has no single sign-on
	SharedToken        string              // empty: no shared token
	RequireCertificate bool                // in addition to any other credentials
	SubjectRules       mapping.SubjectRules
	AnonymousMetrics   bool
	TokenLifetime      time.Duration
	SessionLifetime    time.Duration
	FailureDelay       time.Duration
	OnLogin            func(security.Attempt) // must not block
}

// protect requires a login for every path that is not listed here, so a new route is protected by default.
func (a *Auth) protect(routes http.Handler) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/", a.require(routes, a.checkRequest, rejectRequest))
	if a != nil {
		mux.Handle("/livez", routes)
		mux.Handle("/readyz", routes)
		for _, catalog := range endpoint.Catalogs() {
			mux.HandleFunc("POST "+catalog+"/v1/oauth/tokens", a.serveToken)
		}
		if a.AnonymousMetrics {
			mux.Handle("/metrics", routes)
		}
	}
	return mux
}

// protectConsole is protect for the console. Only it accepts sessions.
func (a *Auth) protectConsole(routes http.Handler) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/", a.require(routes, a.checkConsoleRequest, rejectConsoleRequest))
	for _, path := range []string{LoginPath, SignOnPath, CallbackPath, SessionPath, StaticPath + "{file}"} {
		mux.HandleFunc(path, func(w http.ResponseWriter, r *http.Request) {
			routes.ServeHTTP(w, r.WithContext(security.WithCaller(r.Context(), anonymousCaller(r))))
		})
	}
	return mux
}

func anonymousCaller(r *http.Request) security.Caller {
	remote, _ := netip.ParseAddrPort(r.RemoteAddr)
	return security.Caller{Address: remote.Addr().Unmap().WithZone("")}
}

// require passes authenticated requests to next, with their security.Caller. A nil Auth passes all as anonymous.
func (a *Auth) require(
	next http.Handler, check checkFunc, reject func(http.ResponseWriter, *http.Request, error),
) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx := r.Context()
		caller := anonymousCaller(r)
		if a != nil {
			mechanism, id, err := a.login(r, check)
			if err != nil {
				reject(w, r, err)
				return
			}
			caller.Principal = id.Principal
			caller.PasswordID = id.PasswordID
			ctx = withProof(ctx, mechanism, id)
			if mechanism == sessionMechanism {
				ctx = context.WithValue(ctx, sessionKey{}, true)
			}
		}
		next.ServeHTTP(w, r.WithContext(security.WithCaller(ctx, caller)))
	})
}

// checkFunc verifies the credentials of a request and names their mechanism.
type checkFunc func(ctx context.Context, r *http.Request) (mechanism string, id *security.Identity, err error)

// login runs a check, reports the outcome and delays a failure.
func (a *Auth) login(r *http.Request, check checkFunc) (mechanism string, id *security.Identity, err error) {
	ctx, cancel := context.WithTimeout(r.Context(), loginTimeout)
	defer cancel()
	attempt := security.Attempt{Listener: ListenerName, Remote: r.RemoteAddr}
	if a.RequireCertificate && !hasCertificate(r) {
		attempt.Mechanism, attempt.Err = security.TLSMechanism, errNoCertificate
	} else {
		attempt.Mechanism, id, attempt.Err = check(ctx, r)
	}
	if attempt.Err == nil {
		attempt.Principal = id.Principal
	}
	if errors.Is(attempt.Err, errNoCredentials) { // not a failed login: many clients wait for the challenge
		return "", nil, attempt.Err
	}
	a.OnLogin(attempt)
	if attempt.Err != nil {
		time.Sleep(a.FailureDelay) // not cancellable: a client can end the context by half-closing, and still read
	}
	return attempt.Mechanism, id, attempt.Err
}

func hasCertificate(r *http.Request) bool { return r.TLS != nil && len(r.TLS.VerifiedChains) > 0 }

func (a *Auth) checkRequest(ctx context.Context, r *http.Request) (mechanism string, id *security.Identity, err error) {
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	token = strings.TrimSpace(token)
	switch {
	case strings.EqualFold(scheme, "Basic"):
		name, password, _ := r.BasicAuth()
		id, err = a.checkPassword(ctx, name, password)
		return "Basic", id, err
	// PyIceberg without a token sends "None"
	case strings.EqualFold(scheme, "Bearer") && token != "" && token != "None":
		id, err = a.checkBearer(ctx, token)
		return "Bearer", id, err
	case hasCertificate(r):
		principal, err := security.FromCertificate(r.TLS.VerifiedChains[0][0], a.SubjectRules)
		return security.TLSMechanism, &security.Identity{Principal: principal}, err
	}
	return "", nil, errNoCredentials
}

var errStarting = fmt.Errorf("%w: Redis has not been reached yet", security.ErrUnavailable)

func (a *Auth) checkPassword(ctx context.Context, name, password string) (*security.Identity, error) {
	if store := a.Users(); store != nil {
		return store.CheckPassword(ctx, name, password)
	}
	return nil, errStarting
}

func (a *Auth) checkOwnToken(token string) (*security.Identity, error) {
	if store := a.Users(); store != nil {
		return store.CheckToken(token)
	}
	return nil, errStarting
}

func (a *Auth) checkBearer(ctx context.Context, token string) (*security.Identity, error) {
	given, shared := sha256.Sum256([]byte(token)), sha256.Sum256([]byte(a.SharedToken))
	if a.SharedToken != "" && subtle.ConstantTimeCompare(given[:], shared[:]) == 1 {
		return &security.Identity{Principal: security.User(SharedTokenUser)}, nil
	}
	id, err := a.checkOwnToken(token)
	if errors.Is(err, users.ErrForeignToken) && a.Provider != nil {
		return a.Provider.Verify(ctx, token)
	}
	return id, err
}

// rejectConsoleRequest sends a browser to the login page. The console's scripts get no challenge, for which the browser
// would open its own dialog.
func rejectConsoleRequest(w http.ResponseWriter, r *http.Request, err error) {
	switch {
	case errors.Is(err, security.ErrUnavailable), errors.Is(err, errNoCertificate):
		rejectRequest(w, r, err)
	case r.Header.Get(scriptHeader) != "":
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusUnauthorized)
		_, _ = io.WriteString(w, `{"error":{"code":401,"message":"your session has ended: log in again"}}`+"\n")
	case r.Method == http.MethodGet && isNavigation(r):
		w.Header().Set("Cache-Control", "no-store")
		login := endpoint.PublicPath(r, LoginPath) + "?next=" + url.QueryEscape(r.URL.RequestURI())
		http.Redirect(w, r, login, http.StatusSeeOther)
	default:
		rejectRequest(w, r, err)
	}
}

// isNavigation reports whether a browser opens a page. text/html would not do, since Java's default Accept includes it.
func isNavigation(r *http.Request) bool {
	return strings.Contains(r.Header.Get("Accept"), "application/xhtml+xml")
}

// rejectRequest responds in the error format of the schema registry or of the Iceberg REST specification, or to a
// browser in plain text.
func rejectRequest(w http.ResponseWriter, r *http.Request, err error) {
	status, kind := http.StatusUnauthorized, "NotAuthorizedException"
	message := "authentication failed: send a valid user name and password, or a bearer token"
	switch {
	case errors.Is(err, security.ErrUnavailable):
		status, kind = http.StatusServiceUnavailable, "ServiceUnavailableException"
		message = security.ErrUnavailable.Error()
	case errors.Is(err, errNoCertificate):
		message = "authentication failed: a client certificate is required"
	}
	if isForRegistry(r) || !isNavigation(r) {
		writeProblem(w, r, status, kind, message)
		return
	}
	advice := ". Reload the page to log in."
	if status == http.StatusServiceUnavailable {
		advice = ", usually because the broker cannot reach Redis: see /readyz. This page keeps trying."
		w.Header().Set("Refresh", "3")
	}
	setRetryHeaders(w.Header(), status)
	writeText(w, status, "korvet: "+message+advice)
}

// writeProblem responds in the error format of the schema registry, or in that of the Iceberg REST specification, which
// includes the console's.
func writeProblem(w http.ResponseWriter, r *http.Request, status int, kind, message string) {
	if isForRegistry(r) {
		writeJSON(w, status, map[string]any{"error_code": status*100 + 1, "message": message})
		return
	}
	writeJSON(w, status, map[string]any{"error": map[string]any{"message": message, "type": kind, "code": status}})
}

func setRetryHeaders(h http.Header, status int) {
	switch status {
	case http.StatusUnauthorized:
		h.Add("WWW-Authenticate", `Bearer realm="korvet"`)
		h.Add("WWW-Authenticate", `Basic realm="korvet", charset="UTF-8"`)
	case http.StatusServiceUnavailable:
		h.Set("Retry-After", "1")
	}
}

func writeJSON(w http.ResponseWriter, status int, body map[string]any) {
	h := w.Header()
	h.Set("Content-Type", "application/json")
	h.Set("Cache-Control", "no-store")
	setRetryHeaders(h, status)
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // the client may be gone
}
