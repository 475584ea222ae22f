package group

import (
	"slices"
	"time"
)

// consumerMember is a member of a consumer group.
type consumerMember struct {
	member
	topics   []string     // subscribed by name; sorted and unique
	regexp   string       // subscribed by regular expression; empty: none
	access   topicAccess  // limits the matches of regexp
	assignor string       // its preferred assignor; empty: any
	classic  *classicPart // nil for a member of the consumer protocol
}

// classicPart holds the fields that only classic members have.
type classicPart struct {
	session   time.Duration
	protocols []Protocol
}

// replaceable is also true for a classic member, which has no way to leave temporarily.
func (m *consumerMember) replaceable() bool { return m.member.replaceable() || m.classic != nil }

// update applies a heartbeat to the member, and reports whether the member and its subscription changed.
func (m *consumerMember) update(req *HeartbeatRequest) (changed, subscription bool) {
	changed = m.updateClient(req)
	if req.Assignor != nil {
		changed = set(&m.assignor, *req.Assignor) || changed
	}
	if m.classic != nil {
		m.classic = nil
		m.joinDeadline, m.syncDeadline = time.Time{}, time.Time{}
		changed = true
	}
	if req.Regexp != nil {
		subscription = set(&m.regexp, *req.Regexp)
	}
	if req.Topics != nil {
		subscription = m.setTopics(*req.Topics) || subscription
	}
	return changed || subscription, subscription
}

// setTopics sets the topics that the member subscribes to by name, and reports whether they changed.
func (m *consumerMember) setTopics(names []string) bool {
	if slices.Equal(m.topics, names) {
		return false
	}
	names = slices.Clone(names)
	slices.Sort(names)
	names = slices.Compact(names)
	if slices.Equal(m.topics, names) {
		return false
	}
	m.topics = names
	return true
}
