package group

import "time"

// A share group never changes its protocol. It refuses the requests of the others with Kafka's errors.

func (s *shareGroup) join(_ time.Time, req JoinRequest, to Ticket, out *Effects) {
	out.Joins = append(out.Joins,
		JoinResult{to, JoinResponse{Err: ErrInconsistentProtocol, Generation: -1, MemberID: req.MemberID}})
}

func (s *shareGroup) sync(_ time.Time, _ SyncRequest, to Ticket, out *Effects) {
	out.Syncs = append(out.Syncs, SyncResult{to, SyncResponse{Err: ErrUnknownMember}})
}

func (s *shareGroup) heartbeat(time.Time, MemberRef) error { return ErrUnknownMember }

func (s *shareGroup) leave(_ time.Time, members []LeavingMember, _ *Effects) (left []LeftMember) {
	for _, m := range members {
		left = append(left, LeftMember{MemberID: m.MemberID, InstanceID: m.InstanceID, Err: ErrUnknownMember})
	}
	return left
}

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
