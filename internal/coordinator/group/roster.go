package group

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// rosterMember is a pointer to a type that embeds member. The type may override member's methods.
type rosterMember interface {
	comparable
	common() *member
	reconciledTo(epoch int32) bool
	replaceable() bool
	checkOffsetEpoch(epoch int32) error
	encode() []byte
}

// roster holds the members of a consumer group or a streams group. In both, the coordinator computes a target for each
// member (epochs), and each member converges on it through its heartbeats (ownership).
type roster[M rosterMember] struct {
	epochs
	members map[string]M
	static  map[string]M // by instance id
	owners  ownership
	timers  timers

	state State
	since time.Time

	unsaved unsaved
}

func newRoster[M rosterMember](now time.Time) roster[M] {
	return roster[M]{members: map[string]M{}, static: map[string]M{}, owners: ownership{}, state: Empty, since: now}
}

func (r *roster[M]) size() int { return len(r.members) }

func (r *roster[M]) deadline() time.Time { return r.timers.due }

// abandon does nothing, because no request waits in these protocols.
func (r *roster[M]) abandon(*Effects) {}

func (r *roster[M]) add(m M) {
	c := m.common()
	r.members[c.id] = m
	if c.instance != "" {
		r.static[c.instance] = m
	}
	r.unsaved.member(c.id)
}

// drop removes a member and releases its partitions. The caller raises the epoch.
func (r *roster[M]) drop(m M) {
	c := m.common()
	r.owners.set(c, nil, nil)
	delete(r.members, c.id)
	if r.static[c.instance] == m {
		delete(r.static, c.instance)
	}
	r.unsaved.remove(c.id)
}

// admit adds a joining member and returns it. If a static member has its instance id, that member takes the new member
// id instead. It keeps everything else, including its partitions, but restarts at epoch 0.
func (r *roster[M]) admit(newcomer M) M {
	holder, replaces := r.static[newcomer.common().instance]
	if !replaces {
		r.add(newcomer)
		return newcomer
	}

	c := holder.common()
	delete(r.members, c.id)
	r.unsaved.remove(c.id)

	c.id = newcomer.common().id
	c.epoch, c.previousEpoch = 0, 0
	c.deadlines = deadlines{}
	r.add(holder)
	return holder
}

// pause keeps a static member's assignment until its session ends. Partitions that it was revoking are released.
func (r *roster[M]) pause(m *member) {
	m.epoch = staticLeaveEpoch
	m.rebalanceDeadline = time.Time{}
	r.owners.set(m, m.assigned, nil)
	r.unsaved.member(m.id)
}

// expired returns the members past a deadline, sorted by id, and recomputes the group's next deadline.
func (r *roster[M]) expired(now time.Time) []M {
	if r.timers.due.IsZero() || now.Before(r.timers.due) {
		return nil
	}

	var late []M
	r.timers.due = time.Time{}
	for _, m := range r.members {
		d := m.common().deadline()
		if !d.IsZero() && !now.Before(d) {
			late = append(late, m)
		} else {
			r.timers.due = earlier(r.timers.due, d)
		}
	}
	slices.SortFunc(late, compareMembers)
	return late
}

// progress returns the state that follows from the epochs of the group and its members.
func (r *roster[M]) progress() State {
	switch {
	case len(r.members) == 0:
		return Empty
	case r.targetsOutdated():
		return Assigning
	}

	for _, m := range r.members {
		if !m.reconciledTo(r.assignmentEpoch) {
			return Reconciling
		}
	}
	return Stable
}

// enter sets the group's state.
func (r *roster[M]) enter(state State, now time.Time) {
	if state != r.state {
		r.state, r.since = state, now
	}
	if state == Empty {
		r.timers.due = time.Time{}
	}
}

// sorted lists the members in the order of their ids.
func (r *roster[M]) sorted() []M { return slices.SortedFunc(maps.Values(r.members), compareMembers) }

func compareMembers[M rosterMember](a, b M) int { return cmp.Compare(a.common().id, b.common().id) }
