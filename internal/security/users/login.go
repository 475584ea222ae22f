package users

import (
	"bytes"
	"context"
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
// c comes from Credential or from PersonalCredentials.
func (s *Store) Finish(name string, c Credential, proven bool) (*security.Identity, error) {
	snap, err := s.current()
	if err != nil {
		return nil, err
	}

	u, own := snap.lookup(name, c.Mechanism)
	switch {
	case snap.users[name] == nil:
		return nil, &security.LoginError{User: name, Reason: "unknown user", MayBeSecret: true}
	case u == nil:
		return nil, &security.LoginError{User: name, Reason: "the user has no credential for this mechanism"}
	}
	found := u.findPassword(own, func(other Credential) bool { return bytes.Equal(c.StoredKey, other.StoredKey) })
	if !proven || found == nil {
		return nil, &security.LoginError{User: name, Reason: "wrong password"}
	}

	id, err := s.identity(u, found.passwordID)
	if err == nil {
		id.PasswordChanged = func() bool { return s.isReplaced(name, own) }
	}
	return id, err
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

// identity completes a login with correct credentials.
func (s *Store) identity(u *user, passwordID string) (*security.Identity, error) {
	principal, id := u.principal, u.ID // An open connection must not keep the user's record in memory.
	if reason := u.refusal(passwordID, s.now()); reason != "" {
		return nil, &security.LoginError{User: principal.Name(), Reason: reason}
	}

	isRevoked := func() bool {
		current := s.lastKnown(principal.Name(), passwordID)
		return current == nil || current.ID != id || current.principal != principal
	}
	return &security.Identity{Principal: principal, PasswordID: passwordID, Revoked: isRevoked}, nil
}

// lastKnown returns a user unless its access has ended, or that of the personal password. The copy may be out of date,
// because a Redis outage does not end sessions.
func (s *Store) lastKnown(name, passwordID string) *user {
	snap := s.hash.Last()
	if snap == nil {
		return nil
	}

	u := snap.users[name]
	if u == nil || u.refusal(passwordID, s.now()) != "" {
		return nil
	}
	return u
}

// CheckPassword compares a password with the user's most recently set credential, and with its personal passwords. A
// correct one is cached, because HTTP clients send it with every request. The errors are *security.LoginError and security.ErrUnavailable.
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

	found := u.findKey(clientKey)
	proven := found != nil && !strings.Contains(password, "\x00") // HMAC ignores a key's trailing zeros
	if proven {
		c = found.Credential
	}
	id, err := s.Finish(name, c, proven)
	if err != nil {
		return nil, err
	}

	id.IssueToken = s.tokenIssuer(name, clientKey, s.now())
	if id.PasswordID == "" { // A session can create passwords, so one that expires could renew itself.
		id.StartSession = s.sessionStarter(name, clientKey)
	}
	return id, nil
}

// clientKey derives a password's key with the salt of c. u is nil for a decoy.
func (s *Store) clientKey(ctx context.Context, u *user, c Credential, password string) ([]byte, error) {
	digest := string(SHA256.HMAC(c.ServerKey, password))
	if u != nil {
		if cached, found := u.verified.Load(digest); found {
			return cached.([]byte), nil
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
	if u.findKey(key) != nil && !strings.HasSuffix(password, "\x00") { // so only one entry for each password
		u.verified.Store(digest, key)
	}
	return key, nil
}
