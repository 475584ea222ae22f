package group

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// unsaved tracks the changes since the group was last saved.
type unsaved struct {
	last    rosterRecord    // as it was saved
	group   bool            // another field of the group record has changed
	members map[string]bool // by member id
	removed map[string]bool
}

func (u *unsaved) member(id string) {
	if u.members == nil {
		u.members = make(map[string]bool)
	}
	u.members[id] = true
	delete(u.removed, id)
}

func (u *unsaved) remove(id string) {
	if u.removed == nil {
		u.removed = make(map[string]bool)
	}
	u.removed[id] = true
	delete(u.members, id)
}

// rosterRecord is a roster's part of the group record.
type rosterRecord struct {
	SinceMs         int64 `json:"since_ms"` // Unix ms
	Epoch           int32 `json:"epoch"`
	AssignmentEpoch int32 `json:"assignment_epoch"`
}

func (r *roster[M]) record() rosterRecord {
	return rosterRecord{SinceMs: r.since.UnixMilli(), Epoch: r.epoch, AssignmentEpoch: r.assignmentEpoch}
}

// recordChanged reports whether the group record must be saved.
func (r *roster[M]) recordChanged() bool { return r.unsaved.group || r.unsaved.last != r.record() }

// changed reports whether anything must be saved.
func (r *roster[M]) changed() bool {
	return r.recordChanged() || len(r.unsaved.members) > 0 || len(r.unsaved.removed) > 0
}

// save emits the unsaved changes. If groupRecord is nil, the stored one is kept.
func (r *roster[M]) save(groupRecord []byte, out *Effects) {
	changes := &Changes{
		Generation: r.epoch,
		Group:      groupRecord,
		Members:    make(map[string][]byte, len(r.unsaved.members)),
		Gone:       slices.Sorted(maps.Keys(r.unsaved.removed)),
	}
	for id := range r.unsaved.members {
		changes.Members[id] = r.members[id].encode()
	}

	r.unsaved = unsaved{last: r.record()}
	out.save(changes)
}

// restore fills an empty roster from a stored group. decode turns a member's record into the member.
func (r *roster[M]) restore(record rosterRecord, st Stored, decode func(id string, text []byte) (M, error)) error {
	r.epoch, r.assignmentEpoch = record.Epoch, record.AssignmentEpoch

	for _, id := range slices.Sorted(maps.Keys(st.Members)) {
		m, err := decode(id, st.Members[id])
		if err != nil {
			return fmt.Errorf("decode member %q: %w", id, err)
		}
		r.add(m)

		// If Redis has lost some saves, two records can claim a partition. The second member must wait for it.
		c := m.common()
		free := r.owners.freeFor(c)
		if c.state == memberStable && !c.assigned.each(free) {
			c.state = memberUnreleased
		}
		r.owners.set(c, c.assigned.filter(free), c.revoking.filter(free))
	}

	r.state, r.since = r.progress(), time.UnixMilli(record.SinceMs)
	r.unsaved = unsaved{last: record}
	return nil
}

// rosterMemberRecord is the stored form of a member.
type rosterMemberRecord struct {
	InstanceID    string      `json:"instance_id,omitempty"`
	ClientID      string      `json:"client_id"`
	ClientHost    string      `json:"client_host"`
	Rack          string      `json:"rack,omitempty"`
	RebalanceMs   int64       `json:"rebalance_ms"`
	Epoch         int32       `json:"epoch"`
	PreviousEpoch int32       `json:"previous_epoch"`
	State         memberState `json:"state"`
	assignmentRecord
}

func (m *member) record() rosterMemberRecord {
	return rosterMemberRecord{
		InstanceID: m.instance, ClientID: m.client.ID, ClientHost: m.client.Host, Rack: m.rack,
		RebalanceMs: m.rebalance.Milliseconds(), Epoch: m.epoch, PreviousEpoch: m.previousEpoch, State: m.state,
		assignmentRecord: m.assignment.record(),
	}
}

func (l *rosterMemberRecord) member(id string) member {
	return member{
		id: id, instance: l.InstanceID, client: Client{ID: l.ClientID, Host: l.ClientHost}, rack: l.Rack,
		rebalance: time.Duration(l.RebalanceMs) * time.Millisecond,
		epoch:     l.Epoch, previousEpoch: l.PreviousEpoch, state: l.State, assignment: l.assignment(),
	}
}

// assignmentRecord is the stored form of an assignment.
type assignmentRecord struct {
	Target   partitionSet `json:"target,omitempty"`
	Assigned partitionSet `json:"assigned,omitempty"`
	Revoking partitionSet `json:"revoking,omitempty"`
}

func (a *assignment) record() assignmentRecord {
	return assignmentRecord{Target: a.target, Assigned: a.assigned, Revoking: a.revoking}
}

func (l *assignmentRecord) assignment() assignment {
	return assignment{target: l.Target, assigned: l.Assigned, revoking: l.Revoking}
}
