package followerpace

import (
	"math"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

const (
	// minRate, in bytes a second, is what producers may always write.
	minRate = 1 << 20
	// fastCopy and slowCopy, in bytes a second, bound the speed that is expected of a healthy follower.
	fastCopy = 200 << 20
	slowCopy = 8 << 20
	// speedWindow is the time over which a follower's speed is measured.
	speedWindow = 5 * time.Second
	// maxSlowWindows end the help. The first lowers the rate, and the second may still have writes admitted before that.
	maxSlowWindows = 3
	// patience is added to the time limits that depend on the amount of data.
	patience = 10 * time.Second
	// starvedShare is the part of a follower's speed at which producers may write, once they have starved it.
	starvedShare = 8
	// minHorizon is the shortest time that the free part of the buffer must last.
	minHorizon = 3 * time.Second
	// drainGrace is how long a follower may take to apply a small backlog before writes are slowed down.
	drainGrace = 5 * time.Second
	// caughtUpBytes is the backlog at which an attempt has succeeded.
	caughtUpBytes = 4 << 20
)

// stage is how far a follower has come on one connection to the primary. It only rises.
type stage int

const (
	absent    stage = iota
	receiving       // the snapshot
	loading         // the snapshot
	draining        // it applies the writes that were buffered
	caughtUp
)

// help is what the brokers do for an attempt.
type help int

const (
	unneeded help = iota
	slowing
	withheld
)

// reading is what the primary says about one follower at one time.
type reading struct {
	redisconn.Feed
	replica        redisconn.Replica
	previousOffset int64 // at the reading before, or 0
	now            time.Time
}

func (r *reading) stage() stage {
	switch {
	case !r.replica.Online:
		return receiving
	case r.Applied(r.replica) == 0:
		return loading
	case r.replica.LagBytes > caughtUpBytes:
		return draining
	}
	return caughtUp
}

// progressSince returns the bytes that the follower has received or applied since an earlier reading in the same stage.
// Redis does not count a snapshot's bytes separately, so they are what it has sent beyond the others' streams.
func (r *reading) progressSince(earlier *reading) int64 {
	if r.replica.Online {
		return r.Applied(r.replica) - earlier.Applied(earlier.replica)
	}

	sent := r.Sent - earlier.Sent
	for _, other := range r.Replicas {
		for _, before := range earlier.Replicas {
			if before.Address == other.Address && earlier.Applied(before) > 0 {
				sent -= max(0, r.Applied(other)-earlier.Applied(before))
			}
		}
	}
	return sent
}

// attempt is a follower's way to the end of the primary's stream, on one connection.
type attempt struct {
	stage      stage
	stageBegan time.Time
	first      reading
	buffered   int64

	help      help
	helpBegan time.Time
	rate      float64 // while help is slowing
	baseline  reading // the later of the starts of help and of the stage

	window      reading // from which the speed is measured
	slowWindows int     // in a row
	ceiling     float64 // of the rate; infinite until a window was slow
}

// backlog estimates what the primary buffers for the follower.
func (a *attempt) backlog(r *reading) int64 {
	if r.stage() >= draining {
		return r.replica.LagBytes
	}
	return min(r.Offset-a.first.previousOffset, r.Buffered)
}

// restarted reports whether the follower has begun another copy since the last reading.
func (a *attempt) restarted(r *reading) bool {
	copying := r.stage() < draining
	emptied := a.buffered > r.Limit/4 && a.backlog(r) < a.buffered/2
	return copying && (r.stage() < a.stage || emptied)
}

func (a *attempt) advance(r *reading) {
	a.buffered = a.backlog(r)
	if r.stage() > a.stage {
		a.stage = r.stage()
		a.stageBegan = r.now
		a.measureFrom(r)
	}
}

func (a *attempt) measureFrom(r *reading) {
	a.window = *r
	a.baseline = *r
	a.slowWindows = 0
	a.ceiling = math.Inf(1)
}

// measureSpeed tests whether a slow follower is only starved. Redis sends little of a snapshot in each turn of its event
// loop, so a busy primary makes a healthy follower slow. The next window therefore has next to no writes.
func (a *attempt) measureSpeed(r *reading) {
	elapsed := r.now.Sub(a.window.now)
	countsSnapshot := a.stage == receiving && r.Sent > 0
	measurable := a.stage == draining || countsSnapshot
	if elapsed < speedWindow || !measurable {
		return
	}

	speed := float64(r.progressSince(&a.window)) / elapsed.Seconds()
	a.window = *r

	switch {
	case speed < slowCopy:
		a.slowWindows++
		a.ceiling = minRate
	case !math.IsInf(a.ceiling, 1):
		a.slowWindows = 0
		a.ceiling = speed / starvedShare
	}
}

// obstacle says why slower writes would not get the follower in sync soon, or returns "".
func (a *attempt) obstacle(r *reading) string {
	allowed := patience + timeFor(max(a.first.Used, 2*r.Limit), slowCopy)
	// Redis reports while it loads, but not while it syncs the snapshot's file or frees its old data.
	allowedSilence := patience + timeFor(a.first.Used, fastCopy)
	silence := time.Duration(r.replica.LagSeconds) * time.Second

	switch {
	case a.slowWindows >= maxSlowWindows:
		return "it takes in less than 8 MiB a second"
	case a.stage == loading && silence > allowedSilence:
		return "it has stopped loading its copy"
	case r.now.Sub(a.baseline.now) > allowed:
		return "it takes too long"
	}
	return ""
}

func (a *attempt) needsHelp(r *reading) bool {
	lingers := a.stage == draining && r.now.Sub(a.stageBegan) > drainGrace
	return lingers || a.buffered > r.Limit/4
}

// allowedRate corrects itself by the primary's figures, so it does not matter how well brokers estimate their writes.
func (a *attempt) allowedRate(r *reading) float64 {
	if a.stage == draining {
		// Producers may write half of what the follower applies, and may use what is left of that within a second.
		written := r.Offset - a.baseline.Offset
		return float64(max(minRate, r.progressSince(&a.baseline)/2-written))
	}

	// The copy's end is unknown, so the free part must last as long again as the copy has taken. The last fifth of the
	// buffer is left for writes at minRate.
	free := r.Limit*4/5 - a.buffered
	horizon := max(minHorizon, timeFor(a.first.Used, fastCopy), r.now.Sub(a.first.now))
	return max(minRate, float64(free)/horizon.Seconds())
}

func timeFor(bytes, perSecond int64) time.Duration {
	return time.Duration(float64(bytes) / float64(perSecond) * float64(time.Second))
}
