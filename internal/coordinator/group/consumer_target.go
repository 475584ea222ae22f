package group

import (
	"maps"
	"slices"
	"time"
)

// updateImage adopts a view of the topics. It raises the epoch if the subscribed topics have changed since the targets
// were computed.
func (c *consumerGroup) updateImage(img Image) {
	if c.img != nil && c.img.Version() == img.Version() {
		return
	}
	c.img = img
	if len(c.members) > 0 && c.epoch == c.assignmentEpoch && c.hashTopics() != c.topicsHash {
		c.bumpEpoch()
	}
}

// memberChanged raises the epoch if the change affects the targets: a new subscription, or a different preferred
// assignor.
func (c *consumerGroup) memberChanged(m *consumerMember, subscription bool) {
	c.unsaved.member(m)
	if subscription {
		c.pruneRegexps()
	}
	if subscription || c.epoch == 0 || c.assignorChanged() {
		c.bumpEpoch()
	}
}

// assignorChanged reports whether the targets are current, but from an assignor that the members no longer prefer.
func (c *consumerGroup) assignorChanged() bool {
	return c.epoch == c.assignmentEpoch && c.preferredAssignor() != c.assignor
}

// preferredAssignor returns the assignor that most members prefer. A tie, or no preference, goes to the first in the
// settings.
func (c *consumerGroup) preferredAssignor() string {
	votes := make(map[string]int)
	for _, m := range c.members {
		if m.assignor != "" {
			votes[m.assignor]++
		}
	}
	best := c.g.set.Assignors[0]
	for _, name := range c.g.set.Assignors {
		if votes[name] > votes[best] {
			best = name
		}
	}
	return best
}

// computeTargets computes the targets for the group epoch if they are outdated and AssignmentInterval has passed. The
// interval lets a burst of joins share a few assignments.
func (c *consumerGroup) computeTargets(now time.Time) {
	if c.epoch == c.assignmentEpoch || c.timeUntilTargets(now) > 0 {
		return
	}
	c.assignor = c.preferredAssignor()
	members, subscribers, topics := c.subscribers()
	sets := assignorNamed(c.assignor)(subscribers, topics)
	for i, m := range members {
		if !m.target.equal(sets[i]) {
			m.target = sets[i]
			c.unsaved.member(m)
		}
	}
	c.assignmentEpoch, c.assignedAt = c.epoch, now
	c.topicsHash = c.hashTopics()
	c.unsaved.group = true
}

// timeUntilTargets returns how long it is until new targets may be computed.
func (c *consumerGroup) timeUntilTargets(now time.Time) time.Duration {
	if c.assignedAt.IsZero() {
		return 0
	}
	return c.assignedAt.Add(c.g.set.AssignmentInterval).Sub(now)
}

// interval returns the heartbeat interval for a response. It is shorter while new targets are pending.
func (c *consumerGroup) interval(now time.Time) time.Duration {
	interval := c.g.set.ConsumerHeartbeat
	if c.epoch > c.assignmentEpoch {
		if wait := c.timeUntilTargets(now).Round(time.Millisecond) + time.Millisecond; wait < interval {
			return wait
		}
	}
	return interval
}

// subscribers returns an assignor's input: the members and the existing topics that they subscribe to, each sorted by
// id.
func (c *consumerGroup) subscribers() ([]*consumerMember, []subscriber, []Topic) {
	index := make(map[string]int)
	topics := slices.SortedFunc(maps.Values(c.subscribedTopics()),
		func(a, b Topic) int { return compareIDs(a.ID, b.ID) })
	for i, t := range topics {
		index[t.Name] = i
	}
	members := c.sorted()
	subscribers := make([]subscriber, 0, len(members))
	for _, m := range members {
		subscribers = append(subscribers, subscriber{
			id: m.id, instance: m.instance, topics: c.topicIndexes(m, index), current: m.target,
		})
	}
	return members, subscribers, topics
}

// topicIndexes lists a member's topics by their index, ascending.
func (c *consumerGroup) topicIndexes(m *consumerMember, index map[string]int) []int {
	list := make([]int, 0, len(m.topics))
	for _, names := range [][]string{m.topics, c.matchedFor(m)} {
		for _, name := range names {
			if i, exists := index[name]; exists {
				list = append(list, i)
			}
		}
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// subscribedTopics returns the existing topics that any member subscribes to, by name.
func (c *consumerGroup) subscribedTopics() map[string]Topic {
	topics := make(map[string]Topic)
	add := func(names []string) {
		for _, name := range names {
			if _, known := topics[name]; known {
				continue
			}
			if t, exists := c.img.Topic(name); exists {
				topics[name] = t
			}
		}
	}
	unrestricted := make(map[string]bool)
	for _, m := range c.members {
		add(m.topics)
		if m.access.restricted {
			add(c.matchedFor(m))
		} else {
			unrestricted[m.regexp] = true
		}
	}
	for re := range unrestricted {
		add(c.matched(re))
	}
	return topics
}

// hashTopics hashes the names, ids and partition counts of the subscribed topics. It returns 0 if there are none.
func (c *consumerGroup) hashTopics() uint64 {
	var sum uint64
	for _, t := range c.subscribedTopics() {
		sum += hashTopic(t)
	}
	return sum
}
