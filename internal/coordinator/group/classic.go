package group

import (
	"time"
)

const (
	consumerType = "consumer" // the protocol type of consumers

	// newMemberTimeout is how long a new member may wait for its first generation, as in Kafka. It cannot send
	// heartbeats meanwhile, so without a limit a client that times out and joins again would leave a member behind each
	// time.
	newMemberTimeout = 5 * time.Minute

	// minRebalanceTimeout overrides shorter rebalance timeouts of clients. With 0 ms no member could join in time.
	minRebalanceTimeout = time.Second
)

// classicGroup is a group under the classic protocol: members join, the leader assigns, and all fetch their assignment.
//
//	Empty -> PreparingRebalance: the first member joins
//	PreparingRebalance -> CompletingRebalance: all members joined again, or the rebalance timeout is over
//	CompletingRebalance -> Stable: the leader sent the assignment
//	Stable, CompletingRebalance -> PreparingRebalance: members come, go or change
//	PreparingRebalance -> Empty: no members are left
//
// The state is Empty if and only if there are no members. The generation rises when PreparingRebalance ends.
type classicGroup struct {
	memberSet
	g       *Group
	pending pendingIDs

	state      State
	since      time.Time
	unused     bool // the group was never joined or committed to, so for clients it does not exist
	generation int32

	protocolType string // empty if the group has only offsets
	protocol     string // the protocol selected for this generation
	leader       string // member id
	topics       topicSet

	initial         bool      // the rebalance is the first after Empty
	initialDeadline time.Time // limit of the initial rebalance's extensions
	newMembers      bool      // members joined since the last extension
	joinDeadline    time.Time // when PreparingRebalance ends without the members that have not joined
	syncDeadline    time.Time // when members that have not synced are removed; zero if not pending

	next  time.Time // no later than the earliest deadline; zero if there is none
	saved savedGroup
}

// newClassic returns an empty group.
func newClassic(g *Group, now time.Time) *classicGroup {
	return &classicGroup{
		g: g, memberSet: newMemberSet(), pending: pendingIDs{}, state: Empty, since: now, unused: true,
		saved: newSavedGroup(),
	}
}

func (c *classicGroup) kind() Type { return Classic }

func (c *classicGroup) classic() classicProtocol { return c }

func (c *classicGroup) size() int { return len(c.list) }

// deadline may be early but never late, because heartbeats only postpone deadlines. Tick computes the exact one.
func (c *classicGroup) deadline() time.Time { return c.next }

// arm makes sure that the group's deadline is no later than t.
func (c *classicGroup) arm(t time.Time) {
	if c.next.IsZero() || t.Before(c.next) {
		c.next = t
	}
}

func (c *classicGroup) enter(s State, now time.Time) {
	c.state = s
	c.since = now
}

// touch restarts a member's session.
func (c *classicGroup) touch(m *classicMember, now time.Time) {
	m.expires = now.Add(m.session)
	if m.isNew {
		m.expires = now.Add(newMemberTimeout)
	}
	c.arm(m.expires)
}

// find returns the member that a request names. A static member must use its current member id; an older id belongs to
// an instance that was replaced.
func (c *classicGroup) find(id, instance string) (*classicMember, error) {
	if instance != "" {
		m := c.static[instance]
		if m == nil {
			return nil, ErrUnknownMember
		}
		if m.id != id {
			return nil, ErrFencedInstance
		}
		return m, nil
	}
	if m := c.byID[id]; m != nil {
		return m, nil
	}
	return nil, ErrUnknownMember
}

// findCurrent is find for requests that must carry the current generation.
func (c *classicGroup) findCurrent(r MemberRef) (*classicMember, error) {
	m, err := c.find(r.MemberID, r.InstanceID)
	if err != nil {
		return nil, err
	}
	if r.Generation != c.generation {
		return nil, ErrIllegalGeneration
	}
	return m, nil
}

// heartbeat restarts a member's session and checks that it is in the current generation.
func (c *classicGroup) heartbeat(now time.Time, r MemberRef) error {
	if c.g.name == "" {
		return ErrInvalidGroupID
	}
	m, err := c.findCurrent(r)
	if err != nil {
		return err
	}
	c.touch(m, now)
	if c.state == PreparingRebalance {
		return ErrRebalanceInProgress
	}
	return nil
}

// checkCommit accepts commits from members of the current generation, and from clients outside the group only while it
// is empty. During PreparingRebalance, members still own the partitions of the ending generation. Between JoinGroup and
// SyncGroup they own none.
func (c *classicGroup) checkCommit(now time.Time, r MemberRef, memberEpochs bool) error {
	if c.state == Empty && r.Generation < 0 {
		c.unused = false
		return nil
	}
	if c.unused {
		if memberEpochs {
			return ErrNotFound
		}
		return ErrIllegalGeneration
	}
	if r.Generation < 0 && r.MemberID == "" && r.InstanceID == "" {
		return ErrUnknownMember
	}
	m, err := c.findCurrent(r)
	if err != nil {
		return err
	}
	c.touch(m, now)
	if c.state == CompletingRebalance {
		return ErrRebalanceInProgress
	}
	return nil
}

// checkFetch accepts every fetch, because those of the classic protocol name no member.
func (c *classicGroup) checkFetch(MemberRef) error { return nil }

// consumerHeartbeat upgrades the group to the consumer protocol, if that is allowed.
func (c *classicGroup) consumerHeartbeat(now time.Time, img Image, req HeartbeatRequest, to Ticket, out *Effects) {
	c.g.upgrade(now, img, c, req, to, out)
}
