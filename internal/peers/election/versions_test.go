package election_test

import (
	"slices"
	"testing"

	"github.com/korvet-io/korvet/internal/peers/election"
	"github.com/korvet-io/korvet/internal/redis/rdb"
)

const olderFormat, newerFormat rdb.Format = 10, 14

// handsOver does what the agent of a primary does if more members can copy from another. It stops taking writes, gives
// its followers a moment, and reports a fault.
func (w *world) handsOver(m *machine) bool {
	own := m.member.Report()
	leads := own.Role == election.Serving && own.State.ElectionEpoch == m.state.ElectionEpoch
	view := election.View{State: m.state, Reports: m.reports}
	m.redis.draining = leads && m.version.Known() && view.HasBetterSource(w.health(m))
	if m.redis.draining && w.random.IntN(4) == 0 {
		w.publish(m, election.HandsOver)
	}
	return m.redis.draining
}

// connectWithoutCopy connects a follower that cannot load its primary's snapshots. It continues if it can, and otherwise
// keeps what it has.
func (w *world) connectWithoutCopy(m, primary *machine) {
	r := &m.redis
	delete(primary.redis.acked, m.id)
	m.member.Connected(primary.redis.position())

	r.connected = !r.needsCopy && len(r.log) > 0 && isPrefix(r.log, primary.redis.log)
	if !r.connected {
		r.refused = primary.version
	}
}

// install restarts a machine with another Redis.
func (w *world) install(m *machine, format rdb.Format) {
	w.stop(m)
	m.version.Format = format
	w.start(m)
}

// settles reports whether the cluster comes to take writes, with all in sync and a primary from which all can copy.
func (w *world) settles() bool {
	settled := func() bool {
		primary := w.machines[w.latest().Winner.Member]
		cannotCopy := func(m *machine) bool { return !m.version.CopiesFrom(primary.version) }
		return w.latest().Primary() == primary.id && w.allInSync() && !slices.ContainsFunc(w.machines, cannotCopy)
	}
	return w.takesWrites() && w.runUntil(settled) && w.takesWrites()
}

// worldWithOlderRedis returns a cluster that takes writes.
func worldWithOlderRedis(t *testing.T, seed uint64) *world {
	w := newWorld(seed, sizeOf(seed), keepAllRules)
	for _, m := range w.machines {
		m.version.Format = olderFormat
	}
	if !w.settles() {
		t.Fatalf("seed %d: the cluster does not begin", seed)
	}
	return w
}

func TestAPrimaryWithANewerRedisMakesWayForACrashedMember(t *testing.T) {
	t.Parallel()
	for seed := range seeds() / 4 {
		w := worldWithOlderRedis(t, seed)
		primary := w.machines[w.latest().Winner.Member]
		primary.version.Format = newerFormat

		w.crashRedis(w.machines[(primary.id+1)%len(w.machines)])

		if !w.settles() || w.finding != nil || w.latest().LossEpoch != 0 {
			t.Fatalf("seed %d: %+v, %v, %v", seed, w.latest(), w.health(primary), w.finding)
		}
	}
}

func TestAfterAPowerFailureMixedVersionsReturnOrSayWhyNot(t *testing.T) {
	t.Parallel()
	outcomes := map[bool]int{}
	for seed := range seeds() / 4 {
		w := worldWithOlderRedis(t, seed)
		newer := w.pick()
		newer.version.Format = newerFormat
		for _, m := range w.machines {
			w.crashMachine(m)
			w.start(m)
		}
		w.network = nil
		hasAsMuch := func(m *machine) bool { return m != newer && m.redis.position().Compare(newer.redis.position()) >= 0 }
		mayReturn := slices.ContainsFunc(w.machines, hasAsMuch)
		outcomes[mayReturn]++

		if !mayReturn {
			named := w.runUntil(func() bool { return slices.Contains(w.health(newer), election.Incompatible) })
			if !named {
				t.Fatalf("seed %d: the members are %v", seed, w.health(newer))
			}
			for _, m := range w.machines {
				if m != newer {
					w.install(m, newerFormat)
				}
			}
		}
		if !w.settles() || w.finding != nil {
			t.Fatalf("seed %d: the cluster has not returned: %v, %v", seed, w.health(newer), w.finding)
		}
	}
	if len(outcomes) != 2 {
		t.Errorf("only one outcome has occurred: %v", outcomes)
	}
}

func TestPreferringAVersionLosesNothingSilently(t *testing.T) {
	t.Parallel()
	versions := []rdb.Server{
		{}, {Format: olderFormat}, {Format: olderFormat}, {Format: newerFormat},
		{Format: rdb.FirstValkey, Release: rdb.Release{Valkey: true, Version: "9.0.3"}},
	}
	for seed := range seeds() / 2 {
		w := worldWithOlderRedis(t, seed)
		for _, m := range w.machines {
			m.version = versions[w.random.IntN(len(versions))]
		}

		if err := w.endure(); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}
