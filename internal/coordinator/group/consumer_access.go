package group

import "slices"

// TopicFilter decides which topics a member may know of. Implementations are comparable, and equal values decide alike.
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

// matchedFor lists the topics of a member's regular expression that it may know of, by name. Between loading the group and the
// member's next heartbeat, those are the topics of its target.
func (c *consumerGroup) matchedFor(m *consumerMember) []string {
	a := &m.access
	if !a.restricted {
		return c.matched(m.regexp)
	}
	if a.regexp != m.regexp || a.img != c.img.Version() {
		a.topics, a.regexp, a.img = nil, m.regexp, c.img.Version()
		for _, name := range c.matched(m.regexp) {
			if c.mayKnow(m, name) {
				a.topics = append(a.topics, name)
			}
		}
	}
	return a.topics
}

func (c *consumerGroup) mayKnow(m *consumerMember, topic string) bool {
	if m.access.filter != nil {
		return m.access.filter.AllowsTopic(topic)
	}
	t, _ := c.img.Topic(topic)
	return slices.ContainsFunc(m.target, func(p TopicPartitions) bool { return p.Topic == t.ID })
}

// setFilter applies a heartbeat's filter and reports whether that changes the member's subscription.
func (c *consumerGroup) setFilter(m *consumerMember, filter TopicFilter) bool {
	if m.regexp == "" {
		filter = nil
	}
	restricted := filter != nil
	if restricted != m.access.restricted {
		c.unsaved.member(m)
	} else if filter == m.access.filter {
		return false
	}
	before := c.matchedFor(m)
	m.access = topicAccess{restricted: restricted, filter: filter}
	return !slices.Equal(before, c.matchedFor(m))
}
