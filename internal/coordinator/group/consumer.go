package group

import "time"

// consumerGroup is a group under the consumer protocol (KIP-848). Its epoch rises with every change of members,
// subscriptions, the assignor or the topics. It may also have members of the classic protocol, which classicBridge serves.
type consumerGroup struct {
	roster[*consumerMember]
	g    *Group
	subs subscriptions

	assignor   string // that computed the targets
	topicsHash uint64 // of the subscribed topics that the targets were computed for
}

// newConsumer returns a group of the consumer protocol without members.
func newConsumer(g *Group, now time.Time) *consumerGroup {
	c := &consumerGroup{roster: newRoster[*consumerMember](now), g: g}
	c.subs = subscriptions{members: c.members, regexps: make(map[string]*topicRegexp)}
	return c
}

func (c *consumerGroup) kind() Type { return Consumer }

func (c *consumerGroup) classic() classicProtocol { return classicBridge{c} }

// finishEvent updates the group's state and emits the unsaved changes. Every event that changes the group ends with it.
func (c *consumerGroup) finishEvent(now time.Time, out *Effects) {
	if !c.changed() {
		return
	}

	c.enter(c.progress(), now)
	if c.state == Empty {
		c.subs.img = nil
	}

	record := consumerRecord{Type: Consumer, rosterRecord: c.record(), Assignor: c.assignor, TopicsHash: c.topicsHash}
	c.save(encode(record), out)
}
