package group

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"
)

// consumerRecord is the stored form of a consumer group, without its members.
type consumerRecord struct {
	Type            Type   `json:"type"`
	SinceMs         int64  `json:"since_ms"` // Unix ms
	Epoch           int32  `json:"epoch"`
	AssignmentEpoch int32  `json:"assignment_epoch"`
	Assignor        string `json:"assignor,omitempty"`
	TopicsHash      uint64 `json:"topics_hash,string,omitempty"`
}

// consumerMemberRecord is the stored form of a member.
type consumerMemberRecord struct {
	InstanceID    string             `json:"instance_id,omitempty"`
	ClientID      string             `json:"client_id"`
	ClientHost    string             `json:"client_host"`
	Rack          string             `json:"rack,omitempty"`
	RebalanceMs   int64              `json:"rebalance_ms"`
	Topics        []string           `json:"topics,omitempty"`
	Regexp        string             `json:"regexp,omitempty"`
	Restricted    bool               `json:"restricted,omitempty"`
	Assignor      string             `json:"assignor,omitempty"`
	Classic       *classicPartRecord `json:"classic,omitempty"`
	Epoch         int32              `json:"epoch"`
	PreviousEpoch int32              `json:"previous_epoch"`
	State         memberState        `json:"state"`
	Target        partitionRanges    `json:"target,omitempty"`
	Assigned      partitionRanges    `json:"assigned,omitempty"`
	Revoking      partitionRanges    `json:"revoking,omitempty"`
}

type classicPartRecord struct {
	SessionMs int64            `json:"session_ms"`
	Protocols []protocolRecord `json:"protocols"`
}

func (m *consumerMember) encode() []byte {
	l := consumerMemberRecord{
		InstanceID: m.instance, ClientID: m.client.ID, ClientHost: m.client.Host, Rack: m.rack,
		RebalanceMs: m.rebalance.Milliseconds(), Topics: m.topics, Regexp: m.regexp, Restricted: m.access.restricted,
		Assignor: m.assignor, Epoch: m.epoch, PreviousEpoch: m.previousEpoch, State: m.state,
		Target: rangesOf(m.target), Assigned: rangesOf(m.assigned), Revoking: rangesOf(m.revoking),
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
	c.epoch, c.assignmentEpoch = record.Epoch, record.AssignmentEpoch
	c.assignor, c.topicsHash = record.Assignor, record.TopicsHash
	for _, id := range slices.Sorted(maps.Keys(st.Members)) {
		m, assigned, revoking, err := decodeConsumerMember(id, st.Members[id])
		if err != nil {
			return nil, err
		}
		if err := c.addRegexp(m.regexp); err != nil {
			return nil, fmt.Errorf("decode member %q: %w", id, err)
		}
		c.add(m)
		c.setPartitions(m, assigned, revoking)
		c.startTimers(now, m)
	}
	c.unsaved = unsaved{}
	c.state, c.since = c.currentState(), time.UnixMilli(record.SinceMs)
	return c, nil
}

// startTimers starts a restored member's timeouts from now.
func (c *consumerGroup) startTimers(now time.Time, m *consumerMember) {
	if m.classic != nil {
		c.setTimer(&m.sessionDeadline, now.Add(m.classic.session))
		c.due = now // classic requests carry no view of the topics, so get one from an immediate Tick
		return
	}
	c.setTimer(&m.sessionDeadline, now.Add(c.g.set.ConsumerSession))
	if m.state == memberUnrevoked {
		c.setTimer(&m.rebalanceDeadline, now.Add(m.rebalance))
	}
}

func decodeConsumerMember(id string, text []byte) (m *consumerMember, assigned, revoking partitionSet, err error) {
	var l consumerMemberRecord
	if err := json.Unmarshal(text, &l); err != nil {
		return nil, nil, nil, fmt.Errorf("decode member %q: %w", id, err)
	}
	m = &consumerMember{
		id: id, instance: l.InstanceID, client: Client{ID: l.ClientID, Host: l.ClientHost}, rack: l.Rack,
		rebalance: time.Duration(l.RebalanceMs) * time.Millisecond,
		regexp:    l.Regexp, access: topicAccess{restricted: l.Restricted}, assignor: l.Assignor,
		epoch: l.Epoch, previousEpoch: l.PreviousEpoch, state: l.State,
	}
	m.setTopics(l.Topics)
	if l.Classic != nil {
		m.classic = &classicPart{session: time.Duration(l.Classic.SessionMs) * time.Millisecond}
		for _, p := range l.Classic.Protocols {
			m.classic.protocols = append(m.classic.protocols, Protocol(p))
		}
		if len(m.classic.protocols) == 0 {
			return nil, nil, nil, fmt.Errorf("decode member %q: no protocols", id)
		}
	}
	sets := make([]partitionSet, 3)
	for i, ranges := range []partitionRanges{l.Target, l.Assigned, l.Revoking} {
		sets[i], err = ranges.set()
		if err != nil {
			return nil, nil, nil, fmt.Errorf("decode member %q: %w", id, err)
		}
	}
	m.target = sets[0]
	return m, sets[1], sets[2], nil
}
