package coordinator

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/metadata"
)

const (
	maxUnlisted = 1000
	// unlistedRetry is the least time between two attempts to list the names, and the timeout of one.
	unlistedRetry = time.Second
)

// unlistedNames are groups that were claimed while the shard with the list of groups was down. If the process ends before
// they are listed, their next claim lists them.
type unlistedNames struct {
	mu      sync.Mutex
	names   []string
	retryAt time.Time
}

// addNameOrDefer is addName, except that in a Cluster a group does not wait for the list's shard.
func (s *RedisStore) addNameOrDefer(ctx context.Context, name string) error {
	err := s.addName(ctx, name)
	if err == nil || s.client.Mode() != rueidis.ClientModeCluster || metadata.Refused(err) {
		return err
	}
	u := &s.unlisted
	u.mu.Lock()
	defer u.mu.Unlock()
	if !slices.Contains(u.names, name) {
		if len(u.names) == maxUnlisted {
			return err
		}
		u.names = append(u.names, name)
	}
	return nil
}

// addUnlisted lists deferred names until one fails or the time is up.
func (s *RedisStore) addUnlisted(ctx context.Context) {
	u := &s.unlisted
	if !u.mu.TryLock() {
		return
	}
	defer u.mu.Unlock()
	if len(u.names) == 0 || time.Now().Before(u.retryAt) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, unlistedRetry)
	defer cancel()
	for len(u.names) > 0 && s.addName(ctx, u.names[0]) == nil {
		u.names = u.names[1:]
	}
	u.retryAt = time.Now().Add(unlistedRetry)
}
