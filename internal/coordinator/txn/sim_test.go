package txn

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/test/testseed"
)

const (
	simPartitions = 3
	simTimeoutMs  = 150
)

// sim runs producers that share a transactional id against two rival coordinators. Messages and writes are lost, delayed and
// repeated, and the clock jumps.
type sim struct {
	rnd      *rand.Rand
	nowMs    int64
	lastID   int64
	healed   bool
	inFlight []func()

	stored       []byte
	token        int
	coordinators [2]simCoordinator
	partitions   [simPartitions]map[int64]*simProducerState
	attempts     []*attempt

	timeline int
	restore  func() // returns to the last sync
	simOptions
}

type simOptions struct {
	losesWrites bool
	// These are planted faults.
	ignoreSerials, ignoreTimeline bool
}

// sync notes what the store and the partitions hold.
func (s *sim) sync() {
	stored := s.stored
	var partitions [simPartitions]map[int64]simProducerState
	for i, producers := range s.partitions {
		partitions[i] = map[int64]simProducerState{}
		for id, p := range producers {
			partitions[i][id] = simProducerState{p.epoch, p.serial, slices.Clip(slices.Clone(p.open))}
		}
	}
	records := map[*simRecord]simRecord{}
	for _, a := range s.attempts {
		for _, r := range a.records {
			records[r] = *r
		}
	}

	s.restore = func() {
		s.stored = stored
		for i, producers := range partitions {
			clear(s.partitions[i])
			for id, p := range producers {
				s.partitions[i][id] = &p
			}
		}
		for _, a := range s.attempts {
			for _, r := range a.records {
				*r = records[r]
			}
			a.sawCommitted = a.sawCommitted && a.records[0].committed // It may be lost, but only as a whole.
		}
	}
}

// cutPower loses all since the last sync. Only the producers go on.
func (s *sim) cutPower() {
	s.restore()
	s.inFlight = nil
	s.coordinators = [2]simCoordinator{}
	if !s.ignoreTimeline {
		s.timeline++
	}
}

type simCoordinator struct {
	token int // 0: not loaded
	state State
}

// simProducerState is what a partition keeps of a producer id.
type simProducerState struct {
	epoch  int16
	serial int64
	open   []*simRecord
}

type simRecord struct{ appended, committed bool }

// attempt is a transaction as its producer sees it.
type attempt struct {
	records                                 []*simRecord
	askedToCommit, sawCommitted, sawAborted bool
}

func onePartition(index int32) (p Participants) {
	p.AddPartition(uuid.Nil, index)
	return p
}

func (s *sim) fault(oneIn int) bool { return !s.healed && s.rnd.IntN(oneIn) == 0 }

func (s *sim) env() Env {
	return Env{NowMs: s.nowMs, NewProducerID: func() int64 { s.lastID++; return s.lastID }}
}

func (s *sim) send(deliver func()) {
	if !s.fault(20) {
		s.inFlight = append(s.inFlight, deliver)
	}
	if s.fault(10) {
		s.inFlight = append(s.inFlight, deliver)
	}
}

// deliverOne prefers the newest message, which leaves others behind for several transactions.
func (s *sim) deliverOne() {
	i := len(s.inFlight) - 1
	if i < 0 {
		return
	}
	if s.fault(6) {
		i = s.rnd.IntN(i + 1)
	}
	deliver := s.inFlight[i]
	s.inFlight = slices.Delete(s.inFlight, i, i+1)
	deliver()
}

// request follows the package's contract for callers.
func (s *sim) request(apply func(*State) error) (State, error) {
	c := &s.coordinators[0]
	if s.fault(30) {
		c = &s.coordinators[1]
	}
	if c.token == 0 {
		s.token++
		*c = simCoordinator{token: s.token}
		if err := json.Unmarshal(s.stored, &c.state); err != nil {
			panic(err)
		}
	}
	next, token := c.state, c.token
	next.Follow(fmt.Sprint(s.timeline))
	err := apply(&next)
	changed := next.Revision != c.state.Revision
	write := func() {
		if changed && token == s.token {
			s.stored, _ = json.Marshal(&next)
		}
	}
	if token != s.token || s.fault(30) {
		s.send(write)
		c.token = 0
		return State{}, ErrUnavailable
	}
	write()
	if c.state = next; next.Decided() && (changed || s.rnd.IntN(3) == 0) {
		s.sendMarkers(c)
	}
	return next, err
}

func (s *sim) sendMarkers(c *simCoordinator) {
	m, missing := c.state.Marker, map[int32]bool{}
	completeIfDone := func() {
		if len(missing) == 0 && c.state.Marker == m {
			c.state.Complete(s.env())
		}
	}
	for _, index := range c.state.Participants.Partitions[uuid.Nil] {
		missing[index] = true
		s.send(func() {
			s.mark(index, m)
			delete(missing, index)
			completeIfDone()
		})
	}
	completeIfDone()
}

func (s *sim) producerState(index int32, id int64) *simProducerState {
	if s.partitions[index][id] == nil {
		s.partitions[index][id] = &simProducerState{}
	}
	return s.partitions[index][id]
}

func (s *sim) ended(p *simProducerState, serial int64) bool {
	return !s.ignoreSerials && (serial < p.serial || serial == p.serial && p.open == nil)
}

func (s *sim) mark(index int32, m Marker) {
	p := s.producerState(index, m.Producer.ID)
	if s.ended(p, m.Serial) {
		return
	}
	for _, r := range p.open {
		r.committed = m.Commit
	}
	*p = simProducerState{epoch: max(p.epoch, m.Producer.Epoch), serial: m.Serial}
}

func (s *sim) appendRecord(index int32, from Producer, serial int64, r *simRecord) error {
	switch p := s.producerState(index, from.ID); {
	case from.Epoch < p.epoch:
		return ErrFenced
	case r.appended:
	case s.ended(p, serial):
		return ErrInvalidState
	default:
		r.appended = true
		*p = simProducerState{from.Epoch, serial, append(p.open, r)}
	}
	return nil
}

// simClient repeats its current request until it has a definite response.
type simClient struct {
	*sim
	version2 bool
	producer Producer
	call     int
	retry    func()
}

// ask makes serve the current request. Version 1 cannot tell a late request from one of the next transaction, so there
// requests arrive at once.
func (c *simClient) ask(serve func(respond func(State, error)), then func(State, error)) {
	c.call++
	call := c.call
	respond := func(s State, err error) {
		if call == c.call && !c.fault(10) && !errors.Is(err, ErrUnavailable) && !errors.Is(err, ErrConcurrent) {
			then(s, err)
		}
	}
	c.retry = func() { serve(respond) }
	if c.version2 {
		c.retry = func() { c.send(func() { serve(respond) }) }
	}
}

func (c *simClient) init(current Producer) {
	c.ask(func(respond func(State, error)) {
		respond(c.request(func(s *State) error { return s.Init(c.env(), current, simTimeoutMs) }))
	}, func(s State, err error) {
		if err != nil {
			c.init(NoProducer())
			return
		}
		c.begin(s.Producer)
	})
}

func (c *simClient) begin(p Producer) {
	c.producer = p
	a := &attempt{}
	c.attempts = append(c.attempts, a)
	c.produce(a)
}

func (c *simClient) produce(a *attempt) {
	p, index, r := c.producer, c.rnd.Int32N(simPartitions), &simRecord{}
	a.records = append(a.records, r)
	c.ask(func(respond func(State, error)) {
		s, err := c.request(func(s *State) error { return s.Add(c.env(), p, onePartition(index)) })
		if err != nil {
			respond(s, err)
			return
		}
		if c.losesWrites && !c.version2 && len(a.records) == 1 {
			c.sync()
		}
		c.send(func() { respond(s, c.appendRecord(index, p, s.Serial, r)) })
	}, func(_ State, err error) {
		if err == nil && c.rnd.IntN(2) == 0 {
			c.produce(a)
			return
		}
		c.end(a, err == nil && c.rnd.IntN(4) > 0)
	})
	if c.fault(10) { // abort with the batch in flight
		c.retry()
		if !a.askedToCommit && a == c.attempts[len(c.attempts)-1] {
			c.end(a, false)
		}
	}
}

func (c *simClient) end(a *attempt, commit bool) {
	p := c.producer
	a.askedToCommit = commit
	c.ask(func(respond func(State, error)) {
		respond(c.request(func(s *State) error { return s.End(c.env(), p, commit, c.version2) }))
	}, func(s State, err error) {
		a.sawCommitted, a.sawAborted = commit && err == nil, commit && (errors.Is(err, ErrInvalidState) || errors.Is(err, ErrInterrupted))
		if err != nil {
			c.init(p)
			return
		}
		c.begin(s.Producer)
	})
}

func (s *sim) tick() {
	_, _ = s.request(func(state *State) error { state.AbortIfOverdue(s.env()); return nil })
}

// simulate returns how many commits were acknowledged, or the first broken invariant.
func simulate(seed uint64, options simOptions) (commits int, err error) {
	s := &sim{rnd: rand.New(rand.NewPCG(seed, 0)), nowMs: 1e12, simOptions: options}
	s.stored, _ = json.Marshal(State{Revision: 1, Timeline: "0", Phase: Empty, Producer: Producer{Epoch: maxEpoch - int16(s.rnd.IntN(40))}, Previous: NoProducer()})
	for i := range s.partitions {
		s.partitions[i] = map[int64]*simProducerState{}
	}
	s.sync()
	clients := [2]simClient{{sim: s, version2: seed&1 == 0}, {sim: s, version2: seed&2 == 0}}
	clients[0].init(NoProducer())
	clients[1].init(NoProducer())
	for step := range 2000 {
		s.nowMs++
		switch active := step / 500 % 2; {
		case s.losesWrites && s.fault(60):
			s.sync()
		case s.losesWrites && s.fault(200):
			s.cutPower()
		case s.fault(100):
			s.nowMs += s.rnd.Int64N(4*simTimeoutMs) - 2*simTimeoutMs
		case s.fault(20):
			s.tick()
		case s.fault(200):
			clients[1-active].retry()
		case s.fault(3):
			clients[active].retry()
		default:
			s.deliverOne()
		}
	}
	s.healed = true
	for range 100 {
		s.nowMs += simTimeoutMs
		for s.tick(); len(s.inFlight) > 0; {
			s.deliverOne()
		}
	}
	return s.check()
}

func (s *sim) check() (commits int, err error) {
	for index, producers := range s.partitions {
		for id, p := range producers {
			if p.open != nil {
				return 0, fmt.Errorf("producer %d has a hanging transaction in partition %d", id, index)
			}
		}
	}
	for i, a := range s.attempts {
		committed := a.records[0].committed
		switch {
		case slices.ContainsFunc(a.records, func(r *simRecord) bool { return r.committed != committed }):
			return 0, fmt.Errorf("transaction %d is torn", i)
		case committed && (!a.askedToCommit || a.sawAborted):
			return 0, fmt.Errorf("transaction %d was aborted, but is visible", i)
		case a.sawCommitted && !committed:
			return 0, fmt.Errorf("transaction %d was committed, but is lost", i)
		case a.sawCommitted:
			commits++
		}
	}
	return commits, nil
}

func TestSimulatedTransactionsAreAtomicAndNeverHang(t *testing.T) {
	seeds, total := 300, 0
	if os.Getenv("KORVET_TEST_LONG") == "1" {
		seeds = 5000
	}
	for seed := range testseed.Range(seeds) {
		commits, err := simulate(seed, simOptions{losesWrites: seed&4 != 0})
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		total += commits
	}
	if total < 10*seeds {
		t.Errorf("only %d commits in %d runs", total, seeds)
	}
}

func TestSimulationFailsIfPartitionsIgnoreSerials(t *testing.T) {
	for seed := range uint64(20) {
		if _, err := simulate(seed, simOptions{ignoreSerials: true}); err != nil {
			return
		}
	}
	t.Error("late batches and repeated markers did no harm")
}

func TestSimulationFailsIfTheCoordinatorIgnoresLosses(t *testing.T) {
	for seed := range uint64(20) {
		if _, err := simulate(seed, simOptions{losesWrites: true, ignoreTimeline: true}); err != nil {
			return
		}
	}
	t.Error("lost writes did no harm")
}
