package group

import (
	"slices"
	"time"
)

// reconcile moves a member as far toward its target as is possible now, and reports whether its tasks changed.
//
// Active tasks move like the partitions of a consumer group. In addition, a task has one state directory in each process.
// So no member receives a task, in either role, while another thread of its process holds it.
func (s *streamsGroup) reconcile(now time.Time, m *streamsMember, report taskReport) (tasksChanged bool) {
	if m.reconciledTo(s.assignmentEpoch) {
		return false
	}
	before := *m
	freeInProcess := s.freeInProcess(m)

	if m.canAdvance(s.assignmentEpoch, report.active) {
		unowned := s.owners.freeFor(&m.member)
		free := func(task topicPartition) bool { return unowned(task) && freeInProcess(task) }
		s.owners.advance(&m.member, step{epoch: s.assignmentEpoch, target: m.target, owned: report.active, free: free})
		m.recordGrants()
	}
	m.advanceStandbys(report.standby, freeInProcess)

	if m.advancedFrom(&before.member) || !m.standby.holdsSame(&before.standby) {
		s.unsaved.member(m.id)
		s.timers.limitRevocation(now, &m.member, m.isRevoking())
	}
	return !m.assigned.equal(before.assigned) || !m.standby.assigned.equal(before.standby.assigned)
}

// freeInProcess returns a test for the tasks that no other thread of a member's process holds.
func (s *streamsGroup) freeInProcess(m *streamsMember) func(topicPartition) bool {
	var siblings []*streamsMember
	for _, other := range s.members {
		if other != m && other.process == m.process {
			siblings = append(siblings, other)
		}
	}

	return func(task topicPartition) bool {
		return !slices.ContainsFunc(siblings, func(o *streamsMember) bool { return o.holds(task) || o.standby.holds(task) })
	}
}

// advanceStandbys follows a step of the active tasks. Standbys commit nothing, so they need no epoch.
//
// A task changes its role within one response, so that Kafka Streams keeps its stores open: a standby stays until it
// becomes active, and an active task becomes a standby as it is revoked. A store in memory would otherwise be rebuilt.
func (m *streamsMember) advanceStandbys(owned *[]TopicPartitions, free func(topicPartition) bool) {
	awaitingPromotion := m.standby.assigned.intersect(m.target)
	assigned := m.standby.target.filter(free).union(awaitingPromotion).minus(m.assigned)

	revoking := m.standby.revoking.union(m.standby.assigned).minus(assigned)
	if !hasAny(owned, revoking) {
		revoking = nil
	}
	m.standby.assigned, m.standby.revoking = assigned, revoking
}
