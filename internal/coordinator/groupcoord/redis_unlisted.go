package groupcoord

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
	// unlistedRetry is the pause after a failed attempt to list a name.
	unlistedRetry = time.Second
)

// unlistedNames are groups that were claimed while the shard with the list of groups was down. If the process ends
// before they are listed, their next claim lists them.
type unlistedNames struct {
	mu    sync.Mutex
	names []string
}

// addNameOrDefer is addName, except that in a Cluster a group does not wait for the list's shard. The name is then
// added in the background, until ctx ends.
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
		if len(u.names) == 1 {
			go s.addUnlisted(ctx, name)
		}
	}
	return nil
}

// addUnlisted lists the deferred names, of which name is the first. It runs as long as there are any.
func (s *RedisStore) addUnlisted(ctx context.Context, name string) {
	for more := true; more && ctx.Err() == nil; {
		if s.addName(ctx, name) == nil {
			name, more = s.unlisted.next()
		} else {
			time.Sleep(unlistedRetry)
		}
	}
}

// next removes the first name and returns the one after it.
func (u *unlistedNames) next() (name string, ok bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.names = u.names[1:]
	if len(u.names) == 0 {
		return "", false
	}
	return u.names[0], true
}
