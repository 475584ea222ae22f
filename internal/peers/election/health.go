package election

import "slices"

// Health says whether a member can be relied on, or else the first reason why not. Readiness, the tolerated failures,
// the placement of partitions and handovers all follow from it. The safety of an election does not.
type Health string

// A member is Healthy if the others hear it, its disk takes writes, and its Redis has what the primary had a moment ago.
const (
	Healthy      Health = "healthy"
	Unheard      Health = "unheard"       // its reports do not reach every healthy member
	DiskFailing  Health = "disk-failing"  // writes to its disk fail or hang
	DiskFull     Health = "disk-full"     // only the reserve of its disk is free
	RedisFailing Health = "redis-failing" // its Redis is down, hangs or refuses commands
	Waiting      Health = "waiting"       // for an election or for its admission
	Incompatible Health = "incompatible"  // its Redis needs a full copy, and cannot load the primary's
	Syncing      Health = "syncing"       // its Redis connects to the primary's, or copies its data
	Lagging      Health = "lagging"       // its Redis receives the primary's writes, but late
)

// Loading is the Report.Fault of a Redis that loads its data.
const Loading = "it is loading data"

// CatchingUp reports whether the member only needs time to become healthy.
func (h Health) CatchingUp() bool { return h == Syncing || h == Lagging }

// OfDisk reports whether the member's disk is at fault.
func (h Health) OfDisk() bool { return h == DiskFailing || h == DiskFull }

// Assessment holds the Health of each member, by its position.
type Assessment []Health

// Assess judges all members.
func Assess(v View) Assessment {
	a := make(Assessment, len(v.Reports))
	for id := range a {
		a[id] = v.healthOf(id)
	}

	// Only the primary and healthy members are believed, since one that hears nobody would condemn all others. Of two
	// followers that miss each other, the later one is thus blamed alone.
	primary := v.State.Primary()
	for id, health := range slices.Backward(a) {
		believed := func(other int) bool { return other == primary || a[other] == Healthy }
		if health == Healthy && slices.ContainsFunc(v.MissedBy(id), believed) {
			a[id] = Unheard
		}
	}
	return a
}

// healthOf judges a member by its own report and the primary's.
func (v View) healthOf(id int) Health {
	r := v.Reports[id]
	switch {
	case r == nil:
		return Unheard
	case r.Disk.OfDisk():
		return r.Disk
	case r.Fault == HandsOver:
		return Waiting
	case r.Fault != "" && r.Fault != Loading:
		return RedisFailing
	case r.Leaving || r.State.ElectionEpoch != v.State.ElectionEpoch || v.State.Primary() == None:
		return Waiting
	case r.Role == Serving && r.Fault == "":
		return Healthy
	case r.Role == Following:
		return v.followerHealth(id)
	}
	return Waiting
}

func (v View) followerHealth(id int) Health {
	r := v.Reports[id]
	primary := v.Reports[v.State.Primary()]
	if primary == nil || slices.Contains(v.MissedBy(v.State.Primary()), id) {
		return Waiting
	}

	// The primary lists a follower as soon as it has sent a copy, which the follower may not have loaded yet.
	linked := slices.Contains(v.Replicating, id) && !r.Unlinked && r.Fault == ""
	switch {
	case r.RefusedCopy.Known():
		return Incompatible
	case !linked || !r.Complete || r.Position.ElectionEpoch != v.State.ElectionEpoch:
		return Syncing
	case r.Offset < primary.RecentOffset:
		return Lagging
	}
	return Healthy
}

// Runs returns the Vitals.Hears of the member whose view this is.
func (v View) Runs() []string {
	runs := make([]string, len(v.Reports))
	for id, r := range v.Reports {
		if r != nil {
			runs[id] = r.Run
		}
	}
	return runs
}

// MissedBy lists the members that have no report from the current run of one that responds.
func (v View) MissedBy(id int) []int {
	return v.members(func(other int, r *Report) bool {
		return other != id && id < len(r.Hears) && r.Hears[id] != v.Reports[id].Run
	})
}

func (a Assessment) majority() int { return len(a)/2 + 1 }

// others counts the members beside one whose health matches.
func (a Assessment) others(id int, match func(Health) bool) (n int) {
	for other, health := range a {
		if other != id && match(health) {
			n++
		}
	}
	return n
}

func isHealthy(h Health) bool { return h == Healthy }

// Tolerates returns how many more machines may fail while writes go on.
func (a Assessment) Tolerates() int { return max(a.others(None, isHealthy)-a.majority(), 0) }

// CanSpare reports whether the healthy members are a majority without this one.
func (a Assessment) CanSpare(id int) bool { return a.others(id, isHealthy) >= a.majority() }

// MustYield reports whether a member should leave its work to the others at once, even if its Redis still responds. It
// goes on if they are no better off, as when the same records have filled every disk.
func (a Assessment) MustYield(id int) bool { return a[id].OfDisk() && a.CanSpare(id) }

// MustStay reports whether a member should put off its stop, because writes would pause until others have caught up.
func (a Assessment) MustStay(id int) bool {
	healthySoon := a.others(id, isHealthy) + a.others(id, Health.CatchingUp)
	return a[id] == Healthy && !a.CanSpare(id) && healthySoon >= a.majority()
}

// OutOfSpace reports whether every majority includes a full disk. Records must then be refused on all machines, to keep
// the reserve of that disk for deletions.
func (a Assessment) OutOfSpace() bool {
	withRoom := a.others(None, func(h Health) bool { return h != Unheard && !h.OfDisk() })
	return slices.Contains(a, DiskFull) && withRoom < a.majority()
}
