package peers

import (
	"time"

	"github.com/korvet-io/korvet/internal/peers/election"
)

// Moving partitions disturbs clients, so a member's duty follows its health with a delay.
const (
	// reliefDelay is how long an unhealthy member keeps its partitions, unless its disk is at fault.
	reliefDelay = 5 * time.Second
	// returnDelay is how long a member must be healthy, or needed, before it takes them back.
	returnDelay = 5 * time.Second

	// A member may be healthy only as long as it has no partitions. If it is relieved within relapseWindow of its
	// return, it must be healthy for twice as long, up to maxDoublings times.
	relapseWindow = 30 * time.Second
	maxDoublings  = 6
)

type dutyState int

const (
	starting dutyState = iota // it has had no partitions yet
	onDuty
	relieved
)

// duty decides whether a member's broker leads partitions and coordinates groups. It is not safe for concurrent use.
type duty struct {
	state dutyState
	due   time.Time // since when the state should change; zero if it should not

	returned time.Time // when its last relief ended
	relapses int       // in a row
}

// note takes in the health of all members.
func (d *duty) note(a election.Assessment, self int, now time.Time) {
	wanted, delay := d.wanted(a, self)
	if wanted == d.state {
		d.due = time.Time{}
		return
	}

	if d.due.IsZero() {
		d.due = now
	}
	if now.Sub(d.due) >= delay {
		d.enter(wanted, now)
	}
}

func (d *duty) enter(state dutyState, now time.Time) {
	switch {
	case d.state == relieved:
		d.returned = now
	case now.Sub(d.returned) < relapseWindow:
		d.relapses++
	default:
		d.relapses = 0
	}

	d.state = state
	d.due = time.Time{}
}

// wanted returns the state that fits the members' health, and for how long it must have done so.
func (d *duty) wanted(a election.Assessment, self int) (dutyState, time.Duration) {
	own := a[self]
	switch {
	case own == election.Healthy && d.state == starting:
		return onDuty, 0
	case own == election.Waiting && d.state != onDuty:
		return d.state, 0
	case !a.CanSpare(self):
		return onDuty, returnDelay
	case own == election.Healthy:
		return onDuty, returnDelay << min(d.relapses, maxDoublings)
	case d.state != onDuty:
		return d.state, 0
	case a.MustYield(self):
		return relieved, 0
	}
	return relieved, reliefDelay
}
