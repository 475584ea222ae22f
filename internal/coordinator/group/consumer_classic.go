package group

import (
	"slices"
	"time"
	"unicode/utf8"
)

// classicBridge serves the classic members of a consumer group, and converts the group between the two protocols. Such a
// member's generation is its member epoch. It is asked to rejoin where other members simply receive a new assignment.
type classicBridge struct{ *consumerGroup }

// join handles a JoinGroup. If no member of the consumer protocol would remain, the group is downgraded where that is
// allowed. Otherwise the classic member gets an immediate response, with its member epoch as the generation.
func (c classicBridge) join(now time.Time, req JoinRequest, to Ticket, out *Effects) {
	if c.becomesClassic(now, &req, out) {
		c.g.Join(now, req, to, out)
		return
	}
	resp, err := c.joinClassic(now, &req)
	if err != nil {
		resp = JoinResponse{Err: err, Generation: -1, MemberID: resp.MemberID}
	}
	c.finishEvent(now, out)
	out.Joins = append(out.Joins, JoinResult{to, resp})
}

// joinClassic adds or reconciles a member of the classic protocol. On an error, the response has at most a member id.
func (c classicBridge) joinClassic(now time.Time, req *JoinRequest) (JoinResponse, error) {
	refused := JoinResponse{MemberID: req.MemberID}
	if err := c.checkJoin(req); err != nil {
		return refused, err
	}
	if req.MemberID == "" && req.InstanceID == "" && req.RequireMemberID {
		return JoinResponse{MemberID: c.g.set.NewID()}, ErrMemberIDRequired
	}
	sub, err := parseSubscription(req.Protocols[0].Metadata)
	if err != nil {
		return refused, ErrInconsistentProtocol
	}
	owned := sub.owned(c.subs.img)
	m, err := c.joiningMember(req, owned)
	if err != nil {
		return refused, err
	}
	changed, subscription := m.updateClassic(req, &sub)
	if changed {
		c.memberChanged(m, subscription)
	}
	c.computeTargets(now)
	c.reconcile(now, m, &owned, subscription)
	m.joinDeadline, m.rebalanceDeadline = time.Time{}, time.Time{}
	c.timers.set(&m.sessionDeadline, now.Add(req.Session))
	c.timers.set(&m.syncDeadline, now.Add(req.Rebalance))
	return JoinResponse{
		Generation:   m.epoch,
		ProtocolType: consumerType,
		Protocol:     req.Protocols[0].Name,
		MemberID:     m.id,
	}, nil
}

// checkJoin validates a JoinGroup. It returns ErrLoading until the group has a view of the topics.
func (c classicBridge) checkJoin(req *JoinRequest) error {
	known := c.members[req.MemberID] != nil || c.static[req.InstanceID] != nil
	switch {
	case c.subs.img == nil:
		return ErrLoading
	case !utf8.ValidString(req.InstanceID):
		return ErrInvalidRequest
	case req.Session < c.g.set.MinSession || req.Session > c.g.set.MaxSession:
		return ErrInvalidSession
	case !known && len(c.members) >= c.g.set.ConsumerMaxSize:
		return ErrGroupFull
	case req.Type != consumerType || !slices.ContainsFunc(req.Protocols, c.allSupport):
		return ErrInconsistentProtocol
	}
	return nil
}

// allSupport reports whether all classic members support p.
func (c classicBridge) allSupport(p Protocol) bool {
	for _, m := range c.members {
		if m.classic != nil && !slices.ContainsFunc(m.classic.protocols,
			func(q Protocol) bool { return q.Name == p.Name }) {
			return false
		}
	}
	return true
}

// joiningMember returns the member that sent a JoinGroup, creating it if necessary. A new member that reports owned
// partitions was in the group before, and keeps those that no other member owns until it is reconciled.
func (c classicBridge) joiningMember(req *JoinRequest, owned []TopicPartitions) (*consumerMember, error) {
	id := req.MemberID
	if id == "" {
		id = c.g.set.NewID()
	}
	m := &consumerMember{member: member{id: id, instance: req.InstanceID}}
	holder := c.static[req.InstanceID]
	switch {
	case req.InstanceID == "" && c.members[id] != nil:
		return c.members[id], nil
	case req.InstanceID == "":
	case holder != nil && req.MemberID == "":
		return c.admit(m), nil
	case req.MemberID != "":
		return c.lookup(MemberRef{MemberID: id, InstanceID: req.InstanceID})
	}
	c.add(m)
	if len(owned) > 0 {
		m.epoch = c.assignmentEpoch
		c.adopt(m, existing(owned, c.subs.img))
	}
	return m, nil
}

// updateClassic applies a JoinGroup to the member, and reports whether the member and its subscription changed.
func (m *consumerMember) updateClassic(req *JoinRequest, sub *clientSubscription) (changed, subscribed bool) {
	changed = set(&m.client, req.Client)
	changed = set(&m.rebalance, req.Rebalance) || changed
	changed = set(&m.assignor, "") || changed
	if sub.rack != "" {
		changed = set(&m.rack, sub.rack) || changed
	}
	if m.classic == nil || m.classic.session != req.Session ||
		!slices.EqualFunc(m.classic.protocols, req.Protocols, equalProtocols) {
		m.classic = &classicPart{session: req.Session, protocols: cloneProtocols(req.Protocols)}
		changed = true
	}
	subscribed = set(&m.regexp, "")
	subscribed = m.setTopics(sub.topics) || subscribed
	return changed || subscribed, subscribed
}

func equalProtocols(a, b Protocol) bool {
	return a.Name == b.Name && string(a.Metadata) == string(b.Metadata)
}

// sync handles a SyncGroup. It responds with the member's assignment in the clients' encoding.
func (c classicBridge) sync(now time.Time, req SyncRequest, to Ticket, out *Effects) {
	resp, err := c.syncClassic(now, &req)
	if err != nil {
		resp = SyncResponse{Err: err}
	}
	out.Syncs = append(out.Syncs, SyncResult{to, resp})
}

func (c classicBridge) syncClassic(now time.Time, req *SyncRequest) (SyncResponse, error) {
	m, err := c.classicMember(req.MemberRef)
	switch {
	case err != nil:
		return SyncResponse{}, err
	case req.HasProtocol && (req.Type != consumerType || req.Protocol != m.classic.protocols[0].Name):
		return SyncResponse{}, ErrInconsistentProtocol
	case c.subs.img == nil:
		return SyncResponse{}, ErrLoading
	case m.state != memberUnrevoked && c.needsRejoin(now, m):
		c.expectJoin(now, m)
		return SyncResponse{}, ErrRebalanceInProgress
	}
	m.syncDeadline = time.Time{}
	c.timers.set(&m.sessionDeadline, now.Add(m.classic.session))
	return SyncResponse{
		Type:       req.Type,
		Protocol:   req.Protocol,
		Assignment: encodeAssignment(m.assigned, c.subs.img, m.classic.protocols[0].Metadata),
	}, nil
}

// heartbeat handles a classic Heartbeat. The member must rejoin if there are newer targets, if it has partitions to
// revoke, or if the partitions that it waits for were released.
func (c classicBridge) heartbeat(now time.Time, ref MemberRef) error {
	m, err := c.classicMember(ref)
	if err != nil {
		return err
	}
	c.timers.set(&m.sessionDeadline, now.Add(m.classic.session))
	canTakeReleased := m.state == memberUnreleased && m.target.each(c.owners.freeFor(&m.member))
	if c.needsRejoin(now, m) || m.state == memberUnrevoked || canTakeReleased {
		c.expectJoin(now, m)
		return ErrRebalanceInProgress
	}
	return nil
}

// classicMember returns the classic member that ref names, and checks its generation.
func (c classicBridge) classicMember(ref MemberRef) (*consumerMember, error) {
	m, err := c.lookup(ref)
	switch {
	case err != nil:
		return nil, err
	case m.classic == nil:
		return nil, ErrUnknownMember
	case m.epoch != ref.Generation:
		return nil, ErrIllegalGeneration
	}
	return m, nil
}

// needsRejoin reports whether targets newer than the member's epoch exist or can be computed now.
func (c classicBridge) needsRejoin(now time.Time, m *consumerMember) bool {
	if m.epoch < c.assignmentEpoch {
		return true
	}
	return m.epoch < c.epoch && c.timeUntilTargets(now) <= 0
}

// expectJoin gives a member its rebalance timeout to join again.
func (c classicBridge) expectJoin(now time.Time, m *consumerMember) {
	if m.joinDeadline.IsZero() {
		c.timers.set(&m.joinDeadline, now.Add(m.rebalance))
	}
}

// leave handles a LeaveGroup from classic members, or from an administrator, who names only instance ids.
func (c classicBridge) leave(now time.Time, members []LeavingMember, out *Effects) []LeftMember {
	left := make([]LeftMember, 0, len(members))
	var removed []*consumerMember
	for _, l := range members {
		m, err := c.leaving(l)
		if err == nil && !slices.Contains(removed, m) {
			removed = append(removed, m)
		}
		left = append(left, LeftMember{MemberID: l.MemberID, InstanceID: l.InstanceID, Err: err})
	}
	if len(removed) > 0 {
		c.remove(now, removed, out)
	}
	return left
}

func (c classicBridge) leaving(l LeavingMember) (*consumerMember, error) {
	if l.MemberID == "" && l.InstanceID != "" {
		if m := c.static[l.InstanceID]; m != nil {
			return m, nil
		}
		return nil, ErrUnknownMember
	}
	return c.lookup(MemberRef{MemberID: l.MemberID, InstanceID: l.InstanceID})
}
