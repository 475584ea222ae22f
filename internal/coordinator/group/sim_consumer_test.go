package group

import (
	"errors"
	"fmt"
	"testing"
	"time"
)

// simTopics are topics of simPartitions partitions in all.
func simTopics() *testImage { return &testImage{topics: topicsOf(simPartitions-2, 2)} }

// enableConsumerProtocol adds topics and the consumer protocol's settings to a simulation. It is idempotent.
func enableConsumerProtocol(w *simulation) {
	if w.img != nil {
		return
	}
	w.img = simTopics()
	w.set.ConsumerSession, w.set.ConsumerHeartbeat = 10*time.Second, 3*time.Second
	w.set.ConsumerMaxSize = simMaxSize
	w.set.Assignors = []string{UniformAssignor, RangeAssignor}
	w.set.Migration = Bidirectional
	if w.chance(2) {
		w.set.AssignmentInterval = time.Second
	}
}

// changeTopics creates, deletes or recreates the second topic. If the topics are frozen, it only changes the view's
// version.
func (w *simulation) changeTopics() {
	img := w.img.(*testImage)
	if img.frozen {
		w.img = &testImage{topics: img.topics, version: img.version + 1, frozen: true}
		return
	}
	t := Topic{Name: "t001", ID: topicID(10 + int(img.version)), Partitions: 2}
	if _, exists := img.Topic(t.Name); exists && w.chance(2) {
		w.img = img.without(t.Name)
	} else {
		w.img = img.with(t)
	}
	w.logf("topics are %v", w.img.All())
}

// restoreTopics brings the second topic back.
func (w *simulation) restoreTopics() {
	if _, exists := w.img.Topic("t001"); !exists {
		w.changeTopics()
	}
}

// reader is a client that tracks the partitions that it consumes.
type reader interface {
	simMember
	memberID() string
	ownedPartitions() partitionSet
	// lapsed points to whether it was removed from the group since its last assignment. Other members may then own its
	// partitions before it finds out.
	lapsed() *bool
}

// checkReaders checks that no partition is consumed by two members.
func (w *simulation) checkReaders() {
	owners := map[topicPartition]reader{}
	for _, m := range w.members {
		r := m.(reader)
		if !w.isMember(r.memberID()) {
			*r.lapsed() = true
		}
		if !r.alive() || *r.lapsed() {
			continue
		}
		r.ownedPartitions().each(func(tp topicPartition) bool {
			if other := owners[tp]; other != nil {
				w.failf("%v-%d is read by %v and %v", tp.topic, tp.partition, other, r)
			}
			owners[tp] = r
			return true
		})
	}
}

func (w *simulation) isMember(id string) bool {
	switch g := w.g.m.(type) {
	case *streamsGroup:
		return g.members[id] != nil
	case *consumerGroup:
		return g.members[id] != nil
	case *classicGroup:
		return g.byID[id] != nil
	}
	return false
}

// partitionNumbers numbers partitions across both topics. Partitions of deleted topics are 255.
func partitionNumbers(w *simulation, s partitionSet) []byte {
	var list []byte
	s.each(func(tp topicPartition) bool {
		t, exists := w.img.ByID(tp.topic)
		switch {
		case !exists:
			list = append(list, 255)
		case t.Name == "t000":
			list = append(list, byte(tp.partition))
		default:
			list = append(list, byte(tp.partition)+simPartitions-2)
		}
		return true
	})
	return list
}

// simConsumer is a client of the consumer protocol.
type simConsumer struct {
	w              *simulation
	name, instance string
	rebalance      time.Duration
	regexp         bool
	assignor       string

	dead         bool
	id           string
	epoch        int32
	held         partitionSet // the partitions that it consumes
	desired      partitionSet // its latest assignment
	acknowledged bool         // the coordinator has acknowledged held
	full         bool         // the next heartbeat carries all fields, as after a lost response
	waits        bool
	sent         Ticket
	timeoutAt    time.Time
	due          time.Time
	silent       time.Time
	superseded   bool
	out          bool
	tooLarge     bool // the group exceeded its maximum size when the heartbeat was sent
}

func newSimConsumer(w *simulation) *simConsumer {
	enableConsumerProtocol(w)
	m := &simConsumer{
		w: w, name: fmt.Sprint("consumer", len(w.members)), rebalance: w.between(5*time.Second, 30*time.Second),
		regexp: w.chance(2),
	}
	m.id = m.name + "-" + w.set.NewID()
	if w.chance(3) {
		m.instance = "instance" + m.name
	}
	return m
}

func (m *simConsumer) String() string                { return fmt.Sprintf("%s(%s e%d)", m.name, m.instance, m.epoch) }
func (m *simConsumer) alive() bool                   { return !m.dead }
func (m *simConsumer) memberID() string              { return m.id }
func (m *simConsumer) ownedPartitions() partitionSet { return m.held }
func (m *simConsumer) lapsed() *bool                 { return &m.out }
func (m *simConsumer) holds() (int32, []byte)        { return m.epoch, partitionNumbers(m.w, m.held) }

func (m *simConsumer) act(w *simulation) {
	w.checkReaders()
	if w.calm {
		w.restoreTopics()
	}
	if m.dead || w.now.Before(m.silent) && !w.calm {
		return
	}
	if w.chance(5) {
		m.commit(w)
	}
	if m.waits && w.now.After(m.timeoutAt) {
		m.waits, m.full = false, true
	}
	if !m.waits && (w.calm || w.chance(3)) && !m.held.equal(m.desired) {
		m.held, m.acknowledged, m.due = m.desired, false, w.now
	}
	if !m.waits && !w.now.Before(m.due) {
		m.beat(w)
	}
}

// commit attempts a commit, which must fail for a replaced member.
func (m *simConsumer) commit(w *simulation) {
	err := w.g.CheckCommit(w.now, MemberRef{MemberID: m.id, InstanceID: m.instance, Generation: m.epoch}, true)
	if err == nil && m.epoch > 0 && w.checks.fenced[m.id] {
		w.failf("%v committed although it is fenced", m)
	}
}

func (m *simConsumer) beat(w *simulation) {
	req := HeartbeatRequest{
		MemberID: m.id, Epoch: m.epoch, InstanceID: m.instance, Rebalance: -time.Millisecond,
		Client: Client{ID: m.name},
	}
	if m.assignor != "" {
		req.Assignor = &m.assignor
	}
	if m.epoch == 0 || m.full || w.chance(10) {
		m.fillSubscription(&req)
	}
	if req.Topics != nil || !m.acknowledged || w.chance(4) {
		owned := append([]TopicPartitions{}, m.held...)
		req.Owned = &owned
	}
	m.send(w, req)
}

// fillSubscription adds the subscription, either by name or by an equivalent regular expression.
func (m *simConsumer) fillSubscription(req *HeartbeatRequest) {
	topics, re := []string{"t001", "t000"}, ""
	if m.regexp {
		topics, re = nil, "t00[01]"
	}
	req.Topics, req.Regexp, req.Rebalance = &topics, &re, m.rebalance
}

func (m *simConsumer) send(w *simulation, req HeartbeatRequest) {
	m.tooLarge = w.g.Size() > simMaxSize
	m.waits, m.sent, m.timeoutAt = true, w.ticket(m), w.now.Add(4*time.Second)
	w.logf("%v heartbeat #%d, has %v", m, m.sent, partitionNumbers(w, m.held))
	var out Effects
	w.g.ConsumerHeartbeat(w.now, w.img, req, m.sent, &out)
	w.apply(&out)
}

func (m *simConsumer) onResponse(w *simulation, to Ticket, a any) {
	resp := a.(HeartbeatResponse)
	if to != m.sent || m.dead || !m.waits {
		return
	}
	m.waits = false
	w.logf("%v #%d: %v epoch %d, %v", m, to, resp.Err, resp.Epoch, resp.Assignment)
	if resp.Err != nil {
		m.fail(w, resp.Err)
		return
	}
	if m.epoch == 0 {
		w.recordMemberID(m.instance, m.id)
	}
	m.full, m.acknowledged, m.epoch, m.due = false, true, resp.Epoch, w.now.Add(resp.Interval)
	if resp.Assignment != nil {
		m.desired, m.out = *resp.Assignment, false
		m.held = m.held.union(m.desired)
	}
}

func (m *simConsumer) fail(w *simulation, err error) {
	m.due = w.now.Add(time.Second)
	switch {
	case errors.Is(err, ErrCoordinatorUnavailable):
		m.full = true
	case errors.Is(err, ErrFencedInstance):
		if !m.superseded {
			w.failf("%v is fenced, but was not replaced", m)
		}
		m.die()
	case errors.Is(err, ErrFencedMemberEpoch), errors.Is(err, ErrUnknownMember), errors.Is(err, ErrNotFound):
		m.held, m.desired, m.epoch = nil, nil, 0
	case errors.Is(err, ErrUnreleasedInstance), errors.Is(err, ErrGroupFull),
		errors.Is(err, ErrUnsupportedMigration) && m.tooLarge:
		m.due = w.now.Add(3 * time.Second)
	default:
		w.failf("%v: %v", m, err)
	}
}

func (m *simConsumer) die() { m.dead, m.held, m.desired = true, nil, nil }

func (m *simConsumer) leave(w *simulation) { m.leaveWith(w, leaveEpoch) }

func (m *simConsumer) leaveWith(w *simulation, epoch int32) {
	if m.dead {
		return
	}
	w.logf("%v leaves (%d)", m, epoch)
	m.die()
	m.send(w, HeartbeatRequest{MemberID: m.id, InstanceID: m.instance, Epoch: epoch, Rebalance: -time.Millisecond})
}

func (m *simConsumer) disturb(w *simulation) {
	if m.dead {
		return
	}
	switch w.rng.IntN(9) {
	case 0:
		w.logf("%v crashes", m)
		m.die()
	case 1:
		m.silent = w.now.Add(w.between(0, 20*time.Second))
		w.logf("%v is silent until %v", m, m.silent.Sub(epoch))
	case 2:
		m.leave(w)
	case 3:
		m.regexp, m.full = !m.regexp, true
	case 4:
		m.assignor = w.set.Assignors[w.rng.IntN(2)]
	case 5:
		w.changeTopics()
	case 6:
		m.replace(w)
	case 7:
		m.waits, m.full = false, true // the response is lost
	case 8:
		m.epoch = max(0, m.epoch-int32(w.rng.IntN(3))) // it loses its epoch and its partitions
		m.held, m.desired, m.full = nil, nil, true
	}
}

// replace starts another process of a static member, after the old one has crashed or left temporarily.
func (m *simConsumer) replace(w *simulation) {
	if m.instance == "" || w.living() >= simMaxSize {
		return
	}
	if w.chance(3) {
		m.die()
	} else {
		m.leaveWith(w, staticLeaveEpoch)
	}
	next := newSimConsumer(w)
	next.instance = m.instance
	w.logf("%v replaces %v", next, m)
	w.members = append(w.members, next)
}

func TestConsumerGroupInvariantsHoldInSimulation(t *testing.T) {
	simulate(t, func(w *simulation) simMember { return newSimConsumer(w) })
}
