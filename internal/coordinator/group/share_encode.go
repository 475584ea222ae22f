package group

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/google/uuid"
)

// shareRecord is the stored form of a share group, without its members.
type shareRecord struct {
	Type       Type                `json:"type"`
	SinceMs    int64               `json:"since_ms"` // Unix ms
	Epoch      int32               `json:"epoch"`
	TopicsHash uint64              `json:"topics_hash,string,omitempty"`
	Topics     []uuid.UUID         `json:"topics,omitempty"`
	Initial    map[uuid.UUID]int32 `json:"initial_partitions,omitempty"`
}

// shareMemberRecord is the stored form of a member.
type shareMemberRecord struct {
	ClientID   string   `json:"client_id"`
	ClientHost string   `json:"client_host"`
	Rack       string   `json:"rack,omitempty"`
	Topics     []string `json:"topics,omitempty"` // sorted and unique
}

// save emits the group record with changed and removed members.
func (s *shareGroup) save(out *Effects, members map[string][]byte, gone []string) {
	out.save(&Changes{
		Generation: s.epoch, Members: members, Gone: gone,
		Group: encode(shareRecord{Share, s.since.UnixMilli(), s.epoch, s.topicsHash, s.topics, s.initial}),
	})
}

// decodeShare restores a group. Sessions restart, because no heartbeats were served while it had no coordinator.
func decodeShare(g *Group, st Stored, now time.Time) (machine, error) {
	var record shareRecord
	if err := json.Unmarshal(st.Group, &record); err != nil {
		return nil, fmt.Errorf("decode share group: %w", err)
	}
	s := newShareGroup(g, max(record.Epoch, st.Generation), time.UnixMilli(record.SinceMs))
	s.topicsHash = record.TopicsHash
	maps.Copy(s.initial, record.Initial)
	s.addTopics(record.Topics)
	for id, text := range st.Members {
		m := &shareMember{}
		if err := json.Unmarshal(text, &m.shareMemberRecord); err != nil {
			return nil, fmt.Errorf("decode member %q: %w", id, err)
		}
		m.Topics = slices.Compact(slices.Sorted(slices.Values(m.Topics)))
		s.members[id] = m
	}
	s.renew(now)
	return s, nil
}

// ShareTopicsOf returns the topics that a stored group record lists, if it is that of a share group. Each has the
// number of partitions with which it was first assigned, or 0 if it has not been.
func ShareTopicsOf(groupRecord []byte) map[uuid.UUID]int32 {
	var record shareRecord
	if json.Unmarshal(groupRecord, &record) != nil || record.Type != Share {
		return nil
	}
	topics := make(map[uuid.UUID]int32, len(record.Topics))
	for _, id := range record.Topics {
		topics[id] = record.Initial[id]
	}
	return topics
}

// WithShareTopics returns the changes that add topics to a stored share group, or create it. It is for restoring a
// backup while no coordinator runs.
func WithShareTopics(name string, st Stored, topics []uuid.UUID, now time.Time) (*Changes, error) {
	g := New(name, &Settings{}, now)
	if st.Group != nil {
		restored, err := Restore(name, g.set, st, now)
		if err != nil {
			return nil, err
		}
		g = restored
	}
	s, err := g.asShareGroup(now, true)
	if err != nil {
		return nil, err
	}
	var out Effects
	s.addTopics(topics)
	s.save(&out, nil, nil)
	return out.Save, nil
}
