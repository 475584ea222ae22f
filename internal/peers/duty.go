package peers

import (
	"time"

	"github.com/korvet-io/korvet/internal/peers/election"
)

// Moving partitions disturbs clients, so a member's duty follows its health with a delay.
const (
	// reliefDelay is how long an unhealthy member keeps its partitions, unless its disk is at fault.
	reliefDelay = 10 * time.Second
	// returnDelay is how long a member must be healthy, or needed, before it takes them back.
	returnDelay = 5 * time.Second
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
		*d = duty{state: wanted}
	}
}

// wanted returns the state that fits the members' health, and for how long it must have done so.
func (d *duty) wanted(a election.Assessment, self int) (dutyState, time.Duration) {
	own := a[self]
	switch {
	case own == election.Healthy && d.state == starting:
		return onDuty, 0
	case own == election.Waiting && d.state != onDuty:
		return d.state, 0
	case own == election.Healthy || !a.CanSpare(self):
		return onDuty, returnDelay
	case d.state != onDuty:
		return d.state, 0
	case a.MustYield(self):
		return relieved, 0
	}
	return relieved, reliefDelay
}
