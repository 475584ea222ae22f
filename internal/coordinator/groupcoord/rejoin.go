package groupcoord

import (
	"context"
	_ "embed"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/redis/rueidis"
)

//go:embed scripts/rejoin.lua
var rejoinLua string

// RequireRejoin ends the sessions of each group's members when the group is next loaded. It is for a Redis whose logs may
// have lost their ends. timeout bounds each round trip.
//
// A member that has read lost records would skip those that reuse their offsets, and commit beyond them, unless its
// client checks leader epochs. Without its session it cannot commit, and returns to the group's committed offsets, which
// Redis has kept only as far as it has kept the logs.
func RequireRejoin(ctx context.Context, client rueidis.Client, namespace string, timeout time.Duration) error {
	s := NewRedisStore(client, namespace, "", timeout)
	names, err := s.Names(ctx)
	if err != nil {
		return err
	}

	const groupsPerRoundTrip = 1000
	for some := range slices.Chunk(names, groupsPerRoundTrip) {
		if err := s.markForRejoin(ctx, some); err != nil {
			return fmt.Errorf("make the members of groups join again: %w", err)
		}
	}
	return nil
}

func (s *RedisStore) markForRejoin(ctx context.Context, names []string) error {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()

	var calls rueidis.Commands
	for _, name := range names {
		calls = append(calls, s.client.B().Eval().Script(rejoinLua).Numkeys(1).Key(s.groupKey(name)).Build())
	}
	for _, reply := range s.client.DoMulti(ctx, calls...) {
		if err := reply.Error(); err != nil {
			return err
		}
	}
	return nil
}

// longestSession is the longest session timeout that the protocol can express.
const longestSession = math.MaxInt32 * time.Millisecond

// sessionStart returns when the sessions of a loaded group's members begin. After RequireRejoin that is so long ago that
// the first tick ends them. A group without offsets keeps its members, because they would jump to auto.offset.reset.
func (e *entry) sessionStart(found *Loaded) time.Time {
	now := e.c.Now()
	if !found.Rejoin || len(found.Offsets) == 0 {
		return now
	}

	e.c.Log.Warn("records that a group has read may be lost: its members must join again, at the committed offsets",
		"group", e.name)
	return now.Add(-longestSession)
}
