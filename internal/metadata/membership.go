package metadata

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/redis/rueidis"
)

// membership tracks the brokers' heartbeats on this process's monotonic clock, so that a jump of Redis's clock neither
// declares a live broker dead nor keeps a dead one alive.
type membership struct {
	read  time.Time // when the broker list was last requested
	beats map[int32]heartbeat
}

// heartbeat is a broker's last heartbeat.
type heartbeat struct {
	redisMs int64
	local   time.Time
}

// live returns the brokers with a heartbeat within stale, given a list requested at asked and read at redisMs.
func (m *membership) live(nodes []Node, asked time.Time, redisMs int64, stale time.Duration) []Node {
	beats := make(map[int32]heartbeat, len(nodes))
	for _, n := range nodes {
		beat, known := m.beats[n.ID]
		if !known || beat.redisMs != n.SeenMs {
			age := time.Duration(max(redisMs-n.SeenMs, 0)) * time.Millisecond
			if known {
				age = min(age, asked.Sub(m.read))
			}
			beat = heartbeat{n.SeenMs, asked.Add(-age)}
		}
		beats[n.ID] = beat
	}
	m.read, m.beats = asked, beats
	return slices.DeleteFunc(nodes, func(n Node) bool { return asked.Sub(beats[n.ID].local) > stale })
}

// setNodes stores the live brokers, unless a later list has arrived first. This broker counts until it resigns. Entries that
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
	nodes = s.members.live(nodes, asked, redisMs, s.opt.Stale)
	if len(nodes) == 0 || !s.resigned.Load() && !slices.ContainsFunc(nodes, func(n Node) bool { return n.ID == s.self.ID }) {
		nodes = append(nodes, s.self)
	}
	s.snap.Store(s.snap.Load().withNodes(nodes))
}
