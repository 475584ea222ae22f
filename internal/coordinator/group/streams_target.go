package group

import (
	"time"

	"github.com/korvet-io/korvet/internal/coordinator/streams"
)

// updateImage adopts a view of the topics. It raises the epoch if the targets no longer fit the tasks.
func (s *streamsGroup) updateImage(img Image) {
	isNew := s.tasks.resolve(img)
	if !isNew {
		return
	}

	s.endpoints = nil
	if len(s.members) > 0 && !s.targetsOutdated() && !s.targetsFit() {
		s.bumpEpoch()
	}
}

// targetsFit reports whether the targets have every task once. That ends when the topics change. It can also be false in
// a restored group, if Redis has lost some saves and kept later ones.
func (s *streamsGroup) targetsFit() bool {
	var targets partitionSet
	for _, m := range s.members {
		targets = append(targets, m.target...)
	}

	all := s.tasks.all()
	return count(targets) == count(all) && setOf(targets).equal(all)
}

func count(list []TopicPartitions) (partitions int) {
	for _, t := range list {
		partitions += len(t.Partitions)
	}
	return partitions
}

// timeUntilTargets returns how long it is until new targets may be computed.
func (s *streamsGroup) timeUntilTargets(now time.Time) time.Duration {
	return max(s.delayedUntil.Sub(now), s.untilTargets(now, s.g.set.Streams.AssignmentInterval))
}

// computeTargets computes the targets for the group epoch if they are outdated and due.
func (s *streamsGroup) computeTargets(now time.Time) {
	if !s.targetsOutdated() || s.timeUntilTargets(now) > 0 {
		return
	}

	members := s.sorted()
	input := make([]streams.Member, len(members))
	for i, m := range members {
		// A task that is about to leave a member still has its state there, like a standby.
		copies := m.standby.target.union(m.assigned.minus(m.target))
		input[i] = streams.Member{
			Process: m.process, Tags: m.tags, Offsets: m.offsets, Previous: s.tasks.assignment(m.target, copies),
		}
	}

	for i, a := range streams.Assign(s.tasks.plan.Tasks, input, s.rules) {
		m := members[i]
		active, standby := s.tasks.setOf(a.Active), s.tasks.setOf(a.Standby)
		if !m.target.equal(active) || !m.standby.target.equal(standby) {
			m.target, m.standby.target = active, standby
			s.unsaved.member(m.id)
		}
	}
	s.targetsComputed(now)
}
