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
	KeysURL       string // https, http or file
	KeysTokenFile string // holds a bearer token for that URL; optional
	TLS           *tls.Config
	Refresh       time.Duration // between downloads of the keys
	Issuer        string
	Audiences     []string // a token must name one in aud or, if it has none, in client_id
	SubjectClaim  string
	GroupsClaim   string // see Claims.Groups
	Now           func() time.Time
	Log           *slog.Logger

	AllowMissingAudience bool // accept every token without aud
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
	state := v.keys.state.Load()
	c := verifiedClaims(parsed, state)
	if c == nil { // the provider may have rotated its keys, with or without a new key id
		state, err = v.keys.refresh(ctx, state)
		if err != nil {
			return nil, err
		}
		c = verifiedClaims(parsed, state)
		if c == nil {
			return nil, &security.LoginError{Reason: "no key of the provider verifies the token"}
		}
	}
	name, _ := c.all[v.opt.SubjectClaim].(string)
	if reason := v.checkClaims(name, c); reason != "" {
		return nil, &security.LoginError{User: name, Reason: reason}
	}
	groups, err := c.all.Groups(v.opt.GroupsClaim)
	if err != nil {
		return nil, &security.LoginError{User: name, Reason: err.Error()}
	}
	return &security.Identity{Principal: security.User(name).InGroups(groups), Expires: c.Expiry.Time()}, nil
}

// claims are the registered claims of a token, and all its claims by name.
type claims struct {
	jwt.Claims
	all Claims
}

// verifiedClaims returns nil unless one of the keys has signed the token.
func verifiedClaims(token *jwt.JSONWebToken, state *keyState) *claims {
	header := token.Headers[0]
	for _, key := range state.matching(header.KeyID) {
		if key.Algorithm != "" && key.Algorithm != header.Algorithm {
			continue
		}
		if c := new(claims); token.Claims(key.Key, &c.Claims, &c.all) == nil {
			return c
		}
	}
	return nil
}

// checkClaims returns why a correctly signed token is rejected, or "".
func (v *Verifier) checkClaims(name string, c *claims) string {
	client, _ := c.all["client_id"].(string) // Cognito's access tokens have it in place of an audience
	switch now := v.opt.Now(); {
	case c.Issuer != v.opt.Issuer:
		return "the token has another issuer"
	case len(c.Audience) > 0 && !slices.ContainsFunc(v.opt.Audiences, c.Audience.Contains):
		return "the token has another audience"
	case len(c.Audience) == 0 && !v.opt.AllowMissingAudience && !slices.Contains(v.opt.Audiences, client):
		return "the token has no audience: list its client_id in expected-audience, or set allow-missing-audience"
	case !now.Before(c.Expiry.Time()):
		return "the token has expired or has no expiry"
	case c.NotBefore.Time().After(now.Add(clockSkew)):
		return "the token is not valid yet"
	case security.User(name).IsAnonymous():
		return "the token names no user in the claim " + v.opt.SubjectClaim
	}
	return ""
}
