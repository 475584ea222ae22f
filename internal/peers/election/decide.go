package election

import (
	"cmp"
	"fmt"
	"slices"
)

// View is what one member knows.
type View struct {
	State State
	// Reports holds each member's latest report, or nil if the member has been silent for too long.
	Reports []*Report
	// Replicating lists the members whose Redis the primary's lists as online and responding.
	Replicating []int
	// Overdue says that the election has lasted so long that it should end without the members that have not voted.
	Overdue bool
	// AcceptLoss is an operator's permission to choose a primary that may lack acknowledged writes.
	AcceptLoss bool
}

// Judge returns what a member holds against the primary, or "". primary is nil if that is silent.
func Judge(state State, primary *Report) string {
	switch {
	case state.Primary() == None:
		return ""
	case primary == nil:
		return "the primary did not respond"
	case primary.Leaving:
		return "the primary was stopped"
	case primary.Run != state.Winner.Run:
		return "the primary restarted"
	case primary.Fault == HandsOver:
		return "not all members could copy from the primary's version of Redis"
	case primary.Fault != "" && primary.Disk == DiskFull:
		return "the primary's disk was full"
	case primary.Fault != "" && primary.Disk == DiskFailing:
		return "the primary's disk failed"
	case primary.Fault != "":
		return "the primary's Redis failed: " + primary.Fault
	}
	return ""
}

// Decide returns the next state, or nil if there is none yet. obstacle then says why there is no primary, and is empty
// if there is one.
func Decide(v View) (next *State, obstacle string) {
	size, majority := len(v.Reports), v.State.Majority()
	present := v.members(func(int, *Report) bool { return true })
	switch {
	case v.State.ElectionEpoch == 0 && len(present) < size:
		return nil, fmt.Sprintf("a new cluster needs all %d machines, and %d have joined", size, len(present))
	case v.State.ElectionEpoch == 0:
		return v.callElection("the cluster is new"), ""
	case len(present) < majority:
		return nil, fmt.Sprintf("%d of %d members respond, and %d must", len(present), size, majority)
	case v.State.Primary() == None:
		return v.choose(present)
	}
	if complaint := v.complaint(present); complaint != "" {
		return v.callElection(complaint), ""
	}
	return nil, ""
}

// members returns the positions of the admitted members that respond and match.
func (v View) members(match func(int, *Report) bool) (list []int) {
	for i, r := range v.Reports {
		if r != nil && r.Identity == v.State.Members[i] && match(i, r) {
			list = append(list, i)
		}
	}
	return list
}

// complaint returns why the primary must be replaced, or "". It stays while it works for a majority.
func (v View) complaint(present []int) string {
	primary := v.State.Primary()
	own := Judge(v.State, v.Reports[primary])
	if own != "" && v.Reports[primary] != nil {
		return own
	}
	content := v.members(func(_ int, r *Report) bool { return r.State.Winner != v.State.Winner || r.Complaint == "" })
	supporters := len(content)
	// This member cannot reach the primary, but others can, so the primary counts as its own supporter.
	if !slices.Contains(present, primary) && supporters > 0 {
		supporters++
	}
	if supporters >= v.State.Majority() {
		return ""
	}
	return cmp.Or(own, "most members could not reach the primary")
}

func (v View) callElection(reason string) *State {
	next := v.State.next()
	for _, r := range v.Reports { // the data may come from an earlier cluster
		if r != nil {
			next.ElectionEpoch = max(next.ElectionEpoch, r.Position.ElectionEpoch)
		}
	}
	next.ElectionEpoch++
	next.Reason = reason
	return &next
}

// choose ends an election if it can. A member votes by detaching its Redis, so once a majority have voted, no earlier
// primary can have a write confirmed.
func (v View) choose(present []int) (*State, string) {
	voters := v.members(func(_ int, r *Report) bool {
		return r.Role == Detached && r.Fault == "" && r.State.ElectionEpoch == v.State.ElectionEpoch
	})
	working := v.members(func(_ int, r *Report) bool { return r.Fault == "" && r.Disk != DiskFailing })
	awaitsVotes := len(voters) < len(working) && !v.Overdue
	underWay := fmt.Sprintf("an election is under way, in which %d of %d members have voted", len(voters), len(v.Reports))
	if len(voters) < v.State.Majority() || awaitsVotes {
		return nil, underWay
	}

	complete := slices.DeleteFunc(slices.Clone(voters), func(i int) bool { return !v.Reports[i].Complete })
	if bar, known := v.safePosition(complete); known {
		safe := slices.DeleteFunc(complete, func(i int) bool { return v.Reports[i].Position.Compare(bar) < 0 })
		return v.elect(safe, false)
	}

	// No position is known to be safe. If every member has crashed, as in a power cut, waiting cannot bring a better
	// one. The highest then wins, and the possible loss is recorded.
	allUnclean := len(voters) == len(v.Reports) && len(complete) == 0
	if allUnclean || v.AcceptLoss {
		highest := v.Reports[slices.MaxFunc(voters, v.compare)].Position
		best := slices.DeleteFunc(voters, func(i int) bool { return v.Reports[i].Position != highest })
		return v.elect(best, v.State.Winner.ElectionEpoch > 0)
	}
	// An operator must not be told to accept a loss while another vote may avoid it, or before anything can be lost.
	if len(voters) < len(present) || v.State.Winner.ElectionEpoch == 0 {
		return nil, underWay
	}
	return nil, fmt.Sprintf("no member is known to have every acknowledged write: %d of %d respond, and %d of those "+
		"crashed, are new or have not caught up. Bring the others back, or run `korvet cluster elect --accept-data-loss`",
		len(present), len(v.Reports), len(present)-len(complete))
}

// safePosition returns the lowest position that is known to include every acknowledged write. Each such write is on a
// majority, and so on one member of any majority that is complete. It is also on the last winner, if that is complete.
func (v View) safePosition(complete []int) (bar Position, known bool) {
	var bars []Position
	if majority := v.State.Majority(); len(complete) >= majority {
		// The members with the lowest positions are a majority too, so the best position among them is enough.
		ascending := slices.SortedFunc(slices.Values(complete), v.compare)
		bars = append(bars, v.Reports[ascending[majority-1]].Position)
	}
	if last := v.State.Winner; last.ElectionEpoch > 0 && slices.Contains(complete, last.Member) {
		bars = append(bars, v.Reports[last.Member].Position)
	}
	if len(bars) == 0 {
		return Position{}, false
	}
	return slices.MinFunc(bars, Position.Compare), true
}

// compare orders members by how much their Redis holds.
func (v View) compare(a, b int) int {
	first, second := v.Reports[a], v.Reports[b]
	return cmp.Or(first.Position.Compare(second.Position), cmp.Compare(first.Offset, second.Offset))
}

// elect chooses among candidates that are equally safe, so none of its preferences can lose an acknowledged write.
func (v View) elect(candidates []int, lossy bool) (*State, string) {
	candidates = slices.DeleteFunc(candidates, func(i int) bool { return v.Reports[i].Leaving })
	if len(candidates) == 0 {
		return nil, "the only member that can be the primary is stopping"
	}

	hasGoodDisk := func(i int) bool { return !v.Reports[i].Disk.OfDisk() }
	winner := slices.MaxFunc(candidates, func(a, b int) int {
		return cmp.Or(compareBools(hasGoodDisk(a), hasGoodDisk(b)), v.compareAsSources(a, b), v.compare(a, b))
	})

	next := v.State.next()
	next.Winner = Winner{ElectionEpoch: next.ElectionEpoch, Member: winner, Run: v.Reports[winner].Run}
	if lossy {
		next.LossEpoch = next.ElectionEpoch
	}
	return &next, ""
}
