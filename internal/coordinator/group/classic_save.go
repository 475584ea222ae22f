package group

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"
)

// savedGroup mirrors the stored state: the last stable generation, or an empty group.
type savedGroup struct {
	record  classicRecord
	members map[string][]byte // the assignments by member id
	static  map[string]string // the member ids by instance id
}

func newSavedGroup() savedGroup {
	return savedGroup{members: map[string][]byte{}, static: map[string]string{}}
}

func (s *savedGroup) add(m *classicMember) {
	s.members[m.id] = m.assignment
	if m.instance != "" {
		s.static[m.instance] = m.id
	}
}

// classicRecord is the stored form of a classic group, without its members.
type classicRecord struct {
	Type         Type   `json:"type"`
	State        State  `json:"state"`
	SinceMs      int64  `json:"since_ms"` // Unix ms
	Generation   int32  `json:"generation"`
	ProtocolType string `json:"protocol_type"`
	Protocol     string `json:"protocol,omitempty"`
	Leader       string `json:"leader,omitempty"`
}

// classicMemberRecord is the stored form of a member.
type classicMemberRecord struct {
	InstanceID  string           `json:"instance_id,omitempty"`
	ClientID    string           `json:"client_id"`
	ClientHost  string           `json:"client_host"`
	SessionMs   int64            `json:"session_ms"`
	RebalanceMs int64            `json:"rebalance_ms"`
	Protocols   []protocolRecord `json:"protocols"`
	Assignment  []byte           `json:"assignment"`
}

type protocolRecord struct {
	Name     string `json:"name"`
	Metadata []byte `json:"metadata"`
}

// saveAll saves the group and all its members.
func (c *classicGroup) saveAll(out *Effects) {
	before := c.saved.members
	c.saved = newSavedGroup()
	c.saved.record = classicRecord{
		Type: Classic, State: c.state, SinceMs: c.since.UnixMilli(), Generation: c.generation,
		ProtocolType: c.protocolType, Protocol: c.protocol, Leader: c.leader,
	}
	ch := &Changes{
		Generation: c.generation, Group: encode(c.saved.record), Members: make(map[string][]byte, len(c.list)),
	}
	for _, m := range c.list {
		c.saved.add(m)
		ch.Members[m.id] = encodeMember(m, m.assignment)
	}
	for _, id := range slices.Sorted(maps.Keys(before)) {
		if c.byID[id] == nil {
			ch.Gone = append(ch.Gone, id)
		}
	}
	out.save(ch)
}

// saveInstance saves a static member's new member id in the stored generation. Otherwise a coordinator that loads the
// old id would fence the new one permanently. If the stored generation does not have the instance, nothing is saved:
// after a load the member counts as new.
func (c *classicGroup) saveInstance(m *classicMember, out *Effects) {
	old, ok := c.saved.static[m.instance]
	if !ok {
		return
	}
	assignment := c.saved.members[old]
	delete(c.saved.members, old)
	c.saved.members[m.id] = assignment
	c.saved.static[m.instance] = m.id
	if c.saved.record.Leader == old {
		c.saved.record.Leader = m.id
	}
	out.save(&Changes{
		Generation: c.saved.record.Generation,
		Group:      encode(c.saved.record),
		Members:    map[string][]byte{m.id: encodeMember(m, assignment)},
		Gone:       []string{old},
	})
}

func encodeMember(m *classicMember, assignment []byte) []byte {
	l := classicMemberRecord{
		InstanceID: m.instance, ClientID: m.client.ID, ClientHost: m.client.Host,
		SessionMs: m.session.Milliseconds(), RebalanceMs: m.rebalance.Milliseconds(),
		Protocols: make([]protocolRecord, 0, len(m.protocols)), Assignment: assignment,
	}
	for _, p := range m.protocols {
		l.Protocols = append(l.Protocols, protocolRecord(p))
	}
	return encode(l)
}

// decodeClassic restores a group. Sessions restart, because no heartbeats were served while it had no coordinator.
func decodeClassic(g *Group, st Stored, now time.Time) (machine, error) {
	var record classicRecord
	if err := json.Unmarshal(st.Group, &record); err != nil {
		return nil, fmt.Errorf("decode classic group: %w", err)
	}
	c := newClassic(g, now)
	c.unused = false
	c.generation = record.Generation
	c.protocolType, c.protocol = record.ProtocolType, record.Protocol
	c.since = time.UnixMilli(record.SinceMs)
	for _, id := range slices.Sorted(maps.Keys(st.Members)) {
		m, err := decodeMember(id, st.Members[id])
		if err != nil {
			return nil, err
		}
		c.restoreMember(m, now)
	}
	if len(c.list) > 0 {
		c.state = Stable
		c.leader = record.Leader
		if c.byID[c.leader] == nil {
			c.leader = c.list[0].id
		}
	}
	c.topics = c.subscriptions()
	c.saved.record = record
	return c, nil
}

// restoreMember adds a member of a stored generation.
func (c *classicGroup) restoreMember(m *classicMember, now time.Time) {
	c.add(m)
	c.saved.add(m)
	c.touch(m, now)
}

func decodeMember(id string, text []byte) (*classicMember, error) {
	var l classicMemberRecord
	if err := json.Unmarshal(text, &l); err != nil {
		return nil, fmt.Errorf("decode member %q: %w", id, err)
	}
	m := &classicMember{
		id: id, instance: l.InstanceID, client: Client{ID: l.ClientID, Host: l.ClientHost},
		session:    time.Duration(l.SessionMs) * time.Millisecond,
		rebalance:  time.Duration(l.RebalanceMs) * time.Millisecond,
		assignment: bytes.Clone(l.Assignment),
	}
	ps := make([]Protocol, 0, len(l.Protocols))
	for _, p := range l.Protocols {
		ps = append(ps, Protocol(p))
	}
	m.protocols = cloneProtocols(ps)
	return m, nil
}
