package securitytest

import (
	"crypto/rand"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
)

// Audience is the audience of an Issuer's tokens, and ClientSecret the secret of all its clients.
const (
	Audience     = "korvet"
	ClientSecret = "client-secret"
)

// Issuer is an OAuth provider on loopback. It serves /jwks, and /token for the client-credentials flow.
type Issuer struct {
	*httptest.Server
	KeyRequests atomic.Int64

	t   testing.TB
	key atomic.Pointer[jose.JSONWebKey]
}

// NewIssuer starts an issuer that ends with the test.
func NewIssuer(t testing.TB) *Issuer {
	i := &Issuer{t: t}
	i.Rotate()
	mux := http.NewServeMux()
	mux.HandleFunc("/jwks", func(w http.ResponseWriter, _ *http.Request) {
		i.KeyRequests.Add(1)
		_ = json.NewEncoder(w).Encode(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{i.key.Load().Public()}})
	})
	mux.HandleFunc("/token", func(w http.ResponseWriter, r *http.Request) {
		client, secret, _ := r.BasicAuth()
		if secret != ClientSecret {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(map[string]any{"access_token": i.Token(client, nil), "token_type": "bearer", "expires_in": 3600})
	})
	i.Server = httptest.NewServer(mux)
	t.Cleanup(i.Close)
	return i
}

// Rotate replaces the signing key.
func (i *Issuer) Rotate() { i.key.Store(&jose.JSONWebKey{Key: newKey(i.t), KeyID: rand.Text()}) }

// Token returns a token that is valid for an hour, unless overrides replace its claims.
func (i *Issuer) Token(subject string, overrides map[string]any) string {
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: i.key.Load()}, nil)
	check(i.t, err)
	now := time.Now().Unix()
	claims := map[string]any{"sub": subject, "iss": i.URL, "aud": Audience, "iat": now, "exp": now + 3600}
	token, err := jwt.Signed(signer).Claims(claims).Claims(overrides).Serialize()
	check(i.t, err)
	return token
}

// Settings returns the flags that make a broker trust the issuer.
func (i *Issuer) Settings() []string {
	const prefix = "--korvet.broker.sasl.oauthbearer."
	return []string{prefix + "jwks-endpoint-url=" + i.URL + "/jwks", prefix + "expected-issuer=" + i.URL, prefix + "expected-audience=" + Audience}
}
