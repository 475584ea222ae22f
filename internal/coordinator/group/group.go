package group

import (
	"time"
)

// Group is one consumer group. Not safe for concurrent use.
type Group struct {
	name string
	set  *Settings
	m    machine
}

// machine is a group's state under one of the protocols. A migration replaces it.
type machine interface {
	kind() Type
	classic() classicProtocol
	consumerHeartbeat(now time.Time, img Image, req HeartbeatRequest, to Ticket, out *Effects)
	tick(now time.Time, img Image, out *Effects)
	deadline() time.Time
	renew(now time.Time)
	checkCommit(now time.Time, m MemberRef, memberEpochs bool) error
	checkFetch(m MemberRef) error
	describe() Description
	summary() Description // describe without members, cheap
	subscribed(topic string) bool
	size() int
	abandon(out *Effects)
}

// classicProtocol handles the membership requests of the classic protocol.
type classicProtocol interface {
	join(now time.Time, req JoinRequest, to Ticket, out *Effects)
	sync(now time.Time, req SyncRequest, to Ticket, out *Effects)
	heartbeat(now time.Time, m MemberRef) error
	leave(now time.Time, members []LeavingMember, out *Effects) []LeftMember
}

// New returns an empty group with no stored state.
func New(name string, s *Settings, now time.Time) *Group {
	g := &Group{name: name, set: s}
	g.m = newClassic(g, now)
	return g
}

// Restore returns a group from its stored state. The members' sessions restart at now.
func Restore(name string, s *Settings, st Stored, now time.Time) (*Group, error) {
	g := &Group{name: name, set: s}
	m, err := decode(g, st, now)
	if err != nil {
		return nil, err
	}
	g.m = m
	return g, nil
}

// MarkExisting makes a new group respond like one that has only offsets.
func (g *Group) MarkExisting() {
	if c, isClassic := g.m.(*classicGroup); isClassic {
		c.unused = false
	}
}

// Use replaces the group's settings from the next event on. s must not be modified afterwards.
func (g *Group) Use(s *Settings) { g.set = s }

// Join handles a JoinGroup. The response comes when all members have joined or the rebalance times out.
func (g *Group) Join(now time.Time, req JoinRequest, to Ticket, out *Effects) {
	g.m.classic().join(now, req, to, out)
}

// Sync handles a SyncGroup. The response comes once the leader has sent the assignment.
func (g *Group) Sync(now time.Time, req SyncRequest, to Ticket, out *Effects) {
	g.m.classic().sync(now, req, to, out)
}

// Heartbeat handles a Heartbeat of the classic protocol.
func (g *Group) Heartbeat(now time.Time, m MemberRef) error { return g.m.classic().heartbeat(now, m) }

// Leave removes members and returns the outcome for each.
func (g *Group) Leave(now time.Time, members []LeavingMember, out *Effects) []LeftMember {
	return g.m.classic().leave(now, members, out)
}

// ConsumerHeartbeat handles a ConsumerGroupHeartbeat (KIP-848).
func (g *Group) ConsumerHeartbeat(now time.Time, img Image, req HeartbeatRequest, to Ticket, out *Effects) {
	g.m.consumerHeartbeat(now, img, req, to, out)
}

// Tick handles the deadlines that have passed: it expires sessions and advances rebalances that have timed out.
func (g *Group) Tick(now time.Time, img Image, out *Effects) { g.m.tick(now, img, out) }

// Deadline returns when Tick must be called next, or zero if no deadline is pending.
func (g *Group) Deadline() time.Time { return g.m.deadline() }

// Renew restarts all sessions, as Restore does. Call it after a period in which no responses could be sent.
func (g *Group) Renew(now time.Time) { g.m.renew(now) }

// CheckCommit checks that m may commit offsets now. In a classic group it also restarts m's session. memberEpochs is
// set if the request's version can carry member epochs.
func (g *Group) CheckCommit(now time.Time, m MemberRef, memberEpochs bool) error {
	return g.m.checkCommit(now, m, memberEpochs)
}

// CheckFetch checks that m may fetch offsets. Under KIP-848 a member must use its current epoch.
func (g *Group) CheckFetch(m MemberRef) error { return g.m.checkFetch(m) }

// Describe describes the group and its members.
func (g *Group) Describe() Description { return g.m.describe() }

// Summary describes the group without its members. It is cheap.
func (g *Group) Summary() Description { return g.m.summary() }

// Subscribed reports whether any member subscribes to a topic.
func (g *Group) Subscribed(topic string) bool { return g.m.subscribed(topic) }

// Type is the protocol of the group.
func (g *Group) Type() Type { return g.m.kind() }

// Size is the number of members.
func (g *Group) Size() int { return g.m.size() }

// Abandon fails all open tickets with ErrCoordinatorUnavailable. Call it before discarding the group.
func (g *Group) Abandon(out *Effects) { g.m.abandon(out) }
