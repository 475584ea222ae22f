package users

import (
	"fmt"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"github.com/korvet-io/korvet/internal/security"
)

// ErrForeignToken rejects a token that does not have the form of IssueToken's.
var ErrForeignToken error = &security.LoginError{Reason: "the token was not issued by korvet"}

// tokenKey depends on the user's credentials, so that any change to them revokes the user's tokens.
func (s *snapshot) tokenKey(name string) []byte {
	material := "token\x00" + name + "\x00"
	if u := s.users[name]; u != nil {
		material += u.ID
		for _, c := range u.Credentials {
			material += string(c.StoredKey)
		}
	}
	return SHA256.HMAC(s.secret, material)
}

// IssueToken returns a JWT for a user who has logged in. Every process of the cluster accepts it.
func (s *Store) IssueToken(name string, lifetime time.Duration) (string, error) {
	snap, err := s.current()
	if err != nil {
		return "", err
	}
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.HS256, Key: snap.tokenKey(name)}, nil)
	if err != nil {
		return "", fmt.Errorf("sign token: %w", err)
	}
	now := s.now()
	return jwt.Signed(signer).Claims(jwt.Claims{Subject: name, IssuedAt: jwt.NewNumericDate(now), Expiry: jwt.NewNumericDate(now.Add(lifetime))}).Serialize()
}

// CheckToken verifies a token of IssueToken. The errors are *security.LoginError and security.ErrUnavailable.
func (s *Store) CheckToken(token string) (*security.Identity, error) {
	var claims jwt.Claims
	parsed, err := jwt.ParseSigned(token, []jose.SignatureAlgorithm{jose.HS256})
	if err != nil || parsed.UnsafeClaimsWithoutVerification(&claims) != nil { // the subject selects the key
		return nil, ErrForeignToken
	}
	snap, err := s.current()
	if err != nil {
		return nil, err
	}
	u := snap.users[claims.Subject]
	switch {
	case parsed.Claims(snap.tokenKey(claims.Subject)) != nil || u == nil:
		return nil, &security.LoginError{User: claims.Subject, Reason: "the token is invalid or revoked"}
	case !s.now().Before(claims.Expiry.Time()):
		return nil, &security.LoginError{User: claims.Subject, Reason: "the token has expired"}
	}
	id := s.identity(claims.Subject, u.ID)
	id.Expires = claims.Expiry.Time()
	return id, nil
}
