// Package oauth verifies the JWTs of an OAuth provider against its published keys (JWKS).
package oauth

import (
	"context"
	"crypto/tls"
	"log/slog"
	"slices"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"github.com/korvet-io/korvet/internal/security"
)

// clockSkew is how far a token's "not before" time may lie in the future. Expiry has no allowance: it ends the session.
const clockSkew = 30 * time.Second

// algorithms are asymmetric, so that a public key cannot be used to sign.
var algorithms = []jose.SignatureAlgorithm{
	jose.RS256, jose.RS384, jose.RS512, jose.PS256, jose.PS384, jose.PS512, jose.ES256, jose.ES384, jose.ES512, jose.EdDSA,
}

// Options describe the provider.
type Options struct {
	KeysURL      string // https, http or file
	TLS          *tls.Config
	Refresh      time.Duration // between downloads of the keys
	Issuer       string
	Audiences    []string // a token must name one
	SubjectClaim string
	Now          func() time.Time
	Log          *slog.Logger
}

// Verifier checks tokens while Run is running. It is safe for concurrent use.
type Verifier struct {
	opt  Options
	keys *keyCache
}

// NewVerifier does not contact the provider, so a broker starts while that is down.
func NewVerifier(o Options) *Verifier { return &Verifier{opt: o, keys: newKeyCache(o)} }

// Run keeps the keys current until ctx ends.
func (v *Verifier) Run(ctx context.Context) { v.keys.run(ctx, v.opt.Refresh, v.opt.Log) }

// Verify checks a token's signature, issuer, audience and lifetime. The errors are *security.LoginError and
// security.ErrUnavailable.
func (v *Verifier) Verify(ctx context.Context, token string) (*security.Identity, error) {
	parsed, err := jwt.ParseSigned(token, algorithms)
	if err != nil {
		return nil, &security.LoginError{Reason: "the token is not a JWT with an asymmetric signature"}
	}
	header := parsed.Headers[0]
	keys, err := v.keys.find(ctx, header.KeyID)
	if err != nil {
		return nil, err
	}
	for _, key := range keys {
		var claims jwt.Claims
		var all map[string]any
		if (key.Algorithm == "" || key.Algorithm == header.Algorithm) && parsed.Claims(key.Key, &claims, &all) == nil {
			name, _ := all[v.opt.SubjectClaim].(string)
			if reason := v.checkClaims(name, &claims); reason != "" {
				return nil, &security.LoginError{User: name, Reason: reason}
			}
			return &security.Identity{Principal: security.User(name), Expires: claims.Expiry.Time()}, nil
		}
	}
	return nil, &security.LoginError{Reason: "no key of the provider verifies the token"}
}

// checkClaims returns why a correctly signed token is rejected, or "".
func (v *Verifier) checkClaims(name string, claims *jwt.Claims) string {
	switch now := v.opt.Now(); {
	case claims.Issuer != v.opt.Issuer:
		return "the token has another issuer"
	case !slices.ContainsFunc(v.opt.Audiences, claims.Audience.Contains):
		return "the token has another audience"
	case !now.Before(claims.Expiry.Time()):
		return "the token has expired or has no expiry"
	case claims.NotBefore.Time().After(now.Add(clockSkew)):
		return "the token is not valid yet"
	case security.User(name).IsAnonymous():
		return "the token names no user in the claim " + v.opt.SubjectClaim
	}
	return ""
}
