package group

import "time"

// updateImage adopts a view of the topics. It raises the epoch if the subscribed topics have changed since the targets
// were computed.
func (c *consumerGroup) updateImage(img Image) {
	if c.subs.img != nil && c.subs.img.Version() == img.Version() {
		return
	}
	c.subs.img = img
	if len(c.members) > 0 && !c.targetsOutdated() && c.subs.hashTopics() != c.topicsHash {
		c.bumpEpoch()
	}
}

// memberChanged raises the epoch if the change affects the targets: a new subscription, or a different preferred
// assignor.
func (c *consumerGroup) memberChanged(m *consumerMember, subscription bool) {
	c.unsaved.member(m.id)
	if subscription {
		c.subs.pruneRegexps()
	}
	if subscription || c.epoch == 0 || c.assignorChanged() {
		c.bumpEpoch()
	}
}

// assignorChanged reports whether the targets are current, but from an assignor that the members no longer prefer.
func (c *consumerGroup) assignorChanged() bool {
	return !c.targetsOutdated() && c.preferredAssignor() != c.assignor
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

// computeTargets computes the targets for the group epoch if they are outdated and AssignmentInterval has passed.
func (c *consumerGroup) computeTargets(now time.Time) {
	if !c.targetsOutdated() || c.timeUntilTargets(now) > 0 {
		return
	}
	c.assignor = c.preferredAssignor()
	members := c.sorted()
	subscribers, topics := c.subs.subscribers(members)
	sets := assignorNamed(c.assignor)(subscribers, topics)
	for i, m := range members {
		if !m.target.equal(sets[i]) {
			m.target = sets[i]
			c.unsaved.member(m.id)
		}
	}
	c.targetsComputed(now)
	c.topicsHash = c.subs.hashTopics()
}

// timeUntilTargets returns how long it is until new targets may be computed.
func (c *consumerGroup) timeUntilTargets(now time.Time) time.Duration {
	return c.untilTargets(now, c.g.set.AssignmentInterval)
}
