package web

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/security"
)

// The paths that the console serves without a login.
const (
	LoginPath    = "/login"
	SignOnPath   = "/login/sso"
	CallbackPath = "/login/callback"
	SessionPath  = "/api/v1/session"
	StaticPath   = "/static/"
)

const (
	// cookiePrefix is followed by the cluster's label: browsers share cookies among the ports of a host, and several
	// clusters may be forwarded to localhost.
	cookiePrefix = "korvet_session_"
	// scriptHeader marks the requests of the console's scripts, which handle status 401 themselves.
	scriptHeader = "X-Korvet-Console"
)

// ErrLoginFailed does not say whether the user exists.
var ErrLoginFailed = errors.New("the user name or password is wrong")

var errPersonalPassword = &security.LoginError{Reason: "a personal password is for programs, and starts no session"}

type sessionKey struct{}

// HasSession reports whether a request's caller logged in on the login page, and can therefore log out.
func HasSession(ctx context.Context) bool { return ctx.Value(sessionKey{}) != nil }

// LogIn checks a password like any other login, and sets the cookie of a new session. It returns when that expires. The
// caller must have refused requests from other origins. The errors are security.ErrUnavailable, ErrLoginFailed, or a
// *security.LoginError for the user.
func (a *Auth) LogIn(w http.ResponseWriter, r *http.Request, name, password string) (expires time.Time, err error) {
	_, id, err := a.login(r, func(ctx context.Context, _ *http.Request) (string, *security.Identity, error) {
		id, err := a.checkPassword(ctx, name, password)
		if err == nil && id.StartSession == nil {
			err = errPersonalPassword
		}
		return "Password", id, err
	})
	var token string
	if err == nil {
		token, err = id.StartSession(a.SessionLifetime)
	}
	if err == nil {
		err = a.setSession(w, r, token)
	}
	switch {
	case errors.Is(err, security.ErrUnavailable):
		return expires, errNoRedis
	case errors.Is(err, errNoCertificate), errors.Is(err, errPersonalPassword):
		return expires, err
	case err != nil:
		return expires, ErrLoginFailed
	}
	return time.Now().Add(a.SessionLifetime), nil
}

// setSession gives the browser a session's cookie. Its error is security.ErrUnavailable.
func (a *Auth) setSession(w http.ResponseWriter, r *http.Request, token string) error {
	label, err := a.Users().SessionLabel()
	if err == nil {
		setCookie(w, r, cookiePrefix+label, token, int(a.SessionLifetime/time.Second))
	}
	return err
}

// LogOut ends the request's session, if it has one, and removes its cookie. After an error the browser has no session,
// but a copy of the cookie may still be valid.
func (a *Auth) LogOut(w http.ResponseWriter, r *http.Request) error {
	cookie, err := a.sessionCookie(r)
	if err != nil { // this cluster's label is unknown
		for _, c := range cookiesWithPrefix(r, cookiePrefix) {
			setCookie(w, r, c.Name, "", -1)
		}
	}
	if cookie == nil {
		return err
	}
	setCookie(w, r, cookie.Name, "", -1)
	return a.Users().EndSession(r.Context(), cookie.Value)
}

// setCookie takes the scheme from Origin too, since a proxy may terminate TLS. SameSite=Lax lets links from other sites
// open pages; the console refuses their other requests.
func setCookie(w http.ResponseWriter, r *http.Request, name, value string, maxAge int) {
	path := cmp.Or(endpoint.PublicPath(r, ""), "/")
	http.SetCookie(w, &http.Cookie{
		Name: name, Value: value, Path: path, MaxAge: maxAge, HttpOnly: true, SameSite: http.SameSiteLaxMode,
		Secure: r.TLS != nil || endpoint.Origin(r).Scheme == "https" || strings.HasPrefix(r.Header.Get("Origin"), "https://"),
	})
}

func cookiesWithPrefix(r *http.Request, prefix string) []*http.Cookie {
	return slices.DeleteFunc(r.Cookies(), func(c *http.Cookie) bool { return !strings.HasPrefix(c.Name, prefix) })
}

// sessionCookie returns this cluster's cookie, or nil. Its error is security.ErrUnavailable.
func (a *Auth) sessionCookie(r *http.Request) (*http.Cookie, error) {
	if len(cookiesWithPrefix(r, cookiePrefix)) == 0 {
		return nil, nil
	}
	store := a.Users()
	if store == nil {
		return nil, errStarting
	}
	label, err := store.SessionLabel()
	if err != nil {
		return nil, err
	}
	cookie, _ := r.Cookie(cookiePrefix + label) // nil if there is none
	return cookie, nil
}

// sessionMechanism names a session's requests in logs and metrics.
const sessionMechanism = "Session"

// checkConsoleRequest prefers a valid session, so that a login replaces credentials that the browser keeps sending.
func (a *Auth) checkConsoleRequest(ctx context.Context, r *http.Request) (string, *security.Identity, error) {
	var id *security.Identity
	cookie, err := a.sessionCookie(r)
	if cookie != nil {
		id, err = a.Users().CheckSession(cookie.Value)
		if err == nil {
			return sessionMechanism, id, nil
		}
	}
	mechanism, id, otherErr := a.checkRequest(ctx, r)
	if err != nil && errors.Is(otherErr, errNoCredentials) {
		return sessionMechanism, nil, err
	}
	return mechanism, id, otherErr
}
