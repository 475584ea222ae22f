package group

import "time"

// heartbeatLeave handles the heartbeat of a member that leaves permanently or, if it is static, temporarily.
func (c *consumerGroup) heartbeatLeave(now time.Time, req *HeartbeatRequest, out *Effects) HeartbeatResponse {
	m, err := c.lookup(MemberRef{MemberID: req.MemberID, InstanceID: req.InstanceID})
	if err != nil {
		return HeartbeatResponse{Err: err}
	}
	if req.Epoch == staticLeaveEpoch && req.InstanceID != "" {
		c.pause(&m.member)
		c.finishEvent(now, out)
	} else {
		c.remove(now, []*consumerMember{m}, out)
	}
	return HeartbeatResponse{MemberID: m.id, Epoch: req.Epoch}
}

// remove removes members and finishes the event. If only classic members remain, the group may be downgraded, and c
// must not be used afterwards.
func (c *consumerGroup) remove(now time.Time, removed []*consumerMember, out *Effects) {
	if bridge := (classicBridge{c}); bridge.mayDowngrade(removed) {
		bridge.downgrade(now, removed, out)
		return
	}
	for _, m := range removed {
		c.drop(m)
	}
	c.subs.pruneRegexps()
	c.bumpEpoch()
	c.finishEvent(now, out)
}

// renew restarts all running timeouts of all members.
func (c *consumerGroup) renew(now time.Time) {
	for _, m := range c.members {
		session := c.g.set.ConsumerSession
		if m.classic != nil {
			session = m.classic.session
		}
		c.timers.restart(now, &m.member, session)
	}
}

// tick removes expired members and checks for topic changes. It also retries a downgrade that was not possible when the
// last member of the consumer protocol left.
func (c *consumerGroup) tick(now time.Time, img Image, out *Effects) {
	if len(c.members) == 0 {
		return
	}
	c.updateImage(img)
	late := c.expired(now)
	if len(late) > 0 || (classicBridge{c}).mayDowngrade(nil) {
		c.remove(now, late, out)
		return
	}
	c.finishEvent(now, out)
}
