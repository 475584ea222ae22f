package rewind

import (
	"maps"
	"time"

	"github.com/korvet-io/korvet/internal/operations/recovery"
)

// holdingAttempts is how many attempts hold everything back, as long as the store answers. A second one is needed when
// processes restore the same topic at once.
const holdingAttempts = 2

// state is how far a round has got. These are its transitions:
//
//	from                     event                                                   to
//	awaitingStore, retrying  an attempt fails before the store answers               awaitingStore
//	awaitingStore            the first attempt that the store answers fails          retrying
//	awaitingStore, retrying  the second attempt that the store answers fails         released
//	awaitingStore, retrying  Redis catches up with the store                         released
//	released                 Redis has caught up, and deleted topics' logs are gone  settled
//	settled                  Watcher.Recheck                                         released
//
// A change of servers replaces the round, in any state, with a new one in awaitingStore.
type state int

const (
	// awaitingStore holds everything back, but only for Dependencies.Wait once the watcher is trusted. Otherwise a
	// failover during an outage of the store would stop all topics until the store returns.
	awaitingStore state = iota
	// retrying holds everything back beyond that limit. The store is up, so the next attempt is worth waiting for.
	retrying
	// released holds back only single topics, so that one that cannot be restored stops no other. Attempts continue.
	released
	// settled holds nothing back, and needs no further attempt.
	settled
)

// round is the comparison of one set of servers with the store, which takes one or more attempts. It reads no clock and
// makes no requests. It is guarded by Watcher.mu.
type round struct {
	servers      Servers
	state        state
	waitingSince time.Time // when Dependencies.Wait began to count

	// The results of the attempts so far.
	found    recovery.Outcome
	answered int   // how many of them the store answered
	failure  error // see Watcher.Failure
}

// newRound returns the round that follows previous, which is nil for a process's first round.
func newRound(servers Servers, previous *round, now time.Time) *round {
	r := &round{servers: servers, state: awaitingStore, waitingSince: now}

	// Another failover does not repair a topic. Without this list, the topic would be released if the store is down.
	r.found.Unsettled = map[string]bool{}
	if previous != nil {
		maps.Copy(r.found.Unsettled, previous.found.Unsettled)
	}
	return r
}

// unreleased reports whether the round has yet to be released.
func (r *round) unreleased() bool { return r.state == awaitingStore || r.state == retrying }

// record takes the result of an attempt to catch up with the store.
func (r *round) record(outcome recovery.Outcome, storeAnswered bool, err error) {
	// An attempt that failed early has not examined the topics, so it must not release those that are held back.
	if outcome.Compared || err == nil {
		clear(r.found.Unsettled)
	}
	maps.Copy(r.found.Unsettled, outcome.Unsettled)
	r.found.Compared = r.found.Compared || outcome.Compared
	if storeAnswered {
		r.answered++
	}

	if !r.unreleased() {
		return
	}
	switch {
	case err == nil, r.answered >= holdingAttempts:
		r.state = released
	case storeAnswered:
		r.state = retrying
	default:
		r.state = awaitingStore
	}
}
