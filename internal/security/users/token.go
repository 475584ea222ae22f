package users

import (
	"fmt"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"github.com/korvet-io/korvet/internal/security"
)

// ErrForeignToken rejects a token that does not have the form of korvet's own.
var ErrForeignToken error = &security.LoginError{Reason: "the token was not issued by korvet"}

// maxRenewal is how long after a login by password its tokens can be exchanged for new ones. It bounds the use of a
// stolen token. Iceberg's Java client sends its password again when an exchange fails.
const maxRenewal = 12 * time.Hour

var errNotRenewable = &security.LoginError{Reason: "the token's login is too old to be renewed"}

// tokenClaims are the content of an access token, which is an encrypted JWT. The SCRAM client key follows only from the
// password. So a copy of Redis is not enough to forge a token, and a new password revokes the old tokens.
type tokenClaims struct {
	jwt.Claims
	ClientKey []byte `json:"client_key"`
	// LoginTime is when the user gave the password. A renewal keeps it.
	LoginTime *jwt.NumericDate `json:"auth_time,omitempty"`
}

// The purposes of the keys that encrypt tokens.
const (
	tokenKey   = "token"
	sessionKey = "session"
)

func (s *snapshot) key(purpose string) []byte { return SHA256.HMAC(s.secret, purpose) }

// tokenIssuer implements security.Identity.IssueToken.
func (s *Store) tokenIssuer(name string, clientKey []byte, login time.Time) func(time.Duration) (string, error) {
	return func(lifetime time.Duration) (string, error) {
		if s.now().Sub(login) > max(maxRenewal, lifetime) {
			return "", errNotRenewable
		}
		claims := tokenClaims{Claims: jwt.Claims{Subject: name}, ClientKey: clientKey, LoginTime: jwt.NewNumericDate(login)}
		return s.seal(tokenKey, claims, lifetime)
	}
}

func (s *Store) seal(purpose string, claims tokenClaims, lifetime time.Duration) (string, error) {
	snap, err := s.current()
	if err != nil {
		return "", err
	}
	encrypter, err := jose.NewEncrypter(jose.A256GCM, jose.Recipient{Algorithm: jose.DIRECT, Key: snap.key(purpose)}, nil)
	if err != nil {
		return "", fmt.Errorf("encrypt token: %w", err)
	}
	claims.Expiry = jwt.NewNumericDate(s.now().Add(lifetime))
	return jwt.Encrypted(encrypter).Claims(claims).Serialize()
}

// CheckToken verifies a token that any process of the cluster issued. The errors are *security.LoginError and
// security.ErrUnavailable.
func (s *Store) CheckToken(token string) (*security.Identity, error) {
	u, claims, err := s.open(tokenKey, token)
	if err != nil {
		return nil, err
	}
	found := u.findKey(claims.ClientKey)
	if found == nil {
		return nil, revoked(tokenKey, claims)
	}

	id, err := s.identity(u, found.passwordID)
	if err != nil {
		return nil, err
	}
	id.Expires = claims.Expiry.Time()
	id.IssueToken = s.tokenIssuer(claims.Subject, claims.ClientKey, claims.LoginTime.Time())
	return id, nil
}

// open returns the user and the claims of a token that has not expired. The caller must check its client key.
func (s *Store) open(purpose, token string) (*user, *tokenClaims, error) {
	parsed, err := jwt.ParseEncrypted(token, []jose.KeyAlgorithm{jose.DIRECT}, []jose.ContentEncryption{jose.A256GCM})
	if err != nil {
		return nil, nil, ErrForeignToken
	}
	snap, err := s.current()
	if err != nil {
		return nil, nil, err
	}
	var claims tokenClaims
	if parsed.Claims(snap.key(purpose), &claims) != nil {
		return nil, nil, &security.LoginError{Reason: "the " + purpose + " is invalid"}
	}
	u := snap.users[claims.Subject]
	switch {
	case u == nil:
		return nil, nil, revoked(purpose, &claims)
	case !s.now().Before(claims.Expiry.Time()):
		return nil, nil, &security.LoginError{User: claims.Subject, Reason: "the " + purpose + " has expired"}
	}
	return u, &claims, nil
}

func revoked(purpose string, claims *tokenClaims) error {
	return &security.LoginError{User: claims.Subject, Reason: "the " + purpose + " is revoked"}
}

// Standing is what is known of a user, for things that outlast its login.
type Standing struct {
	// HasAccess is false for an unknown or suspended user, and if the personal password has ended.
	HasAccess bool
	// ID distinguishes the user from a deleted one of the same name.
	ID string
	// Principal has the user's present groups.
	Principal security.Principal
	// Stamp is a secret value that changes when the user loses access or gets a new password.
	Stamp string
}

// Standing describes a user who has logged in, perhaps with a personal password. During a Redis outage it uses the last
// known users, as open connections do. The error is security.ErrUnavailable.
func (s *Store) Standing(name, passwordID string) (Standing, error) {
	if s.hash.Last() == nil {
		return Standing{}, fmt.Errorf("%w: the users are not loaded yet", security.ErrUnavailable)
	}

	u := s.lastKnown(name, passwordID)
	if u == nil {
		return Standing{Principal: security.User(name)}, nil
	}
	stamp := SHA256.HMAC(u.Credentials[0].StoredKey, "stamp\x00"+u.ID)
	return Standing{HasAccess: true, ID: u.ID, Principal: u.principal, Stamp: string(stamp)}, nil
}
