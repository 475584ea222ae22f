package group

import "time"

// noClassic refuses the requests of the classic protocol with Kafka's errors.
type noClassic struct{}

func (noClassic) join(_ time.Time, req JoinRequest, to Ticket, out *Effects) {
	out.Joins = append(out.Joins,
		JoinResult{to, JoinResponse{Err: ErrInconsistentProtocol, Generation: -1, MemberID: req.MemberID}})
}

func (noClassic) sync(_ time.Time, _ SyncRequest, to Ticket, out *Effects) {
	out.Syncs = append(out.Syncs, SyncResult{to, SyncResponse{Err: ErrUnknownMember}})
}

func (noClassic) heartbeat(time.Time, MemberRef) error { return ErrUnknownMember }

func (noClassic) leave(_ time.Time, members []LeavingMember, _ *Effects) (left []LeftMember) {
	for _, m := range members {
		left = append(left, LeftMember{MemberID: m.MemberID, InstanceID: m.InstanceID, Err: ErrUnknownMember})
	}
	return left
}
