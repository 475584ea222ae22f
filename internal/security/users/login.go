package users

import (
	"bytes"
	"context"
	"crypto/hmac"
	"fmt"
	"strings"

	"github.com/korvet-io/korvet/internal/security"
)

// current returns the users unless the copy is out of date.
func (s *Store) current() (*snapshot, error) {
	snap, err := s.hash.Get()
	if err != nil {
		return nil, fmt.Errorf("%w: load users: %w", security.ErrUnavailable, err)
	}
	return snap, nil
}

// Credential returns what a login is checked against, which is a decoy for an unknown user. Finish ends the login.
func (s *Store) Credential(name string, m Mechanism) (Credential, error) {
	snap, err := s.current()
	if err != nil {
		return Credential{}, err
	}
	_, c := snap.lookup(name, m)
	return c, nil
}

// Lacks reports whether a user exists, but has no credential for a mechanism.
func (s *Store) Lacks(name string, m Mechanism) bool {
	snap, err := s.current()
	if err != nil {
		return false
	}
	u, _ := snap.lookup(name, m)
	return u == nil && snap.users[name] != nil
}

// Finish returns the user's identity if the client has proven that it knows the password of c, and c is still in force.
func (s *Store) Finish(name string, c Credential, proven bool) (*security.Identity, error) {
	snap, err := s.current()
	if err != nil {
		return nil, err
	}
	switch u, current := snap.lookup(name, c.Mechanism); {
	case snap.users[name] == nil:
		return nil, &security.LoginError{User: name, Reason: "unknown user", MayBeSecret: true}
	case u == nil:
		return nil, &security.LoginError{User: name, Reason: "the user has no credential for this mechanism"}
	case !proven || !bytes.Equal(c.StoredKey, current.StoredKey):
		return nil, &security.LoginError{User: name, Reason: "wrong password"}
	default:
		id := s.identity(name, u.ID)
		id.PasswordChanged = func() bool { return s.isReplaced(name, current) }
		return id, nil
	}
}

// isReplaced reports whether a user no longer has a credential.
func (s *Store) isReplaced(name string, c Credential) bool {
	snap, _ := s.hash.Get() // a Redis outage does not end sessions
	if snap == nil {
		return true
	}
	_, current := snap.lookup(name, c.Mechanism)
	return !bytes.Equal(c.StoredKey, current.StoredKey)
}

func (s *Store) identity(name, id string) *security.Identity {
	return &security.Identity{Principal: security.User(name), Revoked: func() bool {
		snap, _ := s.hash.Get() // a Redis outage does not end sessions
		if snap == nil {
			return true
		}
		u := snap.users[name]
		return u == nil || u.ID != id
	}}
}

// CheckPassword compares a password with the user's most recently set credential. A correct one is cached, because HTTP
// clients send it with every request. The errors are *security.LoginError and security.ErrUnavailable.
func (s *Store) CheckPassword(ctx context.Context, name, password string) (*security.Identity, error) {
	snap, err := s.current()
	if err != nil {
		return nil, err
	}
	u, c := snap.lookup(name, anyMechanism)
	clientKey, err := s.clientKey(ctx, u, c, password)
	if err != nil {
		return nil, fmt.Errorf("%w: hash password: %w", security.ErrUnavailable, err)
	}
	proven := c.Accepts(clientKey) && !strings.Contains(password, "\x00") // HMAC ignores a key's trailing zeros
	id, err := s.Finish(name, c, proven)
	if err == nil {
		id.IssueToken, id.StartSession = s.tokenIssuer(name, clientKey, s.now()), s.sessionStarter(name, clientKey)
	}
	return id, err
}

// clientKey derives a password's key with the salt of c. u is nil for a decoy.
func (s *Store) clientKey(ctx context.Context, u *user, c Credential, password string) ([]byte, error) {
	digest := SHA256.HMAC(c.ServerKey, password)
	if u != nil {
		if cached := u.verified.Load(); cached != nil && hmac.Equal(cached.digest, digest) {
			return cached.clientKey, nil
		}
	}
	select {
	case s.hashing <- struct{}{}:
		defer func() { <-s.hashing }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	attempt := Change{Parameters: c.Parameters, Salt: c.Salt}
	if err := attempt.derive(password); err != nil {
		return nil, err
	}
	key := attempt.clientKey()
	if c.Accepts(key) && u != nil {
		u.verified.Store(&verifiedPassword{digest, key})
	}
	return key, nil
}
