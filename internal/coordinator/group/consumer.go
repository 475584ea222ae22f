package group

import (
	"maps"
	"slices"
	"time"
)

// consumerGroup is a group under the consumer protocol (KIP-848).
//
// The group epoch rises with every change of members, subscriptions, the assignor or the topics. The assignor then
// computes a target assignment for each member; assignmentEpoch is the epoch of the current targets. Each member
// converges on its target through its heartbeats: it first revokes the partitions that it must give up, and then
// receives its new partitions as their previous owners release them.
//
// The group may also have members of the classic protocol (consumer_classic.go). Their generation is their member
// epoch, and they are asked to rejoin where other members simply receive a new assignment.
type consumerGroup struct {
	g *Group

	epoch           int32
	assignmentEpoch int32
	assignor        string    // that computed the targets
	topicsHash      uint64    // of the subscribed topics that the targets were computed for
	assignedAt      time.Time // when the targets were computed; zero if they were restored

	members map[string]*consumerMember
	static  map[string]*consumerMember // by instance id
	owners  map[topicPartition]*consumerMember
	regexps map[string]*topicRegexp // the expressions that members subscribe to

	// img is the latest view of the topics. It is nil after the group was restored or became empty.
	img Image
	// due is no later than any member's next deadline, or zero if there is none. It may be earlier, because heartbeats
	// postpone deadlines without updating it.
	due time.Time

	state State
	since time.Time

	unsaved unsaved
}

// newConsumer returns a group of the consumer protocol without members.
func newConsumer(g *Group, now time.Time) *consumerGroup {
	return &consumerGroup{
		g:       g,
		members: make(map[string]*consumerMember),
		static:  make(map[string]*consumerMember),
		owners:  make(map[topicPartition]*consumerMember),
		regexps: make(map[string]*topicRegexp),
		state:   Empty,
		since:   now,
	}
}

func (c *consumerGroup) kind() Type { return Consumer }

func (c *consumerGroup) size() int { return len(c.members) }

// abandon does nothing, because no request waits in the consumer protocol.
func (c *consumerGroup) abandon(*Effects) {}

// bumpEpoch raises the group epoch. A new group starts at 2, as in Kafka: a joining member has epoch 0, and 1 is
// reserved for a member that must wait for its first assignment.
func (c *consumerGroup) bumpEpoch() {
	c.epoch = max(c.epoch+1, 2)
	c.unsaved.group = true
}

func (c *consumerGroup) add(m *consumerMember) {
	c.members[m.id] = m
	if m.instance != "" {
		c.static[m.instance] = m
	}
	c.unsaved.member(m)
}

// drop removes a member and releases its partitions. The caller raises the epoch.
func (c *consumerGroup) drop(m *consumerMember) {
	c.setPartitions(m, nil, nil)
	delete(c.members, m.id)
	if m.instance != "" && c.static[m.instance] == m {
		delete(c.static, m.instance)
	}
	c.unsaved.remove(m)
}

// replace gives a static member a new member id. It keeps everything else, including its partitions, but restarts at
// epoch 0.
func (c *consumerGroup) replace(old *consumerMember, id string) *consumerMember {
	m := *old
	m.id = id
	m.epoch, m.previousEpoch = 0, 0
	m.stopTimers()
	m.assigned, m.revoking = nil, nil
	assigned, revoking := old.assigned, old.revoking
	c.drop(old)
	c.add(&m)
	c.setPartitions(&m, assigned, revoking)
	return &m
}

// setPartitions sets a member's assigned and revoking partitions, and updates the owners index.
func (c *consumerGroup) setPartitions(m *consumerMember, assigned, revoking partitionSet) {
	release := func(tp topicPartition) bool {
		if c.owners[tp] == m {
			delete(c.owners, tp)
		}
		return true
	}
	take := func(tp topicPartition) bool {
		c.owners[tp] = m
		return true
	}
	m.assigned.each(release)
	m.revoking.each(release)
	assigned.each(take)
	revoking.each(take)
	m.assigned, m.revoking = assigned, revoking
}

// finishEvent updates the group's state and emits the unsaved changes. Every event that changes the group ends with it.
func (c *consumerGroup) finishEvent(now time.Time, out *Effects) {
	if c.unsaved.empty() {
		return
	}
	if state := c.currentState(); state != c.state {
		c.state, c.since = state, now
		c.unsaved.group = true
	}
	if c.state == Empty {
		c.img, c.due = nil, time.Time{}
	}
	c.save(out)
}

func (c *consumerGroup) currentState() State {
	switch {
	case len(c.members) == 0:
		return Empty
	case c.epoch > c.assignmentEpoch:
		return Assigning
	}
	for _, m := range c.members {
		if !m.reconciledTo(c.assignmentEpoch) {
			return Reconciling
		}
	}
	return Stable
}

// sorted lists the members in the order of their ids.
func (c *consumerGroup) sorted() []*consumerMember {
	list := make([]*consumerMember, 0, len(c.members))
	for _, id := range slices.Sorted(maps.Keys(c.members)) {
		list = append(list, c.members[id])
	}
	return list
}
