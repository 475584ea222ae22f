package election_test

import (
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/korvet-io/korvet/internal/peers/election"
)

// checker finds acknowledged writes that a later primary lacks, unless the cluster has reported that.
type checker struct {
	acked   map[int64][]entry // the longest log that was acknowledged in each epoch
	first   map[int64][]entry // the log with which each epoch was first served
	finding error
}

func newChecker() checker { return checker{acked: map[int64][]entry{}, first: map[int64][]entry{}} }

// isPrefix compares only the last entry, which determines all before it.
func isPrefix(a, b []entry) bool {
	return len(a) == 0 || (len(a) <= len(b) && a[len(a)-1] == b[len(a)-1])
}

// served takes in that a primary begins to serve. Brokers then treat all that it has as acknowledged.
func (c *checker) served(epoch int64, log []entry, states []election.State) {
	if _, again := c.first[epoch]; !again {
		c.first[epoch] = log
	}
	if !isPrefix(c.acked[epoch], log) {
		c.finding = fmt.Errorf("the primary of epoch %d has lost its own writes", epoch)
	}
	for earlier := range c.acked {
		c.compare(earlier, epoch, states)
	}
	c.acknowledged(epoch, log, states)
}

func (c *checker) acknowledged(epoch int64, log []entry, states []election.State) {
	if len(log) <= len(c.acked[epoch]) {
		return
	}
	c.acked[epoch] = log
	for later := range c.first {
		c.compare(epoch, later, states)
	}
}

func (c *checker) compare(earlier, later int64, states []election.State) {
	if earlier >= later || isPrefix(c.acked[earlier], c.first[later]) {
		return
	}
	reported := slices.ContainsFunc(states, func(s election.State) bool { return earlier < s.LossEpoch && s.LossEpoch <= later })
	if !reported {
		c.finding = fmt.Errorf("the primary of epoch %d lacks writes that were acknowledged in epoch %d", later, earlier)
	}
}

// progress counts the acknowledged writes of all epochs.
func (c *checker) progress() (writes int) {
	for _, log := range c.acked {
		writes = max(writes, len(log))
	}
	return writes
}

// runUntil reports whether a condition holds within a generous number of actions.
func (w *world) runUntil(holds func() bool) bool {
	for range 4000 * len(w.machines) {
		if holds() {
			return true
		}
		w.act()
	}
	return false
}

// takesWrites reports whether some more writes are acknowledged.
func (w *world) takesWrites() bool {
	goal := w.progress() + 5
	return w.runUntil(func() bool { return w.progress() >= goal })
}

func (w *world) allInSync() bool {
	return !slices.ContainsFunc(w.machines, func(m *machine) bool {
		r := m.member.Report()
		current := r.State.Version == w.latest().Version && m.redis.position().ElectionEpoch == r.State.ElectionEpoch
		return !current || !r.Complete || m.record.CompleteRun != m.redis.runID
	})
}

// survive strikes a minority of the machines again and again. Writes must go on, with nothing lost.
func (w *world) survive() error {
	for round := range 10 {
		if !w.takesWrites() || !w.runUntil(w.allInSync) {
			return fmt.Errorf("round %d: the cluster does not recover", round)
		}
		var struck []*machine
		for range len(w.machines) / 2 {
			struck = append(struck, w.pick())
			w.strike(struck[len(struck)-1])
			for range w.random.IntN(100) {
				w.act()
			}
		}
		if backAtOnce := w.random.IntN(2) == 0; !backAtOnce && !w.takesWrites() {
			return fmt.Errorf("round %d: writes stop while a minority is down", round)
		}
		for _, m := range struck {
			w.heal(m)
		}
	}
	if w.latest().LossEpoch != 0 {
		return fmt.Errorf("a possible loss was reported in epoch %d", w.latest().LossEpoch)
	}
	return w.finding
}

// changeSides cuts the primary off until another has served. One machine then fails, and returns on the old primary's
// side. Chance alone seldom finds this.
func (w *world) changeSides() {
	old := w.machines[w.latest().Winner.Member]
	for _, m := range w.machines {
		w.cut[old.id][m.id], w.cut[m.id][old.id] = m != old, m != old
	}
	w.takesWrites()
	moved := w.pick()
	w.strike(moved)
	for _, m := range w.machines {
		apart := m != old && m != moved
		w.cut[moved.id][m.id], w.cut[m.id][moved.id] = apart, apart
	}
	if moved.member == nil {
		w.start(moved)
	}
	for range 1000 {
		w.act()
	}
}

// endure strikes any machine at any time. The cluster may stop, but must lose nothing silently.
func (w *world) endure() error {
	w.takesWrites()
	if w.random.IntN(4) == 0 {
		w.changeSides()
	}
	calm := 20 << w.random.IntN(5)
	for step := 0; step < 6000 && w.finding == nil; step++ {
		switch n := w.random.IntN(calm); {
		case n == 0:
			w.strike(w.pick())
		case n < 3:
			w.heal(w.pick())
		case n < 6:
			if m := w.pick(); m.member == nil {
				w.start(m)
			}
		}
		w.act()
	}
	return w.finding
}

func seeds() uint64 {
	if os.Getenv("KORVET_TEST_LONG") != "" {
		return 50_000
	}
	return 400
}

func sizeOf(seed uint64) int { return []int{3, 3, 5}[seed%3] }

func TestWritesGoOnWhileAMinorityFails(t *testing.T) {
	t.Parallel()
	for seed := range seeds() {
		if err := newWorld(seed, sizeOf(seed), keepAllRules).survive(); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

// agreesOn reports whether every machine finds one member in a given health, and all others healthy.
func (w *world) agreesOn(sick *machine, health election.Health) bool {
	want := slices.Repeat(election.Assessment{election.Healthy}, len(w.machines))
	want[sick.id] = health
	return !slices.ContainsFunc(w.machines, func(m *machine) bool { return !slices.Equal(w.health(m), want) })
}

func TestAllMembersNameASickMachine(t *testing.T) {
	t.Parallel()
	for health, strike := range map[election.Health]func(*world, *machine){
		election.DiskFailing: (*world).hangDisk,
		election.DiskFull:    (*world).fillDisk,
		election.Lagging:     (*world).slowDown,
		election.Unheard:     (*world).moveAway,
	} {
		for seed := range seeds() / 10 {
			w := newWorld(seed, sizeOf(seed), keepAllRules)
			m := w.pick()
			await := func(want election.Health) {
				if !w.takesWrites() || !w.runUntil(func() bool { return w.agreesOn(m, want) }) {
					t.Fatalf("%s, seed %d: writes stop, or member %d is not %s: %v", health, seed, m.id, want, w.health(m))
				}
			}

			await(election.Healthy)
			for health == election.Lagging && m.redis.primary {
				m = w.pick()
			}
			strike(w, m)
			await(health)
			w.heal(m)
			await(election.Healthy)
		}
	}
}

func TestNothingIsLostSilentlyWhateverFails(t *testing.T) {
	t.Parallel()
	epochs := 0
	for seed := range seeds() {
		w := newWorld(seed, sizeOf(seed), keepAllRules)
		if err := w.endure(); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		epochs += len(w.first)
	}
	if epochs < 2*int(seeds()) {
		t.Errorf("only %d primaries served in %d runs", epochs, seeds())
	}
}

func TestTheCheckerNoticesEachBrokenRule(t *testing.T) {
	t.Parallel()
	rules := []rule{
		waitForMajority, detachToVote, rememberEpoch, preferHighest, confirmBeforeServe, distrustCrashed, distrustEmptied,
		winnerKeepsRun, renewIdentity,
	}
	for _, broken := range rules {
		t.Run(string(broken), func(t *testing.T) {
			for seed := range uint64(2000) {
				if err := newWorld(seed, 3, broken).endure(); err != nil {
					t.Logf("seed %d: %v", seed, err)
					return
				}
			}
			t.Error("no run lost a write without this rule")
		})
	}
}
