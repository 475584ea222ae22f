package users

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/go-jose/go-jose/v4/jwt"

	"github.com/korvet-io/korvet/internal/security"
)

// A console session is a token under its own key, so that it cannot be used or renewed as an access token. Only its end
// is stored.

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
	u, claims, err := s.open(sessionKey, token)
	if err != nil {
		return nil, err
	}
	if u.LoggedOut.includes(claims.ID, int64(*claims.Expiry)) {
		return nil, &security.LoginError{User: claims.Subject, Reason: "the session was logged out"}
	}
	id := s.identity(claims.Subject, u.ID)
	id.Expires = claims.Expiry.Time()
	return id, nil
}

// EndSession makes all processes refuse a session. It works with Redis full, and does nothing for an invalid session.
func (s *Store) EndSession(ctx context.Context, token string) error {
	known, claims, err := s.open(sessionKey, token)
	if errors.Is(err, security.ErrUnavailable) {
		return err
	} else if err != nil || known.LoggedOut.includes(claims.ID, int64(*claims.Expiry)) {
		return nil
	}
	field := userPrefix + claims.Subject
	return s.hash.Update(ctx, func(fields map[string]string) (map[string]string, error) {
		u := cmp.Or(decodeUser(fields[field]), &user{})
		if u.ID != known.ID { // deleted meanwhile
			return nil, nil
		}
		u.LoggedOut.add(claims.ID, int64(*claims.Expiry), s.now().Unix())
		encoded, err := json.Marshal(u)
		return map[string]string{field: string(encoded)}, err
	})
}
