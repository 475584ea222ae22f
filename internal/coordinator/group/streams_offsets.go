package group

import "time"

// checkCommit accepts commits from members, and from clients outside the group while it is empty. A member may use an
// earlier epoch, as far as Group.CheckPartition allows it.
func (s *streamsGroup) checkCommit(_ time.Time, ref MemberRef, memberEpochs bool) error {
	m, err := s.committer(ref)
	switch {
	case m == nil:
		return err
	case !memberEpochs:
		return ErrUnsupportedVersion
	case ref.Generation > m.epoch:
		return ErrStaleMemberEpoch
	}
	return nil
}

// CheckPartition checks one partition of a commit that CheckCommit or CheckTxnCommit has accepted.
//
// In a streams group, a heartbeat can raise the member's epoch while its commit is on the way. Refusing that commit would
// abort the transaction and discard the member's stores. So an earlier epoch is valid for the tasks that the member has
// held ever since. No epoch is valid for a task that another member holds.
func (g *Group) CheckPartition(ref MemberRef, topic string, partition int32) error {
	s, isStreams := g.m.(*streamsGroup)
	if !isStreams || s.members[ref.MemberID] == nil {
		return nil
	}

	m := s.members[ref.MemberID]
	task := topicPartition{s.tasks.readers[topic], partition}
	epochValid := ref.Generation == m.epoch || m.heldSince(task, ref.Generation)
	free := s.owners.freeFor(&m.member)
	if !epochValid || !free(task) {
		return ErrStaleMemberEpoch
	}
	return nil
}

// subscribed reports whether running members read a topic.
func (s *streamsGroup) subscribed(topic string) bool {
	_, read := s.tasks.readers[topic]
	return read && len(s.members) > 0
}
