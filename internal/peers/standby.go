package peers

import (
	"time"

	"github.com/korvet-io/korvet/internal/peers/election"
)

// The broker of an unhealthy member goes on standby: it leaves its partitions and groups to the others. Moving them
// disturbs clients, so the broker's state follows the member's health with a delay.
const (
	// standbyDelay is how long an unhealthy member keeps its partitions, unless its disk is at fault.
	standbyDelay = 5 * time.Second
	// returnDelay is how long a member must be healthy, or needed, before it takes them back.
	returnDelay = 5 * time.Second

	// A member may be healthy only as long as it has no partitions. If it goes on standby within relapseWindow of
	// its return, it must be healthy for twice as long, up to maxDoublings times.
	relapseWindow = 30 * time.Second
	maxDoublings  = 6
)

type brokerState int

const (
	starting brokerState = iota // it has had no partitions yet
	active
	standby
)

// standbyPolicy decides whether a member's broker leads partitions and coordinates groups. It is not safe for
// concurrent use.
type standbyPolicy struct {
	state brokerState
	due   time.Time // since when the state should change; zero if it should not

	returned time.Time // when it last came back from standby
	relapses int       // in a row
}

// note takes in the health of all members.
func (p *standbyPolicy) note(a election.Assessment, self int, now time.Time) {
	wanted, delay := p.wanted(a, self)
	if wanted == p.state {
		p.due = time.Time{}
		return
	}

	if p.due.IsZero() {
		p.due = now
	}
	if now.Sub(p.due) >= delay {
		p.enter(wanted, now)
	}
}

func (p *standbyPolicy) enter(state brokerState, now time.Time) {
	switch {
	case p.state == standby:
		p.returned = now
	case now.Sub(p.returned) < relapseWindow:
		p.relapses++
	default:
		p.relapses = 0
	}

	p.state = state
	p.due = time.Time{}
}

// wanted returns the state that fits the members' health, and for how long it must have done so.
func (p *standbyPolicy) wanted(a election.Assessment, self int) (brokerState, time.Duration) {
	own := a[self]
	switch {
	case own == election.Healthy && p.state == starting:
		return active, 0
	case own == election.Waiting && p.state != active:
		return p.state, 0
	case !a.CanSpare(self):
		return active, returnDelay
	case own == election.Healthy:
		return active, returnDelay << min(p.relapses, maxDoublings)
	case p.state != active:
		return p.state, 0
	case a.MustYield(self):
		return standby, 0
	}
	return standby, standbyDelay
}
