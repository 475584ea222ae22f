package metadata

import (
	"encoding/json"
	"slices"
	"sync/atomic"
	"time"

	"github.com/redis/rueidis"
)

// membership tracks the brokers' heartbeats on this process's monotonic clock, so that a jump of Redis's clock neither
// declares a live broker dead nor keeps a dead one alive.
type membership struct {
	read  time.Time // when the broker list was last requested
	beats map[int32]heartbeat

	generation  atomic.Uint64
	interrupted atomic.Bool // a heartbeat of this broker has failed since the list was read
}

// MembershipGeneration rises when the set of live brokers changes, and when this broker's heartbeat was so late that the others
// may have taken it for dead. It also rises when Resuming changes.
func (s *Store) MembershipGeneration() uint64 { return s.members.generation.Load() }

// heartbeat is a broker's last heartbeat.
type heartbeat struct {
	redisMs int64
	local   time.Time
	excused bool // local was moved ahead because Redis was unreachable
}

// live returns the brokers with a heartbeat within stale, given a list requested at asked and read at redisMs. After an
// outage of Redis the others get half of stale to return, or the first broker to reconnect would take all partitions.
func (m *membership) live(nodes []Node, asked time.Time, redisMs int64, stale time.Duration) []Node {
	interrupted := m.interrupted.Swap(false)
	beats := make(map[int32]heartbeat, len(nodes))
	for _, n := range nodes {
		beat, known := m.beats[n.ID]
		wasLive := known && m.read.Sub(beat.local) <= stale
		if !known || beat.redisMs != n.SeenMs {
			age := time.Duration(max(redisMs-n.SeenMs, 0)) * time.Millisecond
			if known {
				age = min(age, asked.Sub(m.read))
			}
			beat = heartbeat{redisMs: n.SeenMs, local: asked.Add(-age)}
		}
		if interrupted && wasLive && !beat.excused && asked.Sub(beat.local) > stale/2 {
			beat.local, beat.excused = asked.Add(-stale/2), true
		}
		beats[n.ID] = beat
	}
	m.read, m.beats = asked, beats
	return slices.DeleteFunc(nodes, func(n Node) bool { return asked.Sub(beats[n.ID].local) > stale })
}

// setNodes stores the live brokers, unless a later list has arrived first. This broker counts until it hands over. Entries that
// do not decode are ignored.
func (s *Store) setNodes(asked time.Time, redisMs int64, entries []rueidis.RedisMessage) {
	var nodes []Node
	for i := range entries {
		var n Node
		if json.Unmarshal([]byte(text(entries, i)), &n) == nil {
			nodes = append(nodes, n)
		}
	}
	s.apply.Lock()
	defer s.apply.Unlock()
	if asked.Before(s.members.read) {
		return
	}
	previous, beating := s.members.beats[s.self.ID]
	late := beating && s.opt.Now().Sub(previous.local) > (s.opt.Heartbeat+s.opt.Stale)/2
	nodes = s.members.live(nodes, asked, redisMs, s.opt.Stale)
	if len(nodes) == 0 || !s.handedOver.Load() && !slices.ContainsFunc(nodes, func(n Node) bool { return n.ID == s.self.ID }) {
		nodes = append(nodes, s.self)
	}
	before := s.snap.Load()
	s.snap.Store(before.withNodes(nodes))
	sameBoot := func(a, b Node) bool { return a.BootID == b.BootID }
	if late || !slices.EqualFunc(before.nodes, s.Nodes(), sameBoot) {
		s.members.generation.Add(1)
	}
}
