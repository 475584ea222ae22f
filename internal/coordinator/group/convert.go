package group

import (
	"slices"
	"time"
)

func (m Migration) upgrades() bool   { return m == Bidirectional || m == Upgrade }
func (m Migration) downgrades() bool { return m == Bidirectional || m == Downgrade }

// upgrade handles a heartbeat of the consumer protocol in a classic group. Only a joining heartbeat upgrades the group.
// An empty group can always be upgraded. A group of consumers can be if the settings allow it; its members stay and are
// asked to rejoin. A rejected heartbeat leaves the group unchanged.
func (g *Group) upgrade(now time.Time, img Image, c *classicGroup, req HeartbeatRequest, to Ticket, out *Effects) {
	next, err := g.upgraded(now, img, c, &req)
	if err != nil {
		respondHeartbeat(out, to, HeartbeatResponse{Err: err})
		return
	}
	for _, m := range c.list {
		c.respondJoin(m, JoinResponse{Err: ErrRebalanceInProgress, Generation: -1}, out)
		c.respondSync(m, SyncResponse{Err: ErrRebalanceInProgress}, out)
	}
	g.m = next
	next.consumerHeartbeat(now, img, req, to, out)
}

// upgraded builds the consumer group that replaces c, provided that it will accept the heartbeat.
func (g *Group) upgraded(now time.Time, img Image, c *classicGroup, req *HeartbeatRequest) (*consumerGroup, error) {
	if err := g.checkHeartbeat(req); err != nil {
		return nil, err
	}
	if req.Epoch != joinEpoch {
		return nil, ErrNotFound
	}
	next := newConsumer(g, now)
	if c.size() > 0 {
		if !g.set.Migration.upgrades() || c.protocolType != consumerType || c.size() > g.set.ConsumerMaxSize {
			return nil, ErrUnsupportedMigration
		}
		if err := (classicBridge{next}).takeOver(now, img, c); err != nil {
			return nil, err
		}
	}
	for _, id := range c.storedIDs() {
		if next.members[id] == nil {
			next.unsaved.remove(id)
		}
	}
	if _, err := next.find(req, g.set.ConsumerMaxSize); err != nil {
		return nil, err
	}
	if req.Regexp != nil {
		return next, next.subs.addRegexp(*req.Regexp)
	}
	return next, nil
}

// takeOver imports the members of a classic group with their partitions. The generation becomes their epoch.
func (c classicBridge) takeOver(now time.Time, img Image, old *classicGroup) error {
	c.subs.img = img
	c.epoch, c.assignmentEpoch = old.generation, old.generation
	c.assignor = c.g.set.Assignors[0]
	var reported []partitionSet
	for _, om := range old.list {
		m, sub, err := memberOf(om, old.protocol)
		if err != nil {
			return ErrUnsupportedMigration
		}
		assigned, custom, err := parseAssignment(om.assignment, img)
		if err != nil || custom { // the assignor's user data would be lost
			return ErrUnsupportedMigration
		}
		m.epoch, m.previousEpoch = old.generation, old.generation
		c.add(m)
		c.adopt(m, assigned)
		reported = append(reported, existing(sub.owned(img), img))
		c.timers.set(&m.sessionDeadline, now.Add(m.classic.session))
	}
	for i, om := range old.list {
		c.adopt(c.members[om.id], reported[i])
	}
	c.topicsHash = c.subs.hashTopics()
	c.unsaved.group = true
	return nil
}

// adopt gives a member partitions that it had under the classic protocol: those assigned to it, and those it reported
// in its last join, which it still has if it has not synced. It skips partitions that another member owns, because a
// client's assignor may have assigned one twice.
func (c classicBridge) adopt(m *consumerMember, partitions partitionSet) {
	free := partitions.filter(func(tp topicPartition) bool { return c.owners[tp] == nil })
	c.owners.set(&m.member, m.assigned.union(free), nil)
	m.target = m.assigned
}

// memberOf converts a classic member, and returns the subscription from its join.
func memberOf(om *classicMember, protocol string) (*consumerMember, *clientSubscription, error) {
	metadata := om.metadata(protocol)
	if metadata == nil {
		metadata = om.protocols[0].Metadata // no protocol is selected yet, and all carry the same subscription
	}
	sub, err := parseSubscription(metadata)
	if err != nil {
		return nil, nil, err
	}
	m := &consumerMember{
		member:  member{id: om.id, instance: om.instance, client: om.client, rack: sub.rack, rebalance: om.rebalance},
		classic: &classicPart{session: om.session, protocols: om.protocols},
	}
	m.setTopics(sub.topics)
	return m, &sub, nil
}

// becomesClassic converts the group to a classic one for a JoinGroup. It does so if the group is empty, or if the
// newcomer replaces the last member of the consumer protocol and the settings allow a downgrade.
func (c classicBridge) becomesClassic(now time.Time, req *JoinRequest, out *Effects) bool {
	if len(c.members) > 0 && !c.replacesLast(now, req, out) {
		return false
	}
	if len(c.members) == 0 {
		c.g.m = newClassic(c.g, now)
	}
	return true
}

// replacesLast removes the static member that a JoinGroup replaces, if it is the last member of the consumer protocol
// and the group may be downgraded.
func (c classicBridge) replacesLast(now time.Time, req *JoinRequest, out *Effects) bool {
	holder := c.static[req.InstanceID]
	if holder == nil || holder.classic != nil || req.MemberID != "" || c.checkJoin(req) != nil {
		return false
	}
	removed := []*consumerMember{holder}
	last := len(c.members) == 1 && c.g.set.Migration.downgrades()
	if !last && !c.mayDowngrade(removed) {
		return false
	}
	c.remove(now, removed, out)
	return true
}

// mayDowngrade reports whether the group may become a classic one after removing members. Some members must remain, all
// of them classic and no more than group.max.size.
func (c classicBridge) mayDowngrade(removed []*consumerMember) bool {
	left := len(c.members) - len(removed)
	if left <= 0 || left > c.g.set.MaxSize || !c.g.set.Migration.downgrades() || c.subs.img == nil {
		return false
	}
	for _, m := range c.members {
		if m.classic == nil && !slices.Contains(removed, m) {
			return false
		}
	}
	return true
}

// downgrade converts the group to a classic one of the remaining members, and starts a rebalance.
func (c classicBridge) downgrade(now time.Time, removed []*consumerMember, out *Effects) {
	seed := classicSeed{Generation: c.epoch}
	for _, m := range c.sorted() {
		seed.Stored = append(seed.Stored, m.id)
		if slices.Contains(removed, m) {
			continue
		}
		seed.Members = append(seed.Members, &classicMember{
			id: m.id, instance: m.instance, client: m.client, session: m.classic.session, rebalance: m.rebalance,
			protocols:  m.classic.protocols,
			assignment: encodeAssignment(m.assigned, c.subs.img, m.classic.protocols[0].Metadata),
		})
	}
	for id := range c.unsaved.removed {
		seed.Stored = append(seed.Stored, id)
	}
	classic := newClassicFrom(c.g, now, seed, out)
	c.g.m = classic
	classic.rebalance(now, out)
}
