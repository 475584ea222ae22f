package peers

import "time"

// handoverDelay is how long a primary must have had a better source of copies beside it before it hands over.
const handoverDelay = 5 * time.Second

// handoverTimer paces the handovers of a primary from which not all members can copy. Each pauses writes, and the same
// member wins again if its successor misses the last ones. The delay therefore doubles with each attempt, up to
// maxDoublings times. It is not safe for concurrent use.
type handoverTimer struct {
	due      time.Time // zero while no handover is wanted
	attempts int
}

// note takes in whether a handover is wanted, and reports whether it is time for it.
func (h *handoverTimer) note(wanted bool, now time.Time) bool {
	wasWanted := !h.due.IsZero()
	expired := wasWanted && !now.Before(h.due)
	if wanted && !wasWanted {
		h.due = now.Add(handoverDelay << min(h.attempts, maxDoublings))
	}
	if wanted {
		return expired
	}

	if expired {
		h.attempts++
	}
	h.due = time.Time{}
	return false
}
