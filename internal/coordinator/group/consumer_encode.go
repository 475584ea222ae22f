package group

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"
)

// consumerRecord is the stored form of a consumer group, without its members.
type consumerRecord struct {
	Type Type `json:"type"`
	rosterRecord
	Assignor   string `json:"assignor,omitempty"`
	TopicsHash uint64 `json:"topics_hash,string,omitempty"`
}

// consumerMemberRecord is the stored form of a consumerMember.
type consumerMemberRecord struct {
	rosterMemberRecord
	Topics     []string           `json:"topics,omitempty"`
	Regexp     string             `json:"regexp,omitempty"`
	Restricted bool               `json:"restricted,omitempty"`
	Assignor   string             `json:"assignor,omitempty"`
	Classic    *classicPartRecord `json:"classic,omitempty"`
}

type classicPartRecord struct {
	SessionMs int64            `json:"session_ms"`
	Protocols []protocolRecord `json:"protocols"`
}

func (m *consumerMember) encode() []byte {
	l := consumerMemberRecord{
		rosterMemberRecord: m.record(),
		Topics:             m.topics, Regexp: m.regexp, Restricted: m.access.restricted, Assignor: m.assignor,
	}
	if m.classic != nil {
		l.Classic = &classicPartRecord{SessionMs: m.classic.session.Milliseconds()}
		for _, p := range m.classic.protocols {
			l.Classic.Protocols = append(l.Classic.Protocols, protocolRecord(p))
		}
	}
	return encode(l)
}

// decodeConsumer restores a group. Sessions restart, because no heartbeats were served while it had no coordinator.
func decodeConsumer(g *Group, st Stored, now time.Time) (machine, error) {
	var record consumerRecord
	if err := json.Unmarshal(st.Group, &record); err != nil {
		return nil, fmt.Errorf("decode consumer group: %w", err)
	}

	c := newConsumer(g, now)
	c.assignor, c.topicsHash = record.Assignor, record.TopicsHash
	if err := c.restore(record.rosterRecord, st, decodeConsumerMember); err != nil {
		return nil, err
	}

	for id, m := range c.members {
		if err := c.subs.addRegexp(m.regexp); err != nil {
			return nil, fmt.Errorf("decode member %q: %w", id, err)
		}
		if m.classic != nil {
			c.timers.due = now // classic requests carry no view of the topics, so get one from an immediate Tick
		} else {
			c.timers.limitRevocation(now, &m.member, m.state == memberUnrevoked)
		}
	}
	c.renew(now)
	return c, nil
}

func decodeConsumerMember(id string, text []byte) (*consumerMember, error) {
	var l consumerMemberRecord
	if err := json.Unmarshal(text, &l); err != nil {
		return nil, err
	}

	m := &consumerMember{
		member: l.member(id), regexp: l.Regexp, access: topicAccess{restricted: l.Restricted}, assignor: l.Assignor,
	}
	m.setTopics(l.Topics)
	if l.Classic == nil {
		return m, nil
	}

	if len(l.Classic.Protocols) == 0 {
		return nil, errors.New("no protocols")
	}
	m.classic = &classicPart{session: time.Duration(l.Classic.SessionMs) * time.Millisecond}
	for _, p := range l.Classic.Protocols {
		m.classic.protocols = append(m.classic.protocols, Protocol(p))
	}
	return m, nil
}
