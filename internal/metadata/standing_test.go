package metadata

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func TestBrokerDropsOthersOnlyWhileItIsWithTheMajority(t *testing.T) {
	const stale = 6 * time.Second
	for name, c := range map[string]struct {
		confirmed bool    // Redis's replicas confirm the heartbeats after second 100
		beating   []int32 // the brokers whose heartbeats arrive after that
		want      []int32
		standing  int64
	}{
		"the others have died":        {true, []int32{0}, []int32{0}, 120},
		"cut off with the primary":    {false, []int32{0}, []int32{0, 1, 2}, 100},
		"replicas and a broker died":  {false, []int32{0, 1}, []int32{0, 1}, 120},
		"only its own heartbeats end": {false, []int32{1, 2}, []int32{0, 1, 2}, 100},
	} {
		m := newMembership(Options{Heartbeat: 2 * time.Second, Stale: stale})
		nodes := []registration{{Node: Node{ID: 0}}, {Node: Node{ID: 1}}, {Node: Node{ID: 2}}}
		var live []int32
		for second := int64(100); second <= 120; second += 2 {
			for i := range nodes {
				if second == 100 || slices.Contains(c.beating, nodes[i].ID) {
					nodes[i].SeenMs = second * 1000
				}
			}
			now := time.Unix(second, 0)
			if second == 100 || c.confirmed {
				m.confirm(now, now)
			}
			live = nil
			for _, n := range m.live(reading{entries: nodes, requestedAt: now, redisMs: second * 1000}) {
				live = append(live, n.ID)
			}
		}
		if !slices.Equal(live, c.want) || m.standing.Unix() != c.standing {
			t.Errorf("%s: brokers %v with a standing at %d, want %v and %d", name, live, m.standing.Unix(), c.want, c.standing)
		}
	}
}

func TestABrokerIsNotCutOffWhileItsFirstHeartbeatIsUnderWay(t *testing.T) {
	redis := redistest.Start(t)
	open(t, redis, options(t, 1))

	// A heartbeat begins by calling OnStandby, which here stands in for a tick of watchPauses.
	var starting *Store
	var cutOff []bool
	opt := options(t, 2)
	opt.OnStandby = func() bool {
		starting.Cluster.checkStanding()
		cutOff = append(cutOff, starting.Cluster.CutOff())
		return false
	}
	starting, err := Open(t.Context(), redis.Client(), opt)
	if err != nil {
		t.Fatal(err)
	}

	if err := starting.Join(t.Context()); err != nil {
		t.Fatal(err)
	}

	if len(cutOff) == 0 || slices.Contains(cutOff, true) {
		t.Errorf("cut off during the first heartbeat: %v", cutOff)
	}
}

func TestABrokerWhoseFirstHeartbeatFailsIsCutOff(t *testing.T) {
	redis := redistest.Start(t)
	open(t, redis, options(t, 1))
	starting, err := Open(t.Context(), redis.Client(), options(t, 2))
	if err != nil {
		t.Fatal(err)
	}

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	err = starting.Join(ctx)

	if err == nil || !starting.Cluster.CutOff() {
		t.Errorf("Join returned %v; cut off: %t", err, starting.Cluster.CutOff())
	}
}
