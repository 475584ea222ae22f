package metadata

import (
	"errors"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func TestLivenessIgnoresJumpsOfRedisClock(t *testing.T) {
	const start, day = 1_800_000_000_000, 86_400_000
	for _, jump := range []int64{day, -day} {
		m := newMembership(Options{NoBroker: true, Stale: 6 * time.Second})
		for _, step := range []struct {
			seconds, redisMs, seenMs int64
			live                     int
		}{
			{0, start, start, 1},
			{2, start + 2000 + jump, start + 1000, 1}, // the last heartbeat came just before the jump
			{4, start + 4000 + jump, start + 1000, 1},
			{9, start + 9000 + jump, start + 1000, 0},
		} {
			entries := []registration{{Node: Node{ID: 1, SeenMs: step.seenMs}}}
			got := m.live(reading{entries: entries, requestedAt: time.Unix(step.seconds, 0), redisMs: step.redisMs})
			if len(got) != step.live {
				t.Errorf("jump of %d ms, after %d s: %d live brokers, want %d", jump, step.seconds, len(got), step.live)
			}
		}
	}
}

func TestIdleBrokerHandsOverWhenItResigns(t *testing.T) {
	t.Parallel()
	redis := redistest.Start(t)
	open(t, redis, options(t, 1))
	s := open(t, redis, options(t, 2))
	<-s.Cluster.Changes()
	if err := s.Cluster.Resign(t.Context()); err != nil || len(s.Cluster.Nodes()) != 1 ||
		len(s.Cluster.Changes()) != 1 {
		t.Errorf("brokers %v, %d notifications, error %v; want broker 1 and a notification",
			s.Cluster.Nodes(), len(s.Cluster.Changes()), err)
	}
}

func TestBootIDRisesAfterAStartWithTheClockAhead(t *testing.T) {
	redis := redistest.Start(t)
	s := open(t, redis, options(t, 1))
	ahead, err := s.Cluster.newBootID(t.Context(), time.Now().Add(24*time.Hour).UnixMilli(), uuid.Nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Cluster.Leave(t.Context()); err != nil {
		t.Fatal(err)
	}
	redis.Do("CONFIG", "SET", "maxmemory", "1")
	if next := open(t, redis, options(t, 1)).Cluster.Self().BootID; next.String() <= ahead.String() {
		t.Errorf("boot id %s is not above %s", next, ahead)
	}
}

func TestRevalidateFindsAJoiningBrokerWithoutAHeartbeat(t *testing.T) {
	redis := redistest.Start(t)
	s := open(t, redis, options(t, 1))
	open(t, redis, options(t, 2))
	redistest.Eventually(t, "both brokers to be listed", func() bool {
		s.Cluster.Revalidate(t.Context())
		return len(s.Cluster.Nodes()) == 2
	})
}

func TestResignedBrokerPlacesNothingOnItself(t *testing.T) {
	t.Parallel()
	redis := redistest.Start(t)
	open(t, redis, options(t, 1))
	s := open(t, redis, options(t, 2))
	if err := errors.Join(s.Cluster.Resign(t.Context()), s.Heartbeat(t.Context())); err != nil {
		t.Fatal(err)
	}
	redistest.Eventually(t, "only the other broker to be listed", func() bool {
		s.Cluster.Revalidate(t.Context())
		nodes := s.Cluster.Nodes()
		return len(nodes) == 1 && nodes[0].ID == 1
	})
}
