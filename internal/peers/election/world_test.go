package election_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"

	"github.com/korvet-io/korvet/internal/peers/election"
	"github.com/korvet-io/korvet/internal/redis/rdb"
)

// rule is a safety rule that a run may break on purpose, by lying to the state machines or by skipping their steps.
type rule string

const (
	keepAllRules       rule = ""
	waitForMajority    rule = "a write is acknowledged only when a majority has it"
	detachToVote       rule = "a member that votes confirms nothing for the old primary"
	rememberEpoch      rule = "a member keeps the epoch on disk"
	preferHighest      rule = "the highest position wins"
	confirmBeforeServe rule = "the winner confirms its epoch on a majority before it serves"
	distrustCrashed    rule = "a Redis that crashed does not count"
	distrustEmptied    rule = "a Redis that a synchronization emptied does not count"
	winnerKeepsRun     rule = "a winner that has restarted does not lead"
	renewIdentity      rule = "a member that lost its disk gets a new identity"
)

// entry is one write in a simulated Redis. It is unique, and holds the position that results from it.
type entry struct {
	id       int
	position election.Position
}

// redis is a simulated server. Its log stands for its data.
type redis struct {
	runID string
	log   []entry

	primary  bool
	draining bool        // it takes no more writes, because it is about to hand over
	acked    map[int]int // as a primary: the length of the log that each connected follower has confirmed

	upstream  int // the member that it replicates from, or election.None
	epoch     int64
	connected bool
	needsCopy bool       // it has lost its replication id in a crash
	loading   bool       // it is in a full synchronization, and answers nothing
	refused   rdb.Server // the primary's, if it needs a full copy from it that it cannot load
}

func (r *redis) position() election.Position {
	if len(r.log) == 0 {
		return election.Position{}
	}
	return r.log[len(r.log)-1].position
}

// machine is a member with its disk and its Redis.
type machine struct {
	id       int
	identity string
	record   election.Record // on disk
	redis    redis
	version  rdb.Server // of its Redis; zero if it reports none

	disk       election.Health // empty while it works
	unresolved bool            // the others cannot connect to it, and so get none of its reports
	slow       bool            // its Redis receives nothing from the primary's, but stays connected

	member  *election.Member // nil while korvet is down
	state   election.State
	reports []*election.Report // by member; its own is the one that it has published
}

// message is a report on its way. It may be lost, or overtaken by later ones.
type message struct {
	from, to int
	report   election.Report
}

// world is a cluster in which one thing happens at a time. Raft is a list of states, to which any member may append
// on the basis of old reports.
type world struct {
	random   *rand.Rand
	broken   rule
	machines []*machine
	states   []election.State
	network  []message
	cut      [][]bool // by sender and receiver
	names    int

	checker
}

func newWorld(seed uint64, size int, broken rule) *world {
	w := &world{random: rand.New(rand.NewPCG(seed, 0)), broken: broken, states: []election.State{election.Initial(size)}}
	w.checker = newChecker()
	for id := range size {
		m := &machine{id: id, identity: w.name(), record: election.Record{State: w.states[0]}}
		w.machines = append(w.machines, m)
		w.cut = append(w.cut, make([]bool, size))
		w.restartRedis(m)
		w.start(m)
	}
	return w
}

func (w *world) name() string {
	w.names++
	return fmt.Sprint(w.names)
}

func (w *world) pick() *machine { return w.machines[w.random.IntN(len(w.machines))] }

func (w *world) latest() election.State { return w.states[len(w.states)-1] }

func (w *world) linked(a, b *machine) bool {
	return a.member != nil && b.member != nil && !w.cut[a.id][b.id] && !w.cut[b.id][a.id]
}

// reachesMajority reports whether a machine can use Raft.
func (w *world) reachesMajority(m *machine) bool {
	reached := 0
	for _, other := range w.machines {
		if other == m || (w.linked(m, other) && other.disk != election.DiskFailing) {
			reached++
		}
	}
	return reached >= w.latest().Majority() && m.disk != election.DiskFailing
}

// act lets one random machine do one thing.
func (w *world) act() {
	m := w.pick()
	if m.member == nil {
		return
	}
	switch n := w.random.IntN(20); {
	case n < 5:
		w.step(m)
	case n < 8:
		w.sendReports(m)
	case n < 12:
		w.deliver()
	case n < 13:
		w.learn(m)
	case n < 15:
		w.coordinate(m)
	case n < 18:
		w.replicate(m)
	default:
		w.serveClient(m)
	}
}

func (w *world) reading(m *machine) election.Server {
	s := election.Server{RunID: m.redis.runID, Position: m.redis.position(), Offset: int64(len(m.redis.log))}
	if w.broken == distrustEmptied {
		s.Position.HasData = true
	}
	return s
}

// step does what the agent does: it reads Redis, carries out one step and publishes a report.
func (w *world) step(m *machine) {
	if m.disk == election.DiskFailing {
		w.publish(m, "it does not respond")
		return
	}
	if m.redis.loading {
		w.publish(m, election.Loading)
		return
	}
	if m.member.Report().Role == election.Serving && w.health(m).MustYield(m.id) {
		w.publish(m, "it yields")
		return
	}
	if w.handsOver(m) {
		return
	}

	m.member.Observe(w.reading(m))
	state := m.state
	if w.broken == winnerKeepsRun {
		state.Winner.Run = m.member.Report().Run
	}
	if step := m.member.Next(state); w.carryOut(m, step) {
		m.member.Done(step, w.reading(m))
	}
	w.publish(m, "")
}

func (w *world) carryOut(m *machine, step election.Step) (done bool) {
	r := &m.redis
	switch step.Action {
	case election.Save:
		m.record = step.Record
	case election.Detach:
		r.primary = false
		r.refused = rdb.Server{}
		if w.broken != detachToVote {
			r.upstream = election.None
		}
	case election.Follow:
		r.upstream, r.epoch = step.Primary, step.ElectionEpoch
		r.connected = false
	case election.Promote:
		r.primary, r.epoch = true, step.ElectionEpoch
		r.upstream = election.None
		r.acked = map[int]int{}
		w.write(r, election.Position{ElectionEpoch: step.ElectionEpoch, Counter: r.position().Counter})
	case election.Confirm:
		if w.confirmed(r) < len(r.log) && w.broken != confirmBeforeServe {
			return false
		}
		w.served(step.ElectionEpoch, r.log, w.states)
	}
	return true
}

func (w *world) write(r *redis, p election.Position) {
	w.names++
	p.HasData = true
	r.log = append(slices.Clip(r.log), entry{id: w.names, position: p})
}

// confirmed returns the length of a primary's log that is on a majority.
func (w *world) confirmed(r *redis) int {
	lengths := []int{len(r.log)}
	for id := range len(w.machines) {
		lengths = append(lengths, r.acked[id])
	}
	slices.Sort(lengths)
	return lengths[len(lengths)-w.latest().Majority()]
}

// recentWrites is how many writes a primary takes in a moment.
const recentWrites = 20

// health returns a machine's judgement of all members.
func (w *world) health(m *machine) election.Assessment {
	v := election.View{State: m.state, Reports: m.reports}
	if primary := m.state.Primary(); primary != election.None {
		v.Replicating = slices.Collect(maps.Keys(w.machines[primary].redis.acked))
	}
	return election.Assess(v)
}

func (w *world) publish(m *machine, fault string) {
	report := m.member.Report()
	report.Fault = fault
	report.Vitals = election.Vitals{
		Disk: m.disk, Hears: election.View{Reports: m.reports}.Runs(), Unlinked: !m.redis.connected,
		RecentOffset: report.Offset - recentWrites, Redis: m.version, RefusedCopy: m.redis.refused,
	}
	if w.broken == preferHighest {
		report.Position.Counter, report.Offset = 0, 0
	}
	m.reports[m.id] = &report
	if primary := report.State.Primary(); primary != election.None {
		report.Complaint = election.Judge(report.State, m.reports[primary])
	}
}

func (w *world) sendReports(m *machine) {
	for _, other := range w.machines {
		if other != m && m.reports[m.id] != nil && !m.unresolved {
			w.network = append(w.network, message{from: m.id, to: other.id, report: *m.reports[m.id]})
		}
		if other != m && (other.unresolved || !w.linked(m, other)) && w.random.IntN(3) == 0 {
			m.reports[other.id] = nil // it has been silent for too long
		}
	}
}

// deliver passes on or loses some of the oldest messages, in any order.
func (w *world) deliver() {
	const window = 6
	for n := 1 + len(w.network)/2; n > 0 && len(w.network) > 0; n-- {
		i := w.random.IntN(min(len(w.network), window))
		sent := w.network[i]
		w.network = slices.Delete(w.network, i, i+1)
		to := w.machines[sent.to]
		if to.member == nil || w.cut[sent.from][sent.to] || w.random.IntN(10) == 0 {
			continue
		}
		to.reports[sent.from] = &sent.report
		if sent.report.State.Version > to.state.Version {
			to.state = sent.report.State
		}
	}
}

// learn applies the next entry of Raft's log. After a restart, Raft begins with old ones.
func (w *world) learn(m *machine) {
	if next := int(m.state.Version) + 1; next < len(w.states) && w.reachesMajority(m) {
		m.state = w.states[next+w.random.IntN(len(w.states)-next)]
	}
}

func (w *world) coordinate(m *machine) {
	if !w.reachesMajority(m) {
		return
	}
	next, _ := election.Decide(election.View{State: m.state, Reports: m.reports, Overdue: w.random.IntN(4) == 0})
	for id, r := range m.reports {
		// Raft adds a voter only if it responds under that identity.
		responds := r != nil && r.Identity == w.machines[id].identity
		if next == nil && responds && r.Identity != m.state.Members[id] {
			next = new(m.state.Admit(id, r.Identity))
		}
	}
	if next != nil && next.Version == w.latest().Version+1 {
		w.states = append(w.states, *next)
		m.state = *next
	}
}

// replicate advances a follower's connection by one stage.
func (w *world) replicate(m *machine) {
	r := &m.redis
	if r.upstream == election.None {
		return
	}
	p := w.machines[r.upstream]
	accepted := p.redis.primary && p.redis.epoch == r.epoch && p.state.Members[m.id] == m.identity
	if !accepted || !w.linked(m, p) || p.unresolved {
		r.connected, r.loading = false, false // a load that fails leaves Redis empty
		return
	}
	if m.slow || r.refused.Known() || m.disk == election.DiskFailing || p.disk == election.DiskFailing {
		return
	}

	source := p.redis.log
	switch {
	case r.loading:
		r.log = source
		r.loading = false
	case !r.connected && !m.version.CopiesFrom(p.version):
		w.connectWithoutCopy(m, p)
	case !r.connected:
		r.connected = true
		r.needsCopy = false
		delete(p.redis.acked, m.id)
		m.member.Connected(p.redis.position())
		if !isPrefix(r.log, source) || w.random.IntN(3) == 0 {
			r.log = nil
			r.loading = true
		}
	case isPrefix(r.log, source):
		r.log = source[:len(source)-w.random.IntN(len(source)-len(r.log)+1)/2]
		p.redis.acked[m.id] = len(r.log)
	default:
		r.connected = false
	}
}

// serveClient acknowledges what a primary's followers have confirmed, and takes another write.
func (w *world) serveClient(m *machine) {
	r := &m.redis
	if !r.primary || m.member.Report().Role != election.Serving || m.disk.OfDisk() {
		return
	}
	length := w.confirmed(r)
	if w.broken == waitForMajority {
		length = len(r.log)
	}
	w.acknowledged(r.epoch, r.log[:length], w.states)
	if len(r.log)-length < 4 && !r.draining {
		w.write(r, election.Position{ElectionEpoch: r.epoch, Counter: r.position().Counter + 1})
	}
}

func (w *world) start(m *machine) {
	if w.broken == rememberEpoch {
		m.record.State = w.states[0]
	}
	m.member = election.NewMember(m.id, m.identity, w.name(), m.record)
	m.state = m.record.State
	m.reports = make([]*election.Report, len(m.state.Members))
}

// restartRedis starts Redis from its append-only file, as a replica of nothing.
func (w *world) restartRedis(m *machine) {
	runID := w.name()
	if w.broken == distrustCrashed {
		runID = "always the same"
	}
	m.redis = redis{runID: runID, log: m.redis.log, upstream: election.None}
	if m.member != nil && w.broken == distrustCrashed {
		m.member.Doubt()
	}
}

// The faults. Each may strike between any two steps.

// killKorvet leaves Redis running, but nothing reaches it any more.
func (w *world) killKorvet(m *machine) {
	m.member = nil
	m.redis.upstream = election.None
	m.redis.loading = false
}

func (w *world) crashRedis(m *machine) {
	m.redis.log = m.redis.log[:max(len(m.redis.log)-w.random.IntN(8), 0)]
	w.restartRedis(m)
	m.redis.needsCopy = true
}

func (w *world) crashMachine(m *machine) {
	w.killKorvet(m)
	w.crashRedis(m)
}

func (w *world) loseDisk(m *machine) {
	m.redis.log = nil
	w.crashMachine(m)
	m.record = election.Record{State: w.states[0]}
	if w.broken != renewIdentity {
		m.identity = w.name()
	}
}

// stop takes the steps of a graceful stop, or only the first of them.
func (w *world) stop(m *machine) {
	if m.member != nil {
		m.member.Leave()
		for range w.random.IntN(6) {
			w.step(m)
		}
		w.sendReports(m)
	}
	w.killKorvet(m)
	w.restartRedis(m)
}

// cutOff cuts some of a machine's links, each in one direction or in both.
func (w *world) cutOff(m *machine) {
	for _, other := range w.machines {
		w.cut[m.id][other.id] = other != m && w.random.IntN(5) > 0
		w.cut[other.id][m.id] = other != m && w.random.IntN(5) > 0
	}
}

func (w *world) hangDisk(m *machine) { m.disk = election.DiskFailing }

func (w *world) fillDisk(m *machine) { m.disk = election.DiskFull }

func (w *world) slowDown(m *machine) { m.slow = true }

// moveAway restarts a machine at an address that the others cannot resolve yet. Its own connections work.
func (w *world) moveAway(m *machine) {
	w.stop(m)
	w.start(m)
	m.unresolved = true
}

func (w *world) strike(m *machine) {
	faults := []func(*machine){
		w.killKorvet, w.crashRedis, w.crashMachine, w.loseDisk, w.stop, w.cutOff, w.cutOff,
		w.hangDisk, w.fillDisk, w.slowDown, w.moveAway,
	}
	faults[w.random.IntN(len(faults))](m)
}

func (w *world) heal(m *machine) {
	m.disk = ""
	m.slow = false
	m.unresolved = false
	for _, other := range w.machines {
		w.cut[m.id][other.id], w.cut[other.id][m.id] = false, false
	}
	if m.member == nil {
		w.start(m)
	}
}
