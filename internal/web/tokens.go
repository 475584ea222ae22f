package web

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"time"

	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/users"
)

const (
	grantClientCredentials = "client_credentials"
	grantTokenExchange     = "urn:ietf:params:oauth:grant-type:token-exchange"
	maxTokenRequestBytes   = 32 << 10
)

// serveToken is the OAuth2 endpoint of the Iceberg REST specification. The client id and secret are a user's name and
// password. Iceberg's Java client renews a token by exchanging it.
func (a *Auth) serveToken(w http.ResponseWriter, r *http.Request) {
	fail := func(status int, code, description string) {
		writeJSON(w, status, map[string]any{"error": code, "error_description": description})
	}
	r.Body = http.MaxBytesReader(w, r.Body, maxTokenRequestBytes)
	if r.ParseForm() != nil {
		fail(http.StatusBadRequest, "invalid_request", "the body must be a URL-encoded form of at most 32 KiB")
		return
	}
	if grant := r.PostForm.Get("grant_type"); grant != grantClientCredentials && grant != grantTokenExchange {
		fail(http.StatusBadRequest, "unsupported_grant_type",
			"grant_type must be "+grantClientCredentials+" or "+grantTokenExchange)
		return
	}
	if a.impersonates(r) {
		fail(http.StatusBadRequest, "invalid_request", noImpersonation)
		return
	}
	var token string
	_, id, err := a.login(r, a.checkGrant)
	if err == nil {
		token, err = id.IssueToken(a.TokenLifetime)
	}
	switch {
	case errors.Is(err, security.ErrUnavailable):
		fail(http.StatusServiceUnavailable, "temporarily_unavailable", security.ErrUnavailable.Error())
	case err != nil:
		fail(http.StatusUnauthorized, "invalid_client", "invalid credentials")
	default:
		writeJSON(w, http.StatusOK, map[string]any{
			"access_token": token, "token_type": "bearer", "expires_in": int64(a.TokenLifetime / time.Second),
			"issued_token_type": "urn:ietf:params:oauth:token-type:access_token",
		})
	}
}

const noImpersonation = "a client cannot act for another user: with Trino, set iceberg.rest-catalog.session=NONE, " +
	"or give each session the extra credential credential=USER:PASSWORD"

// impersonates reports whether a client asks for a token of a user that it only names, as Trino does with an unsigned
// JWT. A token with the client's own rights would hide that the user's ACLs do not apply.
func (a *Auth) impersonates(r *http.Request) bool {
	form := r.PostForm
	if _, _, basic := r.BasicAuth(); basic || form.Get("grant_type") != grantTokenExchange || !form.Has("actor_token") {
		return false
	}
	_, err := a.checkOwnToken(form.Get("subject_token"))
	return errors.Is(err, users.ErrForeignToken)
}

func (a *Auth) checkGrant(ctx context.Context, r *http.Request) (mechanism string, id *security.Identity, err error) {
	switch name, password, basic := r.BasicAuth(); {
	case basic:
		id, err = a.checkClientSecret(ctx, name, password)
	case r.PostForm.Get("grant_type") == grantTokenExchange:
		id, err = a.checkOwnToken(r.PostForm.Get("subject_token"))
	default:
		id, err = a.checkPassword(ctx, r.PostForm.Get("client_id"), r.PostForm.Get("client_secret"))
	}
	return "OAuth2", id, err
}

// checkClientSecret accepts Basic credentials with and without the URL encoding of RFC 6749, section 2.3.1: clients
// differ.
func (a *Auth) checkClientSecret(ctx context.Context, name, password string) (*security.Identity, error) {
	id, err := a.checkPassword(ctx, name, password)
	decodedName, nameErr := url.QueryUnescape(name)
	decodedPassword, passwordErr := url.QueryUnescape(password)
	decodable := nameErr == nil && passwordErr == nil
	unchanged := decodedName == name && decodedPassword == password
	if err == nil || !decodable || unchanged {
		return id, err
	}
	return a.checkPassword(ctx, decodedName, decodedPassword)
}
