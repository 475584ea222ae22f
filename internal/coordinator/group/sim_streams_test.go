package group

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/coordinator/streams"
)

func TestStreamsGroupInvariantsHoldInSimulation(t *testing.T) {
	simulate(t, func(w *simulation) simMember {
		if w.img == nil {
			w.img = &testImage{topics: topicsOf(simPartitions, simPartitions)}
			w.set.Streams = StreamsSettings{
				Session: 20 * time.Second, Heartbeat: 2 * time.Second, InitialDelay: w.set.InitialDelay,
				AssignmentInterval: w.between(0, 2*time.Second), MaxSize: 100,
			}
		}

		m := &simThread{}
		if w.chance(3) {
			m.instance = w.set.NewID()
		}
		m.restart(w)
		return m
	})
}

// simThread is a thread of Kafka Streams. It takes a while to follow an assignment, and reports its tasks only when they
// have changed or a heartbeat has failed.
type simThread struct {
	id, instance, process string
	epoch                 int32
	held, desired         streams.Assignment
	reports               bool

	next    time.Time
	waiting Ticket // 0: no heartbeat is on the way
	deaf    bool   // the next response is lost
	lapsed  bool   // it was removed from the group, and has not found out
	dead    bool
}

func (m *simThread) String() string { return m.id + " in " + m.process }
func (m *simThread) alive() bool    { return !m.dead }

func (m *simThread) holds() (generation int32, partitions []byte) {
	for _, task := range m.held.Active {
		partitions = append(partitions, byte(task.Partition))
	}
	return m.epoch, partitions
}

func (m *simThread) restart(w *simulation) {
	*m = simThread{id: w.set.NewID(), instance: m.instance, process: fmt.Sprint("p", w.rng.IntN(3))}
}

func (m *simThread) act(w *simulation) {
	w.checkThreads()
	if m.dead || m.waiting != 0 || w.now.Before(m.next) {
		return
	}

	follows := slices.Equal(m.held.Active, m.desired.Active) && slices.Equal(m.held.Standby, m.desired.Standby)
	if !follows && (m.reports || w.chance(2)) {
		m.held = m.desired
		m.reports = true
		w.checkThreads()
	}
	m.commit(w)
	m.send(w, m.epoch)
}

// commit checks that a member can commit for what it runs, whichever epoch it has last heard of.
func (m *simThread) commit(w *simulation) {
	ref := MemberRef{MemberID: m.id, Generation: m.epoch}
	for _, task := range m.held.Active {
		err := errors.Join(w.g.CheckTxnCommit(w.now, ref), w.g.CheckPartition(ref, "t000", task.Partition))
		if err != nil && !m.lapsed {
			w.failf("%v cannot commit for %v: %v", m, task, err)
		}
	}
}

func (m *simThread) send(w *simulation, epoch int32) {
	req := threadBeat(m.id, epoch, m.process).static(m.instance)
	if m.reports {
		req.Streams.Owned = &m.held
	}
	w.logf("%v sends epoch %d, %v", m, epoch, req.Streams.Owned)
	m.reports = false
	m.waiting = w.ticket(m)

	var out Effects
	w.g.StreamsHeartbeat(w.now, w.img, req, m.waiting, &out)
	w.apply(&out)
}

func (m *simThread) onResponse(w *simulation, to Ticket, a any) {
	if to != m.waiting {
		return
	}
	r := a.(HeartbeatResponse)
	m.waiting = 0

	switch {
	case m.deaf, errors.Is(r.Err, ErrLoading), errors.Is(r.Err, ErrCoordinatorUnavailable), errors.Is(r.Err, ErrUnreleasedInstance):
		m.deaf = false
		m.reports = true
	case errors.Is(r.Err, ErrUnknownMember), errors.Is(r.Err, ErrFencedMemberEpoch), errors.Is(r.Err, ErrFencedInstance):
		m.epoch = joinEpoch
		m.held, m.desired = streams.Assignment{}, streams.Assignment{}
	case r.Err != nil:
		w.failf("%v: %v", m, r.Err)
	default:
		w.logf("%v gets epoch %d, %v", m, r.Epoch, r.Streams.Assigned)
		m.lapsed = m.lapsed && m.epoch != joinEpoch
		m.epoch = r.Epoch
		m.next = w.now.Add(r.Interval)
		if r.Streams.Assigned != nil {
			m.desired = *r.Streams.Assigned
		}
	}
}

func (m *simThread) disturb(w *simulation) {
	switch n := w.rng.IntN(8); {
	case m.dead:
	case n == 0:
		m.dead = true
	case n == 1:
		m.leave(w)
	case n == 2:
		m.next = w.now.Add(w.between(0, 30*time.Second))
	case n == 3:
		w.set.Streams.Standbys = w.rng.IntN(3)
	case n == 4 && m.instance != "":
		m.send(w, staticLeaveEpoch)
		m.restart(w)
	default:
		m.deaf = true
	}
}

func (m *simThread) leave(w *simulation) {
	if !m.dead {
		m.dead = true
		m.send(w, leaveEpoch)
	}
}

// checkThreads checks that no task is active twice, and that no process has a task twice.
func (w *simulation) checkThreads() {
	type place struct {
		process string // empty: anywhere
		task    streams.Task
	}
	holders := map[place]*simThread{}
	claim := func(m *simThread, process string, tasks []streams.Task) {
		for _, task := range tasks {
			if other := holders[place{process, task}]; other != nil {
				w.failf("%v and %v both have %v", other, m, task)
			}
			holders[place{process, task}] = m
		}
	}

	for _, one := range w.members {
		m := one.(*simThread)
		m.lapsed = m.lapsed || !w.isMember(m.id)
		if !m.dead && !m.lapsed {
			claim(m, "", m.held.Active)
			claim(m, m.process, m.held.Active)
			claim(m, m.process, m.held.Standby)
		}
	}
}
