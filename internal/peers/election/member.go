package election

// Record is the part of a Member that is kept on disk.
type Record struct {
	// State is the newest that the member has seen, so that it never follows an older primary again.
	State State `json:"state"`
	// CompleteRun is the run id of the Redis process that is known to have every write that the member has confirmed.
	CompleteRun string `json:"completeRun,omitempty"`
	// StoppedAt is the position at which a complete member stopped confirming writes. A Redis that starts with it is
	// complete too. It is zero while the member may confirm writes.
	StoppedAt Position `json:"stoppedAt,omitzero"`
}

// Server is what a member has last read from its Redis.
type Server struct {
	RunID    string
	Position Position
	Offset   int64
}

// Action is the kind of a Step.
type Action int

// The actions.
const (
	Rest    Action = iota // nothing is to be done
	Save                  // write Step.Record to disk
	Detach                // make Redis a replica of nothing
	Follow                // make Redis a replica of Step.Primary, for as long as that is the primary of Step.ElectionEpoch
	Promote               // make Redis a primary, write Step.ElectionEpoch to it, and then accept replicas
	Confirm               // wait until a majority of the servers have that epoch
)

// Step is one thing that a member must do.
type Step struct {
	Action        Action
	Record        Record
	ElectionEpoch int64
	Primary       int
}

// Member decides what one machine's Redis does. Its caller carries out the step that Next returns, and reports the
// outcome before it asks again. It is not safe for concurrent use.
type Member struct {
	index    int
	identity string
	boot     string
	record   Record

	server  Server
	role    Role
	leaving bool
	// goal is the primary's position when this run of Redis began to follow it. It is zero until then.
	goal Position
}

// NewMember returns the member at a position in the list of peers. boot must differ for each start of korvet.
func NewMember(index int, identity, boot string, record Record) *Member {
	return &Member{index: index, identity: identity, boot: boot, record: record}
}

// Observe takes in a new reading of Redis.
func (m *Member) Observe(s Server) {
	if s.RunID != m.server.RunID {
		m.Doubt()
	}
	m.server = s
}

// Doubt records that Redis may not be in the role that it was given, as after a step that failed.
func (m *Member) Doubt() {
	m.role = Unknown
	m.goal = Position{}
}

// Connected takes in the position that the primary had when Redis connected to it. The primary then had everything that
// the member had confirmed before.
func (m *Member) Connected(primary Position) {
	if m.role == Following {
		m.goal = primary
	}
}

// Leave makes the member detach its Redis for good.
func (m *Member) Leave() { m.leaving = true }

// Next returns the next step, given the newest state that is known. Observe must have been called.
func (m *Member) Next(state State) Step {
	// A delayed message must not take the member back to a primary that it has already voted to replace.
	if state.Version < m.record.State.Version {
		state = m.record.State
	}

	// Redis is detached before the new election epoch is saved, and reports carry only what is saved. So by the time a
	// vote is counted, its Redis confirms nothing for the old primary, and its position is final.
	wanted := m.wantedRole(state)
	sameRole := m.role == wanted || (m.role == Serving && wanted == Promoted)
	keepsRole := sameRole && state.ElectionEpoch == m.record.State.ElectionEpoch
	if m.role != Detached && !keepsRole {
		return Step{Action: Detach}
	}

	// The vote reaches the disk before the member acts on it. After a crash, a member that had forgotten its vote could
	// follow the old primary again, and give it a majority for writes that the new one lacks.
	if record := m.wantedRecord(state, wanted); !record.equal(m.record) {
		return Step{Action: Save, Record: record}
	}

	step := Step{ElectionEpoch: state.ElectionEpoch, Primary: state.Primary()}
	switch {
	case m.role == Detached && wanted == Following:
		step.Action = Follow
	case m.role == Detached && wanted == Promoted:
		step.Action = Promote
	case m.role == Promoted:
		// The winner serves only once a majority have its election epoch. Until then, a later election could choose a
		// server with other unconfirmed writes, and records that this one had served would disappear.
		step.Action = Confirm
	}
	return step
}

// Done records that a step has succeeded. after is a reading of Redis that was taken after the step.
func (m *Member) Done(step Step, after Server) {
	switch step.Action {
	case Save:
		m.record = step.Record
	case Detach:
		m.role = Detached
		m.goal = Position{}
	case Follow:
		m.role = Following
	case Promote:
		m.role = Promoted
	case Confirm:
		m.role = Serving
	}
	m.Observe(after)
}

// Report describes the member. The caller adds Fault, Complaint and Vitals.
func (m *Member) Report() Report {
	return Report{
		Identity: m.identity, Run: m.run(), State: m.record.State, Role: m.role,
		Position: m.server.Position, Offset: m.server.Offset, Complete: m.complete(), Leaving: m.leaving,
	}
}

func (m *Member) run() string { return m.boot + "/" + m.server.RunID }

func (m *Member) admitted(state State) bool { return state.Members[m.index] == m.identity }

func (m *Member) complete() bool {
	sameRun := m.record.CompleteRun == m.server.RunID
	return (sameRun && m.server.Position.HasData) || m.reached(m.record.StoppedAt)
}

// reached reports whether Redis is at or beyond a position that is set.
func (m *Member) reached(p Position) bool { return p.HasData && m.server.Position.Compare(p) >= 0 }

func (m *Member) wantedRole(state State) Role {
	primary := state.Primary()
	switch {
	case m.leaving || primary == None || !m.admitted(state):
		return Detached
	case primary != m.index:
		return Following
	case state.Winner.Run == m.run():
		return Promoted
	}
	return Detached // it has restarted since it was chosen, and may have lost data
}

// wantedRecord returns what must be on disk before the member goes on.
func (m *Member) wantedRecord(state State, wanted Role) Record {
	record := Record{State: state}
	if !m.admitted(state) { // another disk has stood in for this one
		return record
	}

	// Completeness belongs to one run of Redis. A crash can lose the end of the append-only file, and a member that
	// still counted as complete would then vouch for writes that it no longer has.
	isPrimary := m.role == Promoted || m.role == Serving
	if m.complete() || m.reached(m.goal) || (isPrimary && m.server.Position.HasData) {
		record.CompleteRun = m.server.RunID
	}

	// A detached Redis confirms nothing more, so a later run that has this position has lost nothing.
	if record.CompleteRun != "" && wanted == Detached {
		record.StoppedAt = m.server.Position
	}
	return record
}

func (r Record) equal(other Record) bool {
	return r.State.Version == other.State.Version && r.CompleteRun == other.CompleteRun && r.StoppedAt == other.StoppedAt
}
