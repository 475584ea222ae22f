package users

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"
)

const (
	// MaxUnconfirmed is how long a user of the provider keeps access while the provider cannot be asked about it.
	MaxUnconfirmed = 12 * time.Hour
	// maxSessions bounds the sessions in an account. A further one ends the oldest.
	maxSessions = 16
)

// ErrNoRefreshToken refuses a sign-in after which the provider could not be asked about the user again.
var ErrNoRefreshToken = errors.New("the provider has issued no refresh token")

// Account is a user as the OpenID Connect provider knows it.
type Account struct {
	Issuer  string   `json:"issuer"`
	Subject string   `json:"subject"`
	Groups  []string `json:"groups,omitempty"`
	// RefreshToken is of no use without the client's secret, which is not in Redis.
	RefreshToken string `json:"refresh_token,omitempty"`
}

// account is an Account as it is stored. Times are in Unix milliseconds.
type account struct {
	Account
	// ValidUntil is MaxUnconfirmed after the provider last confirmed the user. It bounds the access that an outage of
	// the provider, or a Redis that went back in time, leaves to a removed user.
	ValidUntil int64 `json:"valid_until"`
	// CheckedAt is when the provider was last asked. ClaimedUntil keeps other brokers from asking at the same time.
	CheckedAt    int64 `json:"checked_at"`
	ClaimedUntil int64 `json:"claimed_until,omitempty"`
	// Sessions has the expiry of each console session, by the hash of a random key that only its cookie holds. So a
	// copy of Redis is not enough to forge one.
	Sessions map[string]int64 `json:"sessions,omitempty"`
}

func (a *account) isActive(now time.Time) bool { return now.UnixMilli() < a.ValidUntil }

func (a *account) confirm(current Account, now time.Time) {
	a.Account = current
	a.ValidUntil = now.Add(MaxUnconfirmed).UnixMilli()
}

// suspend ends all access until the next sign-in. Personal passwords work again after that, because a provider gives the
// same answer for a removed user and for a refresh token that is merely old.
func (a *account) suspend() {
	a.RefreshToken = ""
	a.ValidUntil = 0
	a.Sessions = nil
}

func (a *account) addSession(key []byte, expires, now time.Time) {
	maps.DeleteFunc(a.Sessions, func(_ string, expiry int64) bool { return expiry <= now.UnixMilli() })
	if len(a.Sessions) >= maxSessions {
		byExpiry := func(x, y string) int { return cmp.Compare(a.Sessions[x], a.Sessions[y]) }
		delete(a.Sessions, slices.MinFunc(slices.Collect(maps.Keys(a.Sessions)), byExpiry))
	}

	if a.Sessions == nil {
		a.Sessions = map[string]int64{}
	}
	a.Sessions[sessionHash(key)] = expires.UnixMilli()
}

func sessionHash(key []byte) string { return hex.EncodeToString(SHA256.sum(key)) }

// SignIn stores what the provider has just confirmed about a user, and returns the token of a new console session. The
// first sign-in creates the user. It fails with a Refusal, ErrNoRefreshToken or an error of Redis.
func (s *Store) SignIn(ctx context.Context, name string, a Account, lifetime time.Duration) (token string, isNew bool, err error) {
	if err := CheckName(name); err != nil {
		return "", false, Refusal(err.Error())
	}

	key := []byte(rand.Text())
	err = s.updateRoutinely(ctx, func(fields map[string]string) (map[string]string, error) {
		u, err := userFor(fields, name, a)
		if err != nil {
			return nil, err
		}
		isNew = u.Account.Subject == ""

		now := s.now()
		if err := u.Account.signIn(a, now); err != nil {
			return nil, err
		}
		u.Account.addSession(key, now.Add(lifetime), now)

		record, err := u.encode()
		writes := map[string]string{userPrefix + name: record}
		if fields[secretField] == "" {
			writes[secretField] = newSecret()
		}
		return writes, err
	})
	if err != nil {
		return "", false, err
	}

	token, err = s.sessionStarter(name, key)(lifetime)
	return token, isNew, err
}

func (a *account) signIn(current Account, now time.Time) error {
	// Some providers issue a refresh token only when the user consents. One that has not worked lately may have expired.
	if current.RefreshToken == "" && a.isActive(now) {
		current.RefreshToken = a.RefreshToken
	}
	if current.RefreshToken == "" {
		return ErrNoRefreshToken
	}

	a.confirm(current, now)
	a.CheckedAt = now.UnixMilli()
	return nil
}

// userFor returns the user of an account, or a new one. A name belongs to its first subject, since an address may pass
// to another person, who must not get the ACLs that name it.
func userFor(fields map[string]string, name string, a Account) (*user, error) {
	u := decodeUser(fields[userPrefix+name])
	switch {
	case u == nil && countUsers(fields) >= maxUsers:
		return nil, Refusal(ErrTooMany.Error() + ": an administrator must delete some")
	case u == nil:
		if err := checkRoom(fields); err != nil {
			return nil, err
		}
		return newAccountUser(name)
	case u.Account == nil:
		return nil, Refusal(fmt.Sprintf("the user %s has a password: log in with it, or let an administrator delete that user", name))
	case u.Account.Issuer != a.Issuer: // The administrator has changed the provider, whose subjects are new to korvet.
		return newAccountUser(name)
	case u.Account.Subject != a.Subject:
		return nil, Refusal(fmt.Sprintf("the name %s belongs to another account at the provider: an administrator must delete that user", name))
	}
	return u, nil
}

func newAccountUser(name string) (*user, error) {
	initial, err := NewInitial(name, rand.Text())
	return &user{ID: rand.Text(), Credentials: initial[name], Account: &account{}}, err
}
