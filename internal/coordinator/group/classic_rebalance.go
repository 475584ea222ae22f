package group

import (
	"time"
)

// rebalance starts a rebalance, or tries to complete the one in progress.
func (c *classicGroup) rebalance(now time.Time, out *Effects) {
	if c.state == PreparingRebalance {
		c.tryCompleteJoin(now, out)
		return
	}
	if c.state == CompletingRebalance {
		c.cancelAssignment(now, out)
	}
	c.endSync()
	c.initial = c.state == Empty
	c.enter(PreparingRebalance, now)
	if c.initial {
		c.beginInitial(now, out)
		return
	}
	c.waitForJoins(now, c.rebalanceTimeout())
	c.tryCompleteJoin(now, out)
}

// cancelAssignment clears this generation's assignments and makes the members that wait for them rejoin.
func (c *classicGroup) cancelAssignment(now time.Time, out *Effects) {
	for _, m := range c.list {
		m.assignment = nil
		if m.syncing.waits {
			c.touch(m, now)
			c.respondSync(m, SyncResponse{Err: ErrRebalanceInProgress}, out)
		}
	}
}

// endSync stops waiting for members to sync.
func (c *classicGroup) endSync() {
	c.syncDeadline = time.Time{}
	if c.unsynced == 0 {
		return
	}
	for _, m := range c.list {
		c.setUnsynced(m, false)
	}
}

// beginInitial delays the first rebalance of an empty group, so that more members can join it (KIP-134).
func (c *classicGroup) beginInitial(now time.Time, out *Effects) {
	delay := c.g.set.InitialDelay
	c.newMembers = false
	c.initialDeadline = now.Add(max(delay, c.rebalanceTimeout()))
	c.waitForJoins(now, delay)
	if delay <= 0 {
		c.completeJoin(now, out)
	}
}

func (c *classicGroup) waitForJoins(now time.Time, d time.Duration) {
	c.joinDeadline = now.Add(d)
	c.arm(c.joinDeadline)
}

// tryCompleteJoin ends PreparingRebalance if all members have joined.
func (c *classicGroup) tryCompleteJoin(now time.Time, out *Effects) {
	allJoined := c.joining == len(c.list) && len(c.pending) == 0
	ready := allJoined && !c.initial
	if len(c.list) == 0 || ready {
		c.completeJoin(now, out)
	}
}

// onJoinDeadline extends an initial rebalance that is still gaining members, and otherwise completes the join.
func (c *classicGroup) onJoinDeadline(now time.Time, out *Effects) {
	if c.initial && c.newMembers && now.Before(c.initialDeadline) {
		c.newMembers = false
		c.waitForJoins(now, min(c.g.set.InitialDelay, c.initialDeadline.Sub(now)))
		return
	}
	c.completeJoin(now, out)
}

// completeJoin starts the next generation with the members that joined and all static members. A static member that has
// not joined has until its session or the sync deadline ends to return (KIP-345).
func (c *classicGroup) completeJoin(now time.Time, out *Effects) {
	var late []*classicMember
	for _, m := range c.list {
		if !m.joining.waits && m.instance == "" {
			late = append(late, m)
		}
	}
	c.remove(late, out)
	if len(c.list) > 0 && !c.electLeader() {
		c.waitForJoins(now, c.rebalanceTimeout())
		return
	}
	c.initial = false
	c.generation++
	if len(c.list) == 0 {
		c.becomeEmpty(now, out)
		return
	}
	c.beginGeneration(now, out)
}

// electLeader makes sure that the leader is a member that has joined. It returns false if none has.
func (c *classicGroup) electLeader() bool {
	if m := c.byID[c.leader]; m != nil && m.joining.waits {
		return true
	}
	for _, m := range c.list {
		if m.joining.waits {
			c.leader = m.id
			return true
		}
	}
	return false
}

// beginGeneration responds to the waiting joins. All members must sync within the rebalance timeout.
func (c *classicGroup) beginGeneration(now time.Time, out *Effects) {
	c.protocol = c.selectProtocol()
	c.topics = c.subscriptions()
	c.enter(CompletingRebalance, now)
	for _, m := range c.list {
		c.setUnsynced(m, true)
		if m.joining.waits {
			m.isNew = false
			c.touch(m, now)
			c.respondJoin(m, c.joinResponse(m, c.membersFor(m)), out)
		}
	}
	c.syncDeadline = now.Add(c.rebalanceTimeout())
	c.arm(c.syncDeadline)
}

func (c *classicGroup) becomeEmpty(now time.Time, out *Effects) {
	c.protocol, c.leader = "", ""
	c.topics = c.subscriptions()
	c.enter(Empty, now)
	c.saveAll(out)
}

// remove removes members and fails their waiting requests. Their clients can join again as new members.
func (c *classicGroup) remove(ms []*classicMember, out *Effects) {
	if len(ms) == 0 {
		return
	}
	for _, m := range ms {
		c.respondJoin(m, JoinResponse{Err: ErrUnknownMember, Generation: -1}, out)
		c.respondSync(m, SyncResponse{Err: ErrUnknownMember}, out)
	}
	c.drop(ms)
	if c.byID[c.leader] == nil {
		c.leader = ""
		if len(c.list) > 0 {
			c.leader = c.list[0].id
		}
	}
}
