package peers

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/peers/election"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

// Status describes a cluster as one member sees it.
type Status struct {
	Self    int            `json:"self"` // the member that says so
	Members []MemberStatus `json:"members"`
	Primary int            `json:"primary"` // election.None during an election
	// ElectionEpoch rises with each election, and Reason says why the latest was called.
	ElectionEpoch int64  `json:"epoch"`
	Reason        string `json:"reason,omitempty"`
	// LossEpoch is the latest election epoch whose primary may have lacked acknowledged writes, or 0.
	LossEpoch int64 `json:"lossEpoch,omitempty"`
	// Tolerates is how many more machines may fail while writes go on.
	Tolerates int `json:"tolerates"`
	// OutOfSpace says that records are refused, because too few members have room on their disks.
	OutOfSpace bool `json:"outOfSpace,omitempty"`
	// Problem says why the primary cannot be used from this member. It is empty if it can.
	Problem string `json:"problem,omitempty"`
	// VersionWarning names the members whose Redis could not load a full copy from another's, and the cure.
	VersionWarning string `json:"versionWarning,omitempty"`
}

// Role says what a member does.
type Role string

// The roles of members.
const (
	RolePrimary     Role = "primary"
	RoleFollower    Role = "follower"    // it is in sync
	RoleCatchingUp  Role = "catching-up" // it follows, but is not in sync yet
	RoleWaiting     Role = "waiting"     // for an election, its admission, its disk or its Redis
	RoleUnreachable Role = "unreachable"
)

// MemberStatus describes one machine.
type MemberStatus struct {
	ID          int             `json:"id"`
	Address     string          `json:"address"`
	Role        Role            `json:"role"`
	Health      election.Health `json:"health,omitempty"`
	Coordinator bool            `json:"coordinator,omitempty"` // it leads Raft
	// Complete says that it has every write that it has confirmed. It is false after a crash until it has caught up.
	Complete  bool              `json:"complete"`
	Position  election.Position `json:"position"`
	LagBytes  int64             `json:"lagBytes"` // of the replication stream
	MaxMemory int64             `json:"maxMemory"`
	Redis     string            `json:"redis,omitempty"` // its server's name and version
	Labels    map[string]string `json:"labels,omitempty"`
	Problem   string            `json:"problem,omitempty"`
	// Mismatch says that Problem is a conflict of settings or data, which only an operator can resolve.
	Mismatch bool `json:"mismatch,omitempty"`
}

// InSync reports whether the member is healthy.
func (m *MemberStatus) InSync() bool {
	return (m.Role == RolePrimary || m.Role == RoleFollower) && m.Problem == ""
}

// Cause says why a member is not in sync.
func (m *MemberStatus) Cause() string { return cmp.Or(m.Problem, "it is "+string(m.Role)) }

// Shortage lists the unhealthy members with their causes if the healthy ones are no majority, and is empty otherwise.
func (s *Status) Shortage() string {
	var causes []string
	for _, m := range s.Members {
		if !m.InSync() {
			causes = append(causes, m.Address+": "+m.Cause())
		}
	}

	if 2*len(causes) < len(s.Members) {
		return ""
	}
	return strings.Join(causes, "; ")
}

func (v *view) status() Status {
	s := Status{
		Self: v.self, Primary: v.state.Primary(), ElectionEpoch: v.state.ElectionEpoch, Reason: v.state.Reason, LossEpoch: v.state.LossEpoch,
		Tolerates: v.health.Tolerates(), OutOfSpace: v.health.OutOfSpace(), VersionWarning: v.versionWarning(),
	}
	for id := range v.addresses {
		s.Members = append(s.Members, v.memberStatus(id))
	}
	if !v.hasServingPrimary() {
		s.Problem = v.problem(s.Members)
	}
	return s
}

func (v *view) memberStatus(id int) MemberStatus {
	m := MemberStatus{ID: id, Address: v.addresses[id], Role: v.role(id), Health: v.health[id], Problem: v.memberProblem(id)}
	r := v.reports[id]
	if r == nil {
		m.Mismatch = isMismatch(v.failures[id])
		return m
	}

	m.Coordinator = r.Coordinator && r.runsRaft()
	m.Complete = r.Complete
	m.Position = r.Position
	m.LagBytes = v.replica(id).LagBytes
	m.MaxMemory = r.MaxMemory
	m.Labels = r.Labels
	m.Mismatch = m.Health == election.Incompatible
	if r.Redis.Known() {
		m.Redis = r.Redis.String()
	}
	return m
}

func (v *view) role(id int) Role {
	health := v.health[id]
	isPrimary := id == v.state.Primary()
	switch {
	case health == election.Unheard:
		return RoleUnreachable
	case isPrimary && (health == election.Healthy || v.hasServingPrimary()):
		return RolePrimary
	case health == election.Healthy:
		return RoleFollower
	case health.CatchingUp():
		return RoleCatchingUp
	}
	return RoleWaiting
}

// memberProblem explains a member's health, where its role does not.
func (v *view) memberProblem(id int) string {
	r := v.reports[id]
	switch health := v.health[id]; {
	case r == nil:
		return cmp.Or(v.failures[id], errNoAnswer).Error()
	case health == election.Unheard:
		var others []string
		for _, other := range v.forElection().MissedBy(id) {
			others = append(others, v.addresses[other])
		}
		return strings.Join(others, " and ") + " cannot reach it"
	case health.OfDisk():
		return r.DiskProblem
	case health == election.Lagging:
		return fmt.Sprintf("it is lagging more than %v behind the primary", lagLimit)
	case health == election.Incompatible:
		return r.refusal()
	case r.Fault == election.HandsOver:
		return r.Fault
	case r.Fault != "":
		return "its Redis cannot be used: " + r.Fault
	}
	return r.Blocked
}

// replica returns what the primary's Redis lists about a member's, or the zero value.
func (v *view) replica(id int) redisconn.Replica {
	primary := v.state.Primary()
	if primary == election.None || v.reports[primary] == nil {
		return redisconn.Replica{}
	}

	announced := net.JoinHostPort(announce(v.addresses[id]))
	for _, r := range v.reports[primary].Replicas {
		if r.Address == announced {
			return r
		}
	}
	return redisconn.Replica{}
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
	case v.state.ElectionEpoch > 0 && v.newDisks() >= v.state.Majority():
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
	case v.reports[primary].Fault != "" && v.reports[primary].Fault != election.HandsOver:
		return fmt.Sprintf("the primary, %s, has failed: %s", members[primary].Address, members[primary].Problem)
	case v.reports[primary].Role == election.Promoted:
		return fmt.Sprintf("the new primary, %s, waits for the others to catch up", members[primary].Address)
	}
	return "the primary is changing"
}
