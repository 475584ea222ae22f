package tablefiles

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/storage/remote"
)

const (
	// shareInterval limits the Redis commands that requests cause, and the time for which brokers can disagree.
	shareInterval = 10 * time.Second
	shareTimeout  = time.Second
)

// sharedSecret is the part of a bucket's signing key that is kept in Redis.
type sharedSecret struct {
	mu    sync.Mutex
	value string
	due   time.Time // when to compare it with Redis's again
}

// completeKey returns the signing key, given the part that is in the store. An engine with keys for only some of a
// bucket may be able to read that part, so it must not be enough to forge credentials.
func (s *Server) completeKey(ctx context.Context, tier *remote.Tier, stored []byte) []byte {
	if InDirectory(tier.Path) {
		return stored
	}

	s.secret.mu.Lock()
	defer s.secret.mu.Unlock()
	if s.settings.Now().After(s.secret.due) {
		s.secret.value = s.share(ctx, cmp.Or(s.secret.value, rand.Text()))
		s.secret.due = s.settings.Now().Add(shareInterval)
	}
	return slices.Concat(stored, []byte(s.secret.value))
}

// share returns the cluster's secret. This broker's own fills a Redis that has lost it, and bridges an outage.
func (s *Server) share(ctx context.Context, own string) string {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), shareTimeout)
	defer cancel()

	shared, err := s.settings.ShareSecret(ctx, own)
	if err != nil {
		s.settings.Log.Debug("other brokers may refuse this one's credentials for tables' files", "error", err)
		return own
	}
	return shared
}
