package group

import (
	"strings"
	"time"
	"unicode/utf8"
)

const (
	// maxProtocolBytes bounds one member's protocol metadata. It is Kafka's limit for the record of a whole group.
	maxProtocolBytes = 1 << 20
	// maxIDPrefix bounds the client-chosen part of a member id. Any client can have ids issued, and the group keeps
	// them.
	maxIDPrefix = 255
)

// join handles a JoinGroup.
func (c *classicGroup) join(now time.Time, req JoinRequest, to Ticket, out *Effects) {
	if err := c.checkJoin(&req); err != nil {
		rejectJoin(to, req.MemberID, err, out)
		return
	}
	if !c.hasCapacity(&req) {
		c.evictOverLimit(now, req.MemberID, out)
		rejectJoin(to, req.MemberID, ErrGroupFull, out)
		return
	}
	if !c.protocolsCompatible(&req) {
		rejectJoin(to, req.MemberID, ErrInconsistentProtocol, out)
		return
	}
	req.Protocols = cloneProtocols(req.Protocols)
	switch {
	case req.MemberID != "" && req.InstanceID == "" && c.pending.has(req.MemberID):
		delete(c.pending, req.MemberID)
		c.addMember(now, req.MemberID, &req, to, out)
	case req.MemberID != "":
		c.rejoin(now, &req, to, out)
	case req.InstanceID != "" && c.static[req.InstanceID] != nil:
		c.replace(now, c.static[req.InstanceID], &req, to, out)
	case req.InstanceID == "" && req.RequireMemberID:
		c.requireMemberID(now, &req, to, out)
	default:
		c.addMember(now, c.newID(&req), &req, to, out)
	}
}

// checkJoin validates a JoinGroup without regard to the current members.
func (c *classicGroup) checkJoin(req *JoinRequest) error {
	switch {
	case c.g.name == "":
		return ErrInvalidGroupID
	case req.Session < c.g.set.MinSession || req.Session > c.g.set.MaxSession:
		return ErrInvalidSession
	case c.unused && req.MemberID != "":
		return ErrUnknownMember
	case !utf8.ValidString(req.InstanceID) || !utf8.ValidString(req.Type):
		return ErrInvalidRequest
	}
	size := 0
	for _, p := range req.Protocols {
		size += len(p.Name) + len(p.Metadata)
		if size > maxProtocolBytes || !utf8.ValidString(p.Name) {
			return ErrInvalidRequest
		}
	}
	return nil
}

// hasCapacity enforces group.max.size. During a rebalance only members that have rejoined count, so the last ones are
// rejected if the limit was lowered. A returning static member reuses its own place.
func (c *classicGroup) hasCapacity(req *JoinRequest) bool {
	if req.MemberID == "" && req.InstanceID != "" && c.static[req.InstanceID] != nil {
		return true
	}
	m := c.byID[req.MemberID]
	switch c.state {
	case Empty:
		return true
	case PreparingRebalance:
		hasJoined := m != nil && m.joining.waits
		return hasJoined || c.joining < c.g.set.MaxSize
	default:
		return m != nil || len(c.list) < c.g.set.MaxSize
	}
}

// evictOverLimit removes a member or pending id that exceeds the size limit.
func (c *classicGroup) evictOverLimit(now time.Time, id string, out *Effects) {
	delete(c.pending, id)
	if m := c.byID[id]; m != nil {
		c.remove([]*classicMember{m}, out)
	}
	if c.state == PreparingRebalance {
		c.tryCompleteJoin(now, out)
	}
}

// protocolsCompatible reports whether the request's protocols are compatible with those of the members.
func (c *classicGroup) protocolsCompatible(req *JoinRequest) bool {
	if c.state == Empty {
		return req.Type != "" && len(req.Protocols) > 0
	}
	return req.Type == c.protocolType && c.supports(req.Protocols)
}

// newID returns a member id in Kafka's form: the instance or client id, and a random part.
func (c *classicGroup) newID(req *JoinRequest) string {
	prefix := req.InstanceID
	if prefix == "" {
		prefix = req.Client.ID
	}
	if len(prefix) > maxIDPrefix {
		prefix = prefix[:maxIDPrefix]
	}
	return strings.ToValidUTF8(prefix, "") + "-" + c.g.set.NewID()
}

// requireMemberID issues a member id that the client must join again with. This way a client that never reads its
// response does not leave a member behind on each attempt (KIP-394).
func (c *classicGroup) requireMemberID(now time.Time, req *JoinRequest, to Ticket, out *Effects) {
	c.unused = false
	id := c.newID(req)
	until := now.Add(req.Session)
	c.pending.add(id, until)
	c.arm(until)
	rejectJoin(to, id, ErrMemberIDRequired, out)
}

func (c *classicGroup) addMember(now time.Time, id string, req *JoinRequest, to Ticket, out *Effects) {
	c.unused = false
	m := &classicMember{
		id: id, instance: req.InstanceID, client: sanitizeClient(req.Client), isNew: true,
		session: req.Session, rebalance: req.Rebalance, protocols: req.Protocols,
	}
	if len(c.list) == 0 {
		c.protocolType = req.Type
	}
	if c.leader == "" {
		c.leader = id
	}
	c.add(m)
	c.saveInstance(m, out)
	c.parkJoin(m, to, out)
	c.touch(m, now)
	if c.state == PreparingRebalance && c.initial {
		c.newMembers = true
	}
	c.rebalance(now, out)
}

// rejoin handles a JoinGroup with a member id. An unchanged member gets the current generation's response again. The
// leader of a stable group always starts a rebalance, because it may want to reassign for reasons that its metadata
// does not show.
func (c *classicGroup) rejoin(now time.Time, req *JoinRequest, to Ticket, out *Effects) {
	m, err := c.find(req.MemberID, req.InstanceID)
	if err != nil {
		rejectJoin(to, req.MemberID, err, out)
		return
	}
	c.touch(m, now)
	stableFollower := c.state == Stable && m.id != c.leader
	repeat := c.state == CompletingRebalance || stableFollower
	if repeat && m.matches(req.Protocols) {
		out.Joins = append(out.Joins, JoinResult{To: to, JoinResponse: c.joinResponse(m, c.membersFor(m))})
		return
	}
	c.update(m, req)
	c.parkJoin(m, to, out)
	c.rebalance(now, out)
}

func (c *classicGroup) update(m *classicMember, req *JoinRequest) {
	c.setProtocols(m, req.Protocols)
	m.session, m.rebalance = req.Session, req.Rebalance
}

// sanitizeClient makes the client id valid UTF-8, so that it can be stored as JSON.
func sanitizeClient(cl Client) Client {
	return Client{ID: strings.ToValidUTF8(cl.ID, "\uFFFD"), Host: cl.Host}
}
