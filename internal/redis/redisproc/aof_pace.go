package redisproc

import (
	"math"
	"time"
)

// A rewrite that only shortens the next start is never urgent. It waits until it is unlikely to delay clients.

const (
	// rewritePauseFactor is how many times their CPU time passes for these rewrites, so that they take 5% of a core.
	rewritePauseFactor = 20
	// maxCredit is how much time without them is saved up.
	maxCredit = 10 * time.Minute
	// quietLoad is the part of a core below which a server is quiet. The load is averaged over about loadMemory.
	quietLoad  = 0.25
	loadMemory = 4 * time.Second
	// turnGap is added to each member's turn, since the members do not check at the same moment.
	turnGap = 2 * sizeCheckInterval
)

// pace is the history that decides when a rewrite for a shorter start begins. Its methods are pure.
type pace struct {
	at   time.Time     // of the last reading
	cpu  time.Duration // that the server had used by then
	load float64       // in cores

	due      time.Duration // for how long a rewrite has been worth its cost
	quietDue time.Duration // for how long the server has also been quiet
	credit   time.Duration // negative until the last rewrites are paid for
}

// after returns the pace that follows a reading of the server's CPU time.
func (p pace) after(now time.Time, cpu time.Duration, worthwhile bool) pace {
	isNewServer := p.at.IsZero() || cpu < p.cpu
	if isNewServer { // It counts as busy, since its clients are about to return.
		return pace{at: now, cpu: cpu, load: 1, credit: maxCredit}
	}

	elapsed := max(now.Sub(p.at), time.Millisecond)
	load := float64(cpu-p.cpu) / float64(elapsed)
	kept := math.Exp(-float64(elapsed) / float64(loadMemory))
	next := pace{at: now, cpu: cpu, load: kept*p.load + (1-kept)*load, credit: min(p.credit+elapsed, maxCredit)}

	if worthwhile && next.credit >= 0 {
		next.due = p.due + elapsed
		if next.load < quietLoad {
			next.quietDue = p.quietDue + elapsed
		}
	}
	return next
}

// afterRewrite returns the pace that follows the start of such a rewrite.
func (p pace) afterRewrite(cost time.Duration) pace {
	return pace{at: p.at, cpu: p.cpu, load: p.load, credit: p.credit - rewritePauseFactor*cost}
}

// allows reports whether a rewrite may begin. A busy server earns it first, so a burst that grows the data faster than
// that is never interrupted. Members get the same writes, so each leaves time for those with an earlier turn.
func (p pace) allows(cost time.Duration, turn int) bool {
	others := time.Duration(turn) * (elapsedPerCost*cost + turnGap)
	return p.quietDue > others || p.due > rewritePauseFactor*cost+others
}
