package gssapi

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/security"
)

// maxRemembered allows for over 2,000 logins a second with the default clock skew.
const maxRemembered = 800_000

var errReplay = errors.New("the login is a replay of an earlier one")

type fingerprint [16]byte

// replayCache remembers each authenticator for as long as its time is acceptable.
type replayCache struct {
	limit int

	mu       sync.Mutex
	byMinute map[int64]map[fingerprint]struct{} // by the Unix minute in which they expire
}

// add fails if an encrypted authenticator was added before. A full cache refuses logins, because forgetting one would
// allow its replay.
func (c *replayCache) add(authenticator []byte, expires, now time.Time) error {
	sum := sha256.Sum256(authenticator)
	id := fingerprint(sum[:])
	minute := expires.Unix() / 60

	c.mu.Lock()
	defer c.mu.Unlock()

	if _, seen := c.byMinute[minute][id]; seen {
		return errReplay
	}
	remembered := c.forgetExpired(now)
	if remembered >= c.limit {
		return fmt.Errorf("%w: the replay cache is full with %d Kerberos logins", security.ErrUnavailable, remembered)
	}

	if c.byMinute[minute] == nil {
		c.byMinute[minute] = map[fingerprint]struct{}{}
	}
	c.byMinute[minute][id] = struct{}{}
	return nil
}

func (c *replayCache) forgetExpired(now time.Time) (remembered int) {
	// The margin is for concurrent logins, which have checked their authenticators against an earlier time.
	oldest := now.Add(-10*time.Second).Unix() / 60
	for minute, ids := range c.byMinute {
		if minute < oldest {
			delete(c.byMinute, minute)
		} else {
			remembered += len(ids)
		}
	}
	return remembered
}
