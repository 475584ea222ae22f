package peers

import (
	"cmp"
	"fmt"
	"net"
	"slices"

	"github.com/korvet-io/korvet/internal/peers/election"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

// Status describes a cluster as one member sees it.
type Status struct {
	Self    int            `json:"self"` // the member that says so
	Members []MemberStatus `json:"members"`
	Primary int            `json:"primary"` // election.None during an election
	// Epoch rises with each election, and Reason says why the latest was called.
	Epoch  int64  `json:"epoch"`
	Reason string `json:"reason,omitempty"`
	// LossEpoch is the latest epoch whose primary may have lacked acknowledged writes, or 0.
	LossEpoch int64 `json:"lossEpoch,omitempty"`
	// Tolerates is how many more machines may fail while writes go on.
	Tolerates int `json:"tolerates"`
	// Problem says why the primary cannot be used from this member. It is empty if it can.
	Problem string `json:"problem,omitempty"`
}

// Role says what a member does.
type Role string

// The roles of members.
const (
	RolePrimary     Role = "primary"
	RoleFollower    Role = "follower"    // it is in sync
	RoleCatchingUp  Role = "catching-up" // it follows, but is not in sync yet
	RoleWaiting     Role = "waiting"     // for an election, for its admission or for its Redis
	RoleUnreachable Role = "unreachable"
)

// MemberStatus describes one machine.
type MemberStatus struct {
	ID          int    `json:"id"`
	Address     string `json:"address"`
	Role        Role   `json:"role"`
	Coordinator bool   `json:"coordinator,omitempty"` // it leads Raft
	// Complete says that it has every write that it has confirmed. It is false after a crash until it has caught up.
	Complete  bool              `json:"complete"`
	Position  election.Position `json:"position"`
	LagBytes  int64             `json:"lagBytes"` // of the replication stream
	MaxMemory int64             `json:"maxMemory"`
	Labels    map[string]string `json:"labels,omitempty"`
	Problem   string            `json:"problem,omitempty"`
	// Mismatch says that Problem is a conflict of settings or data, which only an operator can resolve.
	Mismatch bool `json:"mismatch,omitempty"`
}

// InSync reports whether the member has the data and could take part in an election.
func (m *MemberStatus) InSync() bool { return m.Role == RolePrimary || m.Role == RoleFollower }

func (v *view) status(addresses []string) Status {
	s := Status{Self: v.self, Primary: v.state.Primary(), Epoch: v.state.Epoch, Reason: v.state.Reason, LossEpoch: v.state.LossEpoch}
	inSync := 0
	for id, address := range addresses {
		m := v.memberStatus(id, address)
		if m.InSync() {
			inSync++
		}
		s.Members = append(s.Members, m)
	}
	s.Tolerates = max(inSync-v.state.Majority(), 0)
	if !v.hasServingPrimary() {
		s.Problem = v.problem(s.Members)
	}
	return s
}

func (v *view) memberStatus(id int, address string) MemberStatus {
	m := MemberStatus{ID: id, Address: address, Role: RoleUnreachable}
	r := v.reports[id]
	if r == nil {
		m.Problem = cmp.Or(v.failures[id], errNoAnswer).Error()
		m.Mismatch = isMismatch(v.failures[id])
		return m
	}
	m.Coordinator = r.Coordinator
	m.Complete = r.Complete
	m.Position = r.Position
	m.MaxMemory = r.MaxMemory
	m.Labels = r.Labels
	m.Problem = r.Blocked
	if r.Fault != "" {
		m.Problem = "its Redis cannot be used: " + r.Fault
	}
	replica, listed := v.replica(address)
	m.LagBytes = replica.LagBytes
	current := r.State.Epoch == v.state.Epoch
	switch {
	case current && r.Role == election.Serving && r.Fault == "":
		m.Role = RolePrimary
	case !current || r.Role != election.Following:
		m.Role = RoleWaiting
	case listed && replica.Responding() && r.Complete && r.Fault == "" && r.Position.Epoch == v.state.Epoch:
		m.Role = RoleFollower
	default:
		m.Role = RoleCatchingUp
	}
	return m
}

// replica returns what the primary's Redis lists about a member's.
func (v *view) replica(address string) (redisconn.Replica, bool) {
	primary := v.state.Primary()
	if primary == election.None || v.reports[primary] == nil {
		return redisconn.Replica{}, false
	}
	announced := net.JoinHostPort(announce(address))
	list := v.reports[primary].Replicas
	i := slices.IndexFunc(list, func(r redisconn.Replica) bool { return r.Address == announced })
	if i < 0 {
		return redisconn.Replica{}, false
	}
	return list[i], true
}

// announce returns the host and port under which a member's Redis appears in the primary's list of replicas.
func announce(address string) (host, port string) {
	host, port, _ = net.SplitHostPort(address) // the settings were checked
	return host, port
}

// newDisks counts the machines that respond under an identity which has not been admitted.
func (v *view) newDisks() (n int) {
	for id, r := range v.reports {
		if r != nil && r.Identity != v.state.Members[id] {
			n++
		}
	}
	return n
}

// problem explains why there is no primary to use.
func (v *view) problem(members []MemberStatus) string {
	if i := slices.IndexFunc(members, func(m MemberStatus) bool { return m.Mismatch }); i >= 0 {
		return members[i].Address + ": " + members[i].Problem
	}
	if blocked := v.own().Blocked; blocked != "" {
		return blocked
	}
	situation := v.forElection()
	situation.Overdue = true
	_, obstacle := election.Decide(situation)
	switch {
	case v.state.Epoch > 0 && v.newDisks() >= v.state.Majority():
		return "most machines have lost their data directories: " + lossOfMostAdvice
	case obstacle != "":
		return obstacle
	}
	primary := v.state.Primary()
	switch {
	case primary == election.None:
		return "an election is under way"
	case v.reports[primary] == nil:
		return fmt.Sprintf("the primary, %s, does not respond: %s", members[primary].Address, members[primary].Problem)
	case v.reports[primary].Role == election.Promoted:
		return fmt.Sprintf("the new primary, %s, waits for the others to catch up", members[primary].Address)
	}
	return "the primary is changing"
}
