package group

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/test/testseed"
)

// In the simulation, a group's clients join, leave, crash, pause and change their subscriptions, and the coordinator
// crashes before, during and after saves. The invariants of sim_check_test.go are checked after each step. Then the
// faults stop, and the group must become stable.

const (
	simPartitions = 6
	simMaxSize    = 8
	simStep       = 500 * time.Millisecond
	// simConvergeTimeout is how long a group may take to become stable. It covers the longest join timeout, sync
	// timeout and session.
	simConvergeTimeout = 3 * time.Minute
)

// simMember is a client in the simulation, of either protocol.
type simMember interface {
	// act lets the client do what is due now.
	act(w *simulation)
	// disturb applies a random fault or unusual action to the client.
	disturb(w *simulation)
	// onResponse delivers a JoinResponse, a SyncResponse or a HeartbeatResponse.
	onResponse(w *simulation, to Ticket, a any)
	// alive reports whether the client is in the group or will rejoin by itself.
	alive() bool
	// holds returns the partitions that it consumes, and their generation.
	holds() (generation int32, partitions []byte)
	// leave makes it leave the group cleanly.
	leave(w *simulation)
	String() string
}

// simulation is one group with its clients and its coordinator.
type simulation struct {
	rng     *rand.Rand
	set     Settings
	g       *Group
	img     Image
	now     time.Time
	members []simMember
	spawn   func(w *simulation) simMember

	last  Ticket
	ids   int
	open  map[Ticket]simMember // tickets without a response
	queue []simOp              // effects that are not stored yet, in order
	st    Stored
	calm  bool // saves are stored at once, and no faults are injected

	checks simChecks
	trace  []string
	failed string
}

// simOp is a save and the responses that wait for it.
type simOp struct {
	save *Changes
	out  Effects
}

func newSimulation(seed uint64, spawn func(*simulation) simMember) *simulation {
	w := &simulation{
		rng: rand.New(rand.NewPCG(seed, 1)), now: epoch, spawn: spawn, open: map[Ticket]simMember{},
		checks: newSimChecks(),
	}
	w.set = Settings{
		MinSession: 6 * time.Second, MaxSession: 30 * time.Minute, MaxSize: simMaxSize,
		NewID: func() string { w.ids++; return fmt.Sprint("id", w.ids) },
	}
	if w.chance(2) {
		w.set.InitialDelay = 3 * time.Second
	}
	w.g = New("g", &w.set, w.now)
	return w
}

// chance is true once in n times.
func (w *simulation) chance(n int) bool { return w.rng.IntN(n) == 0 }

func (w *simulation) between(a, b time.Duration) time.Duration {
	return a + time.Duration(w.rng.Int64N(int64(b-a)))
}

func (w *simulation) logf(format string, args ...any) {
	if len(w.trace) > 400 {
		w.trace = w.trace[200:]
	}
	w.trace = append(w.trace, fmt.Sprintf("%7.1fs %s", w.now.Sub(epoch).Seconds(), fmt.Sprintf(format, args...)))
}

// failf records a violated invariant. Only the first is kept.
func (w *simulation) failf(format string, args ...any) {
	if w.failed == "" {
		w.failed = fmt.Sprintf(format, args...)
		w.logf("FAILED: %s", w.failed)
	}
}

func (w *simulation) ticket(m simMember) Ticket {
	w.last++
	w.open[w.last] = m
	return w.last
}

// apply queues an event's effects behind earlier saves.
func (w *simulation) apply(out *Effects) {
	w.queue = append(w.queue, simOp{save: out.Save, out: *out})
	if w.calm {
		w.store(len(w.queue))
	}
}

// store stores the first n queued effects and delivers their responses.
func (w *simulation) store(n int) {
	ops := w.queue[:n]
	w.queue = w.queue[n:]
	for _, op := range ops {
		w.keep(op)
		w.deliverAll(&op.out)
	}
}

func (w *simulation) keep(op simOp) {
	if op.save != nil {
		w.st = storeChanges(w.st, op.save)
	}
}

// deliverAll delivers responses. Clients may react at once, which can produce further responses.
func (w *simulation) deliverAll(out *Effects) {
	for _, a := range out.Joins {
		w.deliver(a.To, a.JoinResponse)
	}
	for _, a := range out.Syncs {
		w.deliver(a.To, a.SyncResponse)
	}
	for _, a := range out.Heartbeats {
		w.deliver(a.To, a.HeartbeatResponse)
	}
}

func (w *simulation) deliver(to Ticket, a any) {
	m := w.open[to]
	if m == nil {
		w.failf("ticket %d got two responses, or was never issued", to)
		return
	}
	delete(w.open, to)
	m.onResponse(w, to, a)
}

// die crashes the coordinator after a random part of its queue was stored, and starts another. All waiting requests
// fail, even those whose saves were stored.
func (w *simulation) die() {
	stored := w.rng.IntN(len(w.queue) + 1)
	w.logf("the coordinator dies with %d of %d stored", stored, len(w.queue))
	var lost Effects
	for i, op := range w.queue {
		if i < stored {
			w.keep(op)
		}
		lost.Joins = append(lost.Joins, op.out.Joins...)
		lost.Syncs = append(lost.Syncs, op.out.Syncs...)
		lost.Heartbeats = append(lost.Heartbeats, op.out.Heartbeats...)
	}
	w.queue = nil
	w.g.Abandon(&lost)
	g, err := Restore("g", &w.set, w.st, w.now)
	if err != nil {
		w.failf("restore: %v", err)
		return
	}
	w.g = g
	for i := range lost.Joins {
		lost.Joins[i].JoinResponse = JoinResponse{Err: ErrCoordinatorUnavailable}
	}
	for i := range lost.Syncs {
		lost.Syncs[i].SyncResponse = SyncResponse{Err: ErrCoordinatorUnavailable}
	}
	for i := range lost.Heartbeats {
		lost.Heartbeats[i].HeartbeatResponse = HeartbeatResponse{Err: ErrCoordinatorUnavailable}
	}
	open := len(w.open)
	if n := len(lost.Joins) + len(lost.Syncs) + len(lost.Heartbeats); n != open {
		w.failf("%d tickets were open, but %d got a response", open, n)
	}
	w.deliverAll(&lost)
}

// step lets some time pass and the clients act.
func (w *simulation) step(d time.Duration) {
	w.now = w.now.Add(d)
	if at := w.g.Deadline(); !at.IsZero() && !at.After(w.now) {
		var out Effects
		w.g.Tick(w.now, w.img, &out)
		w.apply(&out)
	}
	for _, m := range w.members {
		m.act(w)
		w.check()
	}
	if len(w.queue) > 0 && w.chance(2) {
		w.store(1 + w.rng.IntN(len(w.queue)))
	}
	w.check()
}

// injectFault may crash the coordinator, start a client or disturb one.
func (w *simulation) injectFault() {
	switch n := w.rng.IntN(20); {
	case n == 0:
		w.die()
	case n < 4 && w.living() < simMaxSize:
		m := w.spawn(w)
		w.logf("%v starts", m)
		w.members = append(w.members, m)
	case n < 10 && len(w.members) > 0:
		w.members[w.rng.IntN(len(w.members))].disturb(w)
	}
	w.check()
}

func (w *simulation) living() int {
	n := 0
	for _, m := range w.members {
		if m.alive() {
			n++
		}
	}
	return n
}

// run runs the simulation and returns the first violated invariant, or "".
func (w *simulation) run(steps int) string {
	for range steps {
		w.injectFault()
		w.step(w.between(0, 2*time.Second))
		if w.failed != "" {
			return w.failed
		}
	}
	w.calm = true
	w.logf("no more faults")
	w.store(len(w.queue))
	w.until(w.notConverged)
	for _, m := range w.members {
		m.leave(w)
	}
	w.store(len(w.queue))
	w.until(w.notEmpty)
	return w.failed
}

// until steps the simulation until missing returns "", for at most simConvergeTimeout.
func (w *simulation) until(missing func() string) {
	for end := w.now.Add(simConvergeTimeout); w.failed == ""; w.step(simStep) {
		what := missing()
		if what == "" {
			return
		}
		if w.now.After(end) {
			w.failf("%s", what)
		}
	}
}

func simulate(t *testing.T, spawn func(*simulation) simMember) {
	t.Helper()
	seeds, steps := 300, 150
	if os.Getenv("KORVET_TEST_LONG") != "" {
		seeds, steps = 5_000, 300
	}
	for seed := range testseed.Range(seeds) {
		w := newSimulation(seed, spawn)
		if broken := w.run(steps); broken != "" {
			t.Fatalf("seed %d: %s\n%s", seed, broken, strings.Join(w.trace, "\n"))
		}
	}
}

func TestClassicGroupInvariantsHoldInSimulation(t *testing.T) {
	simulate(t, func(w *simulation) simMember { return newSimClassic(w) })
}
