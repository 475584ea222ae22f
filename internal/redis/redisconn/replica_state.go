package redisconn

import (
	"fmt"
	"time"
)

const (
	// dropoutGrace is how long a replica that stops confirming is still waited for. It may have left because it was
	// promoted. This is less than the timeouts of produce requests and commits, so that those in flight succeed.
	dropoutGrace = 4 * time.Second
	// joinDelay is how long an additional replica must be in sync before it is required. Backup tools attach as
	// replicas too.
	joinDelay = 15 * time.Second
)

// CountReplicas, as Durability.Replicas, takes the number of replicas from Redis.
const CountReplicas = -1

// Durability configures what a write waits for, in addition to the disk. The zero value waits for no replica.
type Durability struct {
	Namespace   string
	Replicas    int // of each primary, or CountReplicas
	MinReplicas int // the fewest that must have a write; if negative, those that make a majority with the primary
	// Quorum makes a write wait only for the replicas that must have it, and not for all that are in sync. That is safe
	// where an election compares the replicas, as korvet's peers do.
	Quorum bool
	// OnRewind, if set, is called when a primary lacks writes that were confirmed earlier. It must not block.
	OnRewind func(address string, server Identity)
}

// Minimum returns the fewest of a primary's known replicas that must have a write.
func (d *Durability) Minimum(known int) int {
	if d.MinReplicas >= 0 {
		return min(d.MinReplicas, known)
	}
	return (known + 1) / 2
}

// replicaState is what a process knows about one primary's replicas. WAIT counts replicas and does not name them, so
// it holds only numbers.
type replicaState struct {
	*Durability
	identity Identity // of the server that was counted; zero before the first count
	known    int      // the replicas that the primary should have
	online   int      // connected
	inSync   int      // those that every write waits for

	behindSince time.Time // when fewer than inSync began to respond; zero if all do
	moreSince   time.Time // when inSync rose above known; zero if it is not
	shortSince  time.Time // when inSync fell below the minimum; zero if it is not
	witnessed   bool      // since then, others have confirmed that this is still the primary
	noWait      bool      // the server refuses WAIT
}

func (s *replicaState) counted() bool { return s.identity != Identity{} }

// replicated reports whether writes wait for replicas.
func (s *replicaState) replicated() bool { return !s.noWait && (s.known > 0 || s.inSync > 0) }

// minimum returns the fewest replicas that must have any write. With an even number of servers, as with one replica,
// witnesses let half of them continue.
func (s *replicaState) minimum() int {
	if s.witnessed {
		return s.Minimum(s.known) - 1
	}
	return s.Minimum(s.known)
}

// required returns the fewest replicas that must have a write of a topic with this min.insync.replicas.
func (s *replicaState) required(minInSync int) int {
	if s.noWait {
		return 0
	}
	return max(s.minimum(), min(minInSync-1, s.known))
}

// awaited returns how many replicas a write of a topic with this min.insync.replicas waits for.
func (s *replicaState) awaited(minInSync int) int {
	if s.Quorum {
		return s.required(minInSync)
	}
	return s.inSync
}

// admit fails if too few replicas are in sync for a write.
func (s *replicaState) admit(minInSync int) error {
	have, required := min(s.online, s.inSync), s.required(minInSync)
	if have < required {
		return fmt.Errorf("%d of Redis's %d replicas are in sync, and %d must be", have, s.known, required)
	}
	return nil
}

// needsWitnesses reports that exactly half of the servers are in sync, and that nobody has broken the tie yet.
func (s *replicaState) needsWitnesses() bool {
	return s.MinReplicas < 0 && !s.witnessed && 2*(s.inSync+1) == s.known+1
}

// observe takes in how many replicas the primary lists as connected, and how many of those have reported lately.
func (s *replicaState) observe(online, responding int, now time.Time) {
	s.online = online
	switch {
	case responding >= s.inSync:
		s.behindSince = time.Time{}
	case s.behindSince.IsZero():
		s.behindSince = now
	case now.Sub(s.behindSince) >= dropoutGrace:
		s.inSync = responding
		s.behindSince = time.Time{}
	}
	s.updateTimes(now)
}

// setInSync takes in how many replicas confirmed a write in time.
func (s *replicaState) setInSync(n int, now time.Time) {
	if s.Replicas != CountReplicas {
		n = min(n, s.Replicas)
	}
	s.inSync = n
	s.behindSince = time.Time{}
	s.updateTimes(now)
}

// setKnown takes in the stored number of replicas, and raises it if more have stayed for joinDelay.
func (s *replicaState) setKnown(n int, now time.Time) {
	joined := s.inSync > n && !s.moreSince.IsZero() && now.Sub(s.moreSince) >= joinDelay
	if joined {
		n = s.inSync
	}
	if n != s.known {
		s.known = n
		s.witnessed = false
	}
	s.updateTimes(now)
}

func (s *replicaState) updateTimes(now time.Time) {
	s.moreSince = since(s.inSync > s.known, s.moreSince, now)
	s.shortSince = since(s.inSync < s.Minimum(s.known), s.shortSince, now)
	if s.shortSince.IsZero() {
		s.witnessed = false
	}
}

// since returns when a condition began to hold, or zero if it does not hold now.
func since(holds bool, began, now time.Time) time.Time {
	switch {
	case !holds:
		return time.Time{}
	case began.IsZero():
		return now
	}
	return began
}

// patience returns how much longer a write waits for a replica that does not confirm it.
func (s *replicaState) patience(now time.Time) time.Duration {
	if s.behindSince.IsZero() {
		return dropoutGrace
	}
	return max(dropoutGrace-now.Sub(s.behindSince), time.Second)
}
