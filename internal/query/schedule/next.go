package schedule

import (
	"cmp"
	"slices"
)

// next returns the request that starts now with the number of its slots, or nil. It sorts waiting.
//
// Three rules keep users from blocking each other:
//
//   - Users take turns, however many requests each has queued.
//   - The last free slot goes only to a user who holds none. So one user cannot make another's small query wait.
//   - If the request whose turn it is does not fit, others may overtake it, but only into slots that it will not need.
//     So it starts at the latest when the queries that were running at its arrival have ended.
func next(total int, running, waiting []*Ticket) (*Ticket, int) {
	free := total - slotsOf(running, func(*Ticket) bool { return true })
	if free == 0 {
		return nil, 0
	}
	freeForLong := slotsFreeForLong(total, running)

	slices.SortFunc(waiting, byTurn)
	freeToOvertake := free
	isOvertaking := false
	for _, t := range waiting {
		if t.isDelayed {
			continue
		}
		need := t.request.Need
		if t.request.IsLong && need > freeForLong {
			continue // Holding slots back for it could block others for as long as a long query runs.
		}

		available := free
		if t.user.slots > 0 {
			available--
		}
		if need <= min(available, freeToOvertake) {
			return t, max(need, min(t.request.Want, free-1, freeToOvertake))
		}

		if !isOvertaking {
			isOvertaking = true
			freeToOvertake = total - need - slotsOf(running, func(other *Ticket) bool { return other.started > t.arrived })
		}
	}
	return nil, 0
}

func slotsFreeForLong(total int, running []*Ticket) int {
	return max(total/2, 1) - slotsOf(running, func(t *Ticket) bool { return t.request.IsLong })
}

// byTurn puts the user with the fewest slots first, and among equals the one who has waited longest.
func byTurn(a, b *Ticket) int {
	return cmp.Or(
		cmp.Compare(a.user.slots, b.user.slots),
		cmp.Compare(a.user.waitsSince, b.user.waitsSince),
		cmp.Compare(a.arrived, b.arrived),
	)
}

func slotsOf(tickets []*Ticket, counts func(*Ticket) bool) (slots int) {
	for _, t := range tickets {
		if counts(t) {
			slots += t.Slots
		}
	}
	return slots
}
