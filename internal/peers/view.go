package peers

import (
	"github.com/korvet-io/korvet/internal/peers/election"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

// report is what a member sends to the others, whenever it changes and at least every reportInterval.
type report struct {
	election.Report
	Cluster     string `json:"cluster,omitempty"`     // the cluster's id, once the member takes part in Raft
	Coordinator bool   `json:"coordinator,omitempty"` // it is Raft's leader
	Blocked     string `json:"blocked,omitempty"`     // why it does not join a cluster
	Draining    bool   `json:"draining,omitempty"`    // it is the primary, and takes no more clients
	Isolated    bool   `json:"isolated,omitempty"`    // it does not hear from a majority
	DiskProblem string `json:"diskProblem,omitempty"` // explains Disk
	RaftStalls  int    `json:"raftStalls,omitempty"`  // how many writes of its Raft wait for the disk

	Replicas  []redisconn.Replica `json:"replicas,omitempty"` // as its Redis lists them
	MaxMemory int64               `json:"maxMemory"`
	Labels    map[string]string   `json:"labels,omitempty"`
	// Rewriting says that its Redis rewrites its append-only file.
	Rewriting bool `json:"rewriting,omitempty"`
}

// runsRaft reports whether the member's Raft may be connected to the others'. See raftStore.
func (r *report) runsRaft() bool { return r.RaftStalls <= 0 && r.Disk != election.DiskFailing }

// view is what a member knows at one moment. It is immutable once the board has published it.
type view struct {
	self      int
	addresses []string
	health    election.Assessment // follows from the other fields
	state     election.State      // the newest that is known to be committed
	reports   []*report           // by id; nil for a member that is silent
	failures  []error             // why the last connection to each member ended; nil once a report has arrived
}

func (v *view) own() *report { return v.reports[v.self] }

func (v *view) learn(s election.State) {
	if s.Version > v.state.Version {
		v.state = s
	}
}

// primaryReport returns the report of a state's primary, or nil.
func (v *view) primaryReport(s election.State) *election.Report {
	if primary := s.Primary(); primary != election.None && v.reports[primary] != nil {
		return &v.reports[primary].Report
	}
	return nil
}

// forElection returns the part of the view that elections and health depend on.
func (v *view) forElection() election.View {
	e := election.View{State: v.state, Reports: make([]*election.Report, len(v.reports))}
	for id, r := range v.reports {
		if r != nil {
			e.Reports[id] = &r.Report
		}
		if v.replica(id).Responding() {
			e.Replicating = append(e.Replicating, id)
		}
	}
	return e
}

// count returns how many members respond, are admitted and match.
func (v *view) count(match func(*report) bool) (n int) {
	for id, r := range v.reports {
		if r != nil && r.Identity == v.state.Members[id] && match(r) {
			n++
		}
	}
	return n
}

func (v *view) hearsMajority() bool {
	return v.count(func(*report) bool { return true }) >= v.state.Majority()
}

// hasServingPrimary reports whether clients may use the primary. One that is cut off stops serving by itself. Nothing
// that it accepted would be confirmed, but its clients should fail and not wait.
func (v *view) hasServingPrimary() bool {
	primary := v.state.Primary()
	if primary == election.None || v.reports[primary] == nil {
		return false
	}
	r := v.reports[primary]
	serving := r.Role == election.Serving && r.State.ElectionEpoch == v.state.ElectionEpoch
	return serving && !r.Draining && !r.Isolated && r.Fault == ""
}

// servedIn is the condition on which a connection to the primary of an election epoch stays open.
func servedIn(epoch int64) func(*view) bool {
	return func(v *view) bool { return v.state.ElectionEpoch == epoch && v.hasServingPrimary() }
}

// leads reports whether this member's Redis is the primary of the newest election epoch.
func (v *view) leads() bool {
	own := v.own()
	promoted := own.Role == election.Promoted || own.Role == election.Serving
	return promoted && own.State.ElectionEpoch == v.state.ElectionEpoch
}

// successors returns how many other members could take this one's place.
func (v *view) successors() int {
	return v.count(func(r *report) bool { return r != v.own() && r.Complete && !r.Leaving && r.Fault == "" })
}

// handedOver reports that a stopping member need not wait any longer: another is the primary, or none can be.
func (v *view) handedOver() bool {
	primary := v.state.Primary()
	replaced := primary != election.None && primary != v.self
	return replaced || v.successors() == 0 || !v.hearsMajority()
}
