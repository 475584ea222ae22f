// Package election chooses the primary among the Redis servers that korvet runs on several machines. It does no I/O and
// reads no clock.
//
// The members agree on a State through Raft. Decide derives the next State from their reports, and each Member derives
// from the State what its own Redis must do. Reports and states may arrive late or never.
//
// An election loses no write with acks=all, for three reasons. Such a write is acknowledged only when a majority of the
// servers have confirmed it. A majority stop confirming before a winner is chosen (Member.Next). Two majorities share a
// member, so the best position among the voters includes that write, provided that they are complete: they still have
// all that they ever confirmed (View.safePosition). See docs/adr/peers.md.
package election

import (
	"cmp"
	"slices"

	"github.com/korvet-io/korvet/internal/redis/rdb"
)

// None stands for no member.
const None = -1

// State is what the members agree on. A State replaces only the one whose Version is lower by one.
type State struct {
	Version int64 `json:"version"`
	// Members holds the identity of each machine, by its position in the list of peers. It is empty until the machine is
	// admitted. A machine that has lost its disk returns with a new identity.
	Members []string `json:"members"`
	// ElectionEpoch rises with each election. It has at most one primary.
	ElectionEpoch int64  `json:"epoch"`
	Reason        string `json:"reason,omitempty"` // why the election of this epoch was called

	// Winner won the latest election that has ended. It is the primary only if that was the election of ElectionEpoch.
	Winner Winner `json:"winner"`
	// LossEpoch is the latest election epoch whose primary may have lacked acknowledged writes, or 0.
	LossEpoch int64 `json:"lossEpoch,omitempty"`
}

// Winner is the result of an election. It is zero before the first.
type Winner struct {
	ElectionEpoch int64  `json:"epoch"`
	Member        int    `json:"member"`
	Run           string `json:"run"` // the Report.Run with which it was chosen
}

// Initial returns the state of a new cluster.
func Initial(size int) State { return State{Members: make([]string, size)} }

// Primary returns the primary's position, or None during an election.
func (s State) Primary() int {
	if s.ElectionEpoch == 0 || s.Winner.ElectionEpoch != s.ElectionEpoch {
		return None
	}
	return s.Winner.Member
}

// Majority returns the smallest number of members that are more than half.
func (s State) Majority() int { return len(s.Members)/2 + 1 }

// next returns a copy with the following version.
func (s State) next() State {
	s.Version++
	s.Members = slices.Clone(s.Members)
	return s
}

// Admit returns the state in which a machine has a new identity.
func (s State) Admit(member int, identity string) State {
	next := s.next()
	next.Members[member] = identity
	return next
}

// Position says how much of the cluster's history a Redis holds. Both numbers are keys in Redis, so they are replicated
// in order with the data and outlast a restart.
type Position struct {
	ElectionEpoch int64 `json:"epoch"`   // written by each primary before anything else
	Counter       int64 `json:"marker"`  // raised before any write is confirmed
	HasData       bool  `json:"hasData"` // Redis has keys, which a server that ran alone has without an election epoch
}

// Compare orders positions. A Redis has every acknowledged write that one at a lower position has.
func (p Position) Compare(other Position) int {
	return cmp.Or(
		cmp.Compare(p.ElectionEpoch, other.ElectionEpoch),
		cmp.Compare(p.Counter, other.Counter),
		compareBools(p.HasData, other.HasData),
	)
}

func compareBools(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}

// Role is what a member's Redis does.
type Role string

// The roles. Every change of primary passes through Detached.
const (
	Unknown   Role = ""          // Redis has started, or a command has failed
	Detached  Role = "detached"  // it takes no writes and confirms none
	Following Role = "following" // it replicates from the primary
	Promoted  Role = "promoted"  // it is the primary, and waits for a majority to have its epoch
	Serving   Role = "serving"   // it is the primary, and may be used
)

// Report is what a member tells the others about itself.
type Report struct {
	Identity string `json:"identity"`
	// Run changes whenever korvet or its Redis starts.
	Run   string `json:"run"`
	State State  `json:"state"` // the newest that the member has on disk
	Role  Role   `json:"role"`

	Position Position `json:"position"`
	// Offset is Redis's replication offset. In an election it only breaks ties, so that the losers need no full copy.
	Offset int64 `json:"offset"`
	// Complete says that Redis still has every write that this member has ever confirmed.
	Complete bool `json:"complete"`
	Leaving  bool `json:"leaving,omitempty"` // korvet is stopping
	// Fault says why Redis cannot be used at the moment, in which case the fields about it are old.
	Fault string `json:"fault,omitempty"`
	// Complaint is the result of Judge for State.
	Complaint string `json:"complaint,omitempty"`

	Vitals
}

// Vitals are the parts of a Report that bear only on Health and on the choice among safe candidates. Zero values
// mean no fault.
type Vitals struct {
	Disk Health `json:"disk,omitempty"` // DiskFailing, DiskFull or empty
	// Hears holds the Run in the latest report of each member, or "" for one that is silent.
	Hears []string `json:"hears,omitempty"`
	// Unlinked says that a follower's Redis does not apply the primary's writes yet.
	Unlinked bool `json:"unlinked,omitempty"`
	// RecentOffset is the Offset that a primary had a moment ago.
	RecentOffset int64 `json:"recentOffset,omitempty"`
	// Redis says which full copies the member's server sends and loads.
	Redis rdb.Server `json:"redis,omitzero"`
	// RefusedCopy is the header of the full copy that a follower needs from this primary and could not load.
	RefusedCopy rdb.Server `json:"refusedCopy,omitzero"`
}
