package users

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/go-jose/go-jose/v4/jwt"

	"github.com/korvet-io/korvet/internal/security"
)

// A console session is a token under its own key, so that it cannot be used or renewed as an access token. After a login
// by password, only its end is stored. See account.Sessions for a sign-in through the provider.

// maxLoggedOut bounds the ended sessions in a user's record.
const maxLoggedOut = 16

// loggedOut lists a user's sessions that were ended before they expire. Times are in Unix seconds.
type loggedOut struct {
	Sessions map[string]int64 `json:"sessions,omitempty"` // id → expiry
	// Until ends every session that expires by then. It stands for those that no longer fit into Sessions.
	Until int64 `json:"until,omitempty"`
}

func (l *loggedOut) includes(id string, expiry int64) bool {
	return l.Sessions[id] != 0 || expiry <= l.Until
}

func (l *loggedOut) add(id string, expiry, now int64) {
	if l.Sessions == nil {
		l.Sessions = map[string]int64{}
	}
	l.Sessions[id] = expiry
	// A process whose clock is behind still accepts a session that has expired here.
	const clockSkew = int64(time.Hour / time.Second)
	maps.DeleteFunc(l.Sessions, func(_ string, expiry int64) bool { return expiry < now-clockSkew })
	if len(l.Sessions) > maxLoggedOut {
		l.Until = max(l.Until, slices.Min(slices.Collect(maps.Values(l.Sessions))))
		maps.DeleteFunc(l.Sessions, func(_ string, expiry int64) bool { return expiry <= l.Until })
	}
}

// SessionLabel returns a short text that is the same on all processes of a cluster, and differs between clusters.
func (s *Store) SessionLabel() (string, error) {
	snap, err := s.current()
	if err != nil {
		return "", err
	}
	return hex.EncodeToString(snap.key("session label")[:4]), nil
}

// sessionStarter implements security.Identity.StartSession.
func (s *Store) sessionStarter(name string, clientKey []byte) func(time.Duration) (string, error) {
	return func(lifetime time.Duration) (string, error) {
		claims := tokenClaims{Claims: jwt.Claims{Subject: name, ID: rand.Text()}, ClientKey: clientKey}
		return s.seal(sessionKey, claims, lifetime)
	}
}

// CheckSession verifies a session that any process of the cluster started. Its errors are those of CheckToken.
func (s *Store) CheckSession(token string) (*security.Identity, error) {
	u, claims, err := s.openSession(token)
	if err != nil {
		return nil, err
	}

	id, err := s.identity(u, "")
	if err != nil {
		return nil, err
	}
	id.Expires = claims.Expiry.Time()
	return id, nil
}

// openSession returns the user and the claims of a session that has not ended.
func (s *Store) openSession(token string) (*user, *tokenClaims, error) {
	u, claims, err := s.open(sessionKey, token)
	if err != nil {
		return nil, nil, err
	}

	isProven := u.Credentials[0].Accepts(claims.ClientKey)
	if u.Account != nil {
		_, isProven = u.Account.Sessions[sessionHash(claims.ClientKey)]
	}
	switch {
	case !isProven:
		return nil, nil, revoked(sessionKey, claims)
	case u.LoggedOut.includes(claims.ID, int64(*claims.Expiry)):
		return nil, nil, &security.LoginError{User: claims.Subject, Reason: "the session was logged out"}
	}
	return u, claims, nil
}

// EndSession makes all processes refuse a session. It works with Redis full, and does nothing for an invalid session.
func (s *Store) EndSession(ctx context.Context, token string) error {
	known, claims, err := s.openSession(token)
	if errors.Is(err, security.ErrUnavailable) {
		return err
	} else if err != nil {
		return nil
	}

	return s.changeUser(ctx, claims.Subject, func(u *user) {
		switch {
		case u.ID != known.ID: // deleted and created again meanwhile
		case u.Account != nil:
			delete(u.Account.Sessions, sessionHash(claims.ClientKey))
		default:
			u.LoggedOut.add(claims.ID, int64(*claims.Expiry), s.now().Unix())
		}
	})
}
