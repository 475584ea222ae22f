package group

import "slices"

// TopicFilter decides which topics a member is authorized to see. Implementations are comparable, and equal values give
// the same results.
type TopicFilter interface {
	AllowsTopic(name string) bool
}

// topicAccess limits the topics that a member's regular expression matches.
type topicAccess struct {
	restricted bool
	filter     TopicFilter // of the last heartbeat; not stored, so nil after the group was loaded

	// topics caches the allowed matches of this expression in this version of the image.
	topics []string
	regexp string
	img    uint64
}

// matchedFor lists the authorized topics that match a member's regular expression, sorted by name. Between loading the
// group and the member's next heartbeat, only the topics of its target count as authorized.
func (s *subscriptions) matchedFor(m *consumerMember) []string {
	a := &m.access
	if !a.restricted {
		return s.matched(m.regexp)
	}
	if a.regexp != m.regexp || a.img != s.img.Version() {
		a.regexp, a.img = m.regexp, s.img.Version()
		a.topics = nil
		for _, name := range s.matched(m.regexp) {
			if s.topicAllowed(m, name) {
				a.topics = append(a.topics, name)
			}
		}
	}
	return a.topics
}

func (s *subscriptions) topicAllowed(m *consumerMember, topic string) bool {
	if m.access.filter != nil {
		return m.access.filter.AllowsTopic(topic)
	}
	t, _ := s.img.Topic(topic)
	return slices.ContainsFunc(m.target, func(p TopicPartitions) bool { return p.Topic == t.ID })
}

// setFilter applies a heartbeat's filter and reports whether that changes the member's subscription.
func (c *consumerGroup) setFilter(m *consumerMember, filter TopicFilter) bool {
	if m.regexp == "" {
		filter = nil
	}
	restricted := filter != nil
	if restricted != m.access.restricted {
		c.unsaved.member(m.id)
	} else if filter == m.access.filter {
		return false
	}
	before := c.subs.matchedFor(m)
	m.access = topicAccess{restricted: restricted, filter: filter}
	return !slices.Equal(before, c.subs.matchedFor(m))
}
