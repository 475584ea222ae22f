package group

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/korvet-io/korvet/internal/coordinator/streams"
)

// streamsRecord is the stored form of a streams group, without its members.
type streamsRecord struct {
	Type Type `json:"type"`
	rosterRecord
	Topology streams.Topology `json:"topology"`
	Rules    streams.Rules    `json:"rules"`
}

// streamsMemberRecord is the stored form of a streamsMember.
type streamsMemberRecord struct {
	rosterMemberRecord
	Standby       assignmentRecord       `json:"standby"`
	Granted       map[int32]partitionSet `json:"granted,omitempty"`
	TopologyEpoch int32                  `json:"topology_epoch,omitempty"`
	Process       string                 `json:"process"`
	Endpoint      *Endpoint              `json:"endpoint,omitempty"`
	Tags          map[string]string      `json:"tags,omitempty"`
}

func (s *streamsGroup) encode() []byte {
	return encode(streamsRecord{
		Type: Streams, rosterRecord: s.record(), Topology: *s.tasks.topology, Rules: s.rules,
	})
}

func (m *streamsMember) encode() []byte {
	return encode(streamsMemberRecord{
		rosterMemberRecord: m.record(), Standby: m.standby.record(), Granted: m.granted,
		TopologyEpoch: m.topologyEpoch, Process: m.process, Endpoint: m.endpoint, Tags: m.tags,
	})
}

// decodeStreams restores a group. Sessions restart, because no heartbeats were served while it had no coordinator.
func decodeStreams(g *Group, st Stored, now time.Time) (machine, error) {
	var record streamsRecord
	err := json.Unmarshal(st.Group, &record)
	if err == nil {
		err = record.Topology.Normalize()
	}
	if err != nil {
		return nil, fmt.Errorf("decode streams group: %w", err)
	}

	s := newStreams(g, now)
	s.tasks = newTaskIndex(&record.Topology)
	s.rules = record.Rules
	if err := s.restore(record.rosterRecord, st, decodeStreamsMember); err != nil {
		return nil, err
	}

	// If Redis has lost a save of the group record, members can be ahead of it. Their epochs must not go back.
	if st.Generation > s.epoch {
		s.epoch = st.Generation
		s.bumpEpoch()
	}

	for _, m := range s.members {
		s.timers.limitRevocation(now, &m.member, m.isRevoking())
	}
	s.renew(now)
	return s, nil
}

func decodeStreamsMember(id string, text []byte) (*streamsMember, error) {
	var l streamsMemberRecord
	if err := json.Unmarshal(text, &l); err != nil {
		return nil, err
	}
	return &streamsMember{
		member: l.member(id), standby: l.Standby.assignment(), granted: l.Granted,
		topologyEpoch: l.TopologyEpoch, process: l.Process, endpoint: l.Endpoint, tags: l.Tags, unconfirmed: true,
	}, nil
}
