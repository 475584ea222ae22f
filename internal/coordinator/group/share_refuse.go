package group

import "time"

// A share group never changes its protocol. It refuses the requests of the others with Kafka's errors.

func (s *shareGroup) classic() classicProtocol { return noClassic{} }

func (s *shareGroup) consumerHeartbeat(_ time.Time, _ Image, _ HeartbeatRequest, to Ticket, out *Effects) {
	respondHeartbeat(out, to, HeartbeatResponse{Err: ErrShareGroup})
}

func (s *shareGroup) checkCommit(time.Time, MemberRef, bool) error { return ErrShareGroup }

// checkFetch accepts every fetch, which finds no offsets.
func (s *shareGroup) checkFetch(MemberRef) error { return nil }

// subscribed only protects committed offsets, which a share group does not have.
func (s *shareGroup) subscribed(string) bool { return false }

// abandon does nothing, because no request waits.
func (s *shareGroup) abandon(*Effects) {}
