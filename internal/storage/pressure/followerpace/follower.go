package followerpace

import "time"

const (
	// After help in vain, a follower gets none for restFactor times as long as that help or its last rest took.
	restFactor = 4
	minRest    = time.Minute
	maxRest    = 4 * time.Hour
	// probation is how long a follower must keep up before its failures are forgotten.
	probation = 10 * time.Minute
)

// follower is one member's current attempt, and what its earlier ones have cost.
type follower struct {
	attempt

	spent     time.Duration // for which writes were slowed down, and which has not proved useful or useless yet
	failure   string        // why it gets no help
	rest      time.Duration
	restUntil time.Time
}

func (f *follower) observe(r reading) {
	if f.restarted(&r) {
		f.disconnect(r.now)
	}
	if f.stage == absent {
		f.begin(r)
	}
	f.advance(&r)

	switch {
	case f.stage == caughtUp:
		f.keepUp(&r)
	case f.help != withheld:
		f.decideHelp(&r)
	}
}

func (f *follower) begin(r reading) {
	f.first = r
	f.spent = 0
	if r.now.Before(f.restUntil) {
		f.help = withheld
	}
}

// decideHelp judges a follower only while it is helped, because until then producers compete for its CPU and network.
func (f *follower) decideHelp(r *reading) {
	if f.help == unneeded {
		if !f.needsHelp(r) {
			return
		}
		f.help = slowing
		f.helpBegan = r.now
		f.measureFrom(r)
	}

	f.measureSpeed(r)
	f.rate = min(f.ceiling, f.allowedRate(r))
	f.spent = r.now.Sub(f.helpBegan)
	if reason := f.obstacle(r); reason != "" {
		f.fail(reason, r.now)
		f.help = withheld
	}
}

// keepUp ends the help for a follower that has caught up, and forgets its failures after the probation.
func (f *follower) keepUp(r *reading) {
	f.help = unneeded

	if r.now.Sub(f.stageBegan) > probation {
		f.spent = 0
		f.rest = 0
		f.restUntil = time.Time{}
	}
}

func (f *follower) disconnect(now time.Time) {
	fellBehind := f.stage == caughtUp && f.buffered > f.first.Limit/2
	switch {
	case f.help == slowing:
		f.fail("its last attempt broke off", now)
	case fellBehind && f.spent > 0:
		f.fail("it fell behind again", now)
	}
	f.attempt = attempt{}
}

// fail begins a rest.
func (f *follower) fail(reason string, now time.Time) {
	f.failure = reason
	f.rest = min(maxRest, max(minRest, restFactor*f.rest, restFactor*f.spent))
	f.restUntil = now.Add(f.rest)
	f.spent = 0
}
