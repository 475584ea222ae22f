package group

import (
	"time"

	"github.com/google/uuid"
)

// reconcile moves a member as far toward its target as is possible now. owned is what the member reports owning, or nil
// if it does not report. subscription is set if its subscription has just changed.
func (c *consumerGroup) reconcile(now time.Time, m *consumerMember, owned *[]TopicPartitions, subscription bool) {
	before := m.member
	switch {
	case m.canAdvance(c.assignmentEpoch, owned):
		target := m.target.topics(func(id uuid.UUID) bool { return c.subs.subscribes(m, id) })
		free := c.owners.freeFor(&m.member)
		c.owners.advance(&m.member, step{epoch: c.assignmentEpoch, target: target, owned: owned, free: free})
	case subscription:
		c.revokeUnsubscribed(m, owned)
	default:
		return
	}
	if !m.advancedFrom(&before) {
		return
	}

	c.unsaved.member(m.id)
	if m.classic == nil { // classic members have joinDeadline instead
		c.timers.limitRevocation(now, &m.member, m.state == memberUnrevoked)
	}
}

// revokeUnsubscribed revokes the topics that a member no longer subscribes to, without changing its epoch.
func (c *consumerGroup) revokeUnsubscribed(m *consumerMember, owned *[]TopicPartitions) {
	keep := m.assigned.topics(func(id uuid.UUID) bool { return c.subs.subscribes(m, id) })
	if len(keep) == len(m.assigned) {
		return
	}
	revoke := m.revoking.union(m.assigned.minus(keep))
	if hasAny(owned, revoke) {
		c.owners.set(&m.member, keep, revoke)
		m.state = memberUnrevoked
		return
	}
	c.owners.set(&m.member, keep, m.revoking)
}
