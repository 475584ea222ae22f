package group

// ownership maps each partition to the member that has it assigned or is still revoking it.
//
// A partition is assigned only while it has no owner. So at most one member may consume it, provided that members report
// a partition as owned for as long as they may consume it.
type ownership map[topicPartition]*member

// set sets a member's assigned and revoking partitions.
func (o ownership) set(m *member, assigned, revoking partitionSet) {
	release := func(tp topicPartition) bool {
		if o[tp] == m {
			delete(o, tp)
		}
		return true
	}
	take := func(tp topicPartition) bool {
		o[tp] = m
		return true
	}

	m.assigned.each(release)
	m.revoking.each(release)
	assigned.each(take)
	revoking.each(take)
	m.assigned, m.revoking = assigned, revoking
}

// freeFor returns a test for the partitions that no member but m owns.
func (o ownership) freeFor(m *member) func(topicPartition) bool {
	return func(tp topicPartition) bool {
		owner := o[tp]
		return owner == nil || owner == m
	}
}

// step is the input for moving a member toward its target.
type step struct {
	epoch  int32 // of the target
	target partitionSet
	owned  *[]TopicPartitions        // what the member reports owning; nil if it does not report
	free   func(topicPartition) bool // whether it may take a partition now; at least as strict as ownership.freeFor
}

// canAdvance reports whether a member has a step left toward the target of an epoch, and has completed the last one.
func (m *member) canAdvance(epoch int32, owned *[]TopicPartitions) bool {
	stillRevoking := m.state == memberUnrevoked && hasAny(owned, m.revoking)
	return !stillRevoking && !m.reconciledTo(epoch)
}

// advance takes a member's next step. It first revokes the partitions that it must give up. It then enters the target's
// epoch, and receives its new partitions as their owners release them.
func (o ownership) advance(m *member, s step) {
	keep := m.assigned.intersect(s.target)
	revoke := m.assigned.minus(keep)
	if len(revoke) > 0 && hasAny(s.owned, revoke) {
		o.set(m, keep, revoke)
		m.state = memberUnrevoked
		return
	}

	missing := s.target.minus(keep)
	free := missing.filter(s.free)
	m.state = memberStable
	if !free.equal(missing) {
		m.state = memberUnreleased
	}
	o.set(m, keep.union(free), nil)
	m.setEpoch(s.epoch)
}

// advancedFrom reports whether the member's epoch, state or partitions differ from those of an earlier copy.
func (m *member) advancedFrom(before *member) bool {
	return before.epoch != m.epoch || before.state != m.state || !m.holdsSame(&before.assignment)
}

// hasAny reports whether a member may still own any partition in of. A member that does not report is assumed to.
func hasAny(owned *[]TopicPartitions, of partitionSet) bool {
	return owned == nil || anyOf(*owned, of.has)
}

// anyOf reports whether f is true for any of the partitions, which need not be sorted.
func anyOf(tps []TopicPartitions, f func(topicPartition) bool) bool {
	return !partitionSet(tps).each(func(tp topicPartition) bool { return !f(tp) })
}
