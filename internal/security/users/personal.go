package users

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

const (
	maxPersonalPasswords = 20
	maxLabelLength       = 100
	// personalPrefix lets people and secret scanners recognize a personal password.
	personalPrefix = "korvet_"
)

// ErrNoPassword means that a user has no personal password with an id.
var ErrNoPassword = errors.New("there is no such password")

var errNotStored = Refusal("only users who log in with a password or by single sign-on have personal passwords")

// Password describes a personal password: a further one that a user has created for a program. Times are in Unix
// milliseconds.
type Password struct {
	ID      string `json:"id"`
	Label   string `json:"label"`
	Created int64  `json:"created"`
	Expires int64  `json:"expires"`
}

func (p Password) hasExpired(now time.Time) bool { return now.UnixMilli() >= p.Expires }

// personalPassword has a verifier for each of its user's credentials, with the same salt: SCRAM sends the salt before it
// can know which password the client has. That is safe because personal passwords are random.
type personalPassword struct {
	Password
	Credentials []Credential `json:"credentials"`
}

// match is the verifier that a client has satisfied.
type match struct {
	Credential
	passwordID string // empty for the user's own password
}

// findPassword searches one of the user's own credentials, and then its personal passwords. It returns nil if none matches.
func (u *user) findPassword(own Credential, matches func(Credential) bool) *match {
	if matches(own) {
		return &match{Credential: own}
	}
	for _, p := range u.Passwords {
		if i := slices.IndexFunc(p.Credentials, matches); i >= 0 {
			return &match{p.Credentials[i], p.ID}
		}
	}
	return nil
}

// findKey returns the password whose client key has been derived with the salt of the newest credential. u may be nil.
func (u *user) findKey(clientKey []byte) *match {
	if u == nil {
		return nil
	}
	return u.findPassword(u.Credentials[0], func(c Credential) bool { return c.Accepts(clientKey) })
}

// PersonalCredentials returns the verifiers of a user's personal passwords for a mechanism. Finish checks their expiry.
func (s *Store) PersonalCredentials(name string, m Mechanism) (credentials []Credential) {
	snap, err := s.current()
	if err != nil || snap.users[name] == nil {
		return nil
	}

	for _, p := range snap.users[name].Passwords {
		for _, c := range p.Credentials {
			if c.Mechanism == m {
				credentials = append(credentials, c)
			}
		}
	}
	return credentials
}

// Passwords reads from Redis a user's personal passwords that have not expired, oldest first.
func (s *Store) Passwords(ctx context.Context, name string) ([]Password, error) {
	snap, err := s.hash.Current(ctx)
	if err != nil {
		return nil, err
	}

	list := []Password{}
	if u := snap.users[name]; u != nil {
		for _, p := range u.Passwords {
			if !p.hasExpired(s.now()) {
				list = append(list, p.Password)
			}
		}
	}
	return list, nil
}

// CreatePassword gives a user a random personal password, of which only verifiers are stored. It fails with a Refusal,
// or with an error of Redis, after which the password may be listed.
func (s *Store) CreatePassword(ctx context.Context, name, label string, lifetime time.Duration) (_ Password, secret string, _ error) {
	length := utf8.RuneCountInString(label)
	if length == 0 || length > maxLabelLength || strings.ContainsFunc(label, unicode.IsControl) {
		return Password{}, "", Refusal(fmt.Sprintf("say what the password is for, in one line of at most %d characters", maxLabelLength))
	}

	now := s.now()
	created := Password{ID: strings.ToLower(rand.Text()), Label: label, Created: now.UnixMilli(), Expires: now.Add(lifetime).UnixMilli()}
	secret = personalPrefix + rand.Text()
	err := s.updateRoutinely(ctx, func(fields map[string]string) (map[string]string, error) {
		if decodeUser(fields[userPrefix+name]) == nil {
			return nil, errNotStored
		}
		if err := checkRoom(fields); err != nil {
			return nil, err
		}
		return editRecords(fields, []string{name}, func(_ string, u *user) error { return u.addPassword(created, secret, now) })
	})
	if err != nil {
		return Password{}, "", err
	}
	return created, secret, nil
}

func (u *user) addPassword(p Password, secret string, now time.Time) error {
	// The same password is there already if Redis has made the write without confirming it.
	u.Passwords = slices.DeleteFunc(u.Passwords, func(old personalPassword) bool { return old.hasExpired(now) || old.ID == p.ID })
	if len(u.Passwords) >= maxPersonalPasswords {
		return Refusal(fmt.Sprintf("a user may have at most %d personal passwords: revoke one", maxPersonalPasswords))
	}

	added := personalPassword{Password: p}
	for _, own := range u.Credentials {
		c := Change{Parameters: own.Parameters, Salt: own.Salt}
		if err := c.derive(secret); err != nil {
			return err
		}
		added.Credentials = append(added.Credentials, c.credential())
	}
	u.Passwords = append(u.Passwords, added)
	return nil
}

// RevokePassword deletes a personal password, which also ends its tokens and connections. It works with Redis full.
func (s *Store) RevokePassword(ctx context.Context, name, id string) (revoked Password, _ error) {
	err := s.changeUser(ctx, name, func(u *user) {
		if i := slices.IndexFunc(u.Passwords, func(p personalPassword) bool { return p.ID == id }); i >= 0 {
			revoked = u.Passwords[i].Password
			u.Passwords = slices.Delete(u.Passwords, i, i+1)
		}
	})
	if err == nil && revoked.ID == "" {
		return revoked, ErrNoPassword
	}
	return revoked, err
}
