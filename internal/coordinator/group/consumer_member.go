package group

import (
	"slices"
	"time"
)

// Member epochs with a special meaning (KIP-848).
const (
	joinEpoch        int32 = 0
	leaveEpoch       int32 = -1
	staticLeaveEpoch int32 = -2
)

// memberState is a member's progress toward its target.
type memberState int8

const (
	memberStable     memberState = iota // owns the whole target of its epoch
	memberUnrevoked                     // must revoke partitions, and keeps its epoch until it has
	memberUnreleased                    // waits for other members to release partitions
)

// consumerMember is a member of a consumer group.
type consumerMember struct {
	id, instance string
	client       Client
	rack         string
	rebalance    time.Duration // how long it may take to revoke partitions
	topics       []string      // subscribed by name; sorted and unique
	regexp       string        // subscribed by regular expression; empty: none
	access       topicAccess   // limits the matches of regexp
	assignor     string        // its preferred assignor; empty: any
	classic      *classicPart  // nil for a member of the consumer protocol

	epoch, previousEpoch int32
	state                memberState
	target               partitionSet
	assigned             partitionSet // partitions that it may consume
	revoking             partitionSet // partitions that it must revoke and may still be consuming

	// The member is removed at the earliest of these deadlines. Zero means not running.
	sessionDeadline   time.Time // to send a heartbeat
	rebalanceDeadline time.Time // to revoke partitions
	joinDeadline      time.Time // classic: to rejoin
	syncDeadline      time.Time // classic: to fetch its assignment
}

// classicPart holds the fields that only classic members have.
type classicPart struct {
	session   time.Duration
	protocols []Protocol
}

func (m *consumerMember) reconciledTo(epoch int32) bool {
	return m.state == memberStable && m.epoch == epoch
}

// setEpoch moves the member to an epoch. The previous one remains valid in case the response is lost.
func (m *consumerMember) setEpoch(epoch int32) {
	if epoch != m.epoch {
		m.previousEpoch, m.epoch = m.epoch, epoch
	}
}

func (m *consumerMember) stopTimers() {
	m.sessionDeadline, m.rebalanceDeadline = time.Time{}, time.Time{}
	m.joinDeadline, m.syncDeadline = time.Time{}, time.Time{}
}

// deadline returns the member's earliest deadline, or zero.
func (m *consumerMember) deadline() time.Time {
	var first time.Time
	for _, t := range [...]time.Time{m.sessionDeadline, m.rebalanceDeadline, m.joinDeadline, m.syncDeadline} {
		first = earlier(first, t)
	}
	return first
}

// earlier returns the earlier of two times, where zero means never.
func earlier(a, b time.Time) time.Time {
	bIsEarlier := !b.IsZero() && b.Before(a)
	if a.IsZero() || bIsEarlier {
		return b
	}
	return a
}

// checkEpoch validates a heartbeat's member epoch. It accepts the previous epoch if the response with the current one
// may have been lost, that is, if the member reports only partitions that are assigned to it.
func (m *consumerMember) checkEpoch(epoch int32, owned *[]TopicPartitions) error {
	if epoch == joinEpoch || epoch == m.epoch {
		return nil
	}
	if epoch == m.previousEpoch && epoch < m.epoch && owned != nil && m.hasAll(*owned) {
		return nil
	}
	return ErrFencedMemberEpoch
}

// hasAll reports whether all of owned is assigned to the member.
func (m *consumerMember) hasAll(owned []TopicPartitions) bool {
	return !anyOf(owned, func(tp topicPartition) bool { return !m.assigned.has(tp) })
}

// anyOf reports whether f is true for any of the partitions, which need not be sorted.
func anyOf(tps []TopicPartitions, f func(topicPartition) bool) bool {
	return !partitionSet(tps).each(func(tp topicPartition) bool { return !f(tp) })
}

// update applies a heartbeat to the member, and reports whether the member and its subscription changed.
func (m *consumerMember) update(req *HeartbeatRequest) (changed, subscription bool) {
	changed = set(&m.client, req.Client)
	if req.Rack != nil {
		changed = set(&m.rack, *req.Rack) || changed
	}
	if req.Rebalance >= 0 {
		changed = set(&m.rebalance, req.Rebalance) || changed
	}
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

// set sets a field and reports whether it changed.
func set[T comparable](field *T, v T) bool {
	changed := *field != v
	*field = v
	return changed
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
