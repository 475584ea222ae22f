package metadata

import (
	"cmp"
	"encoding/json"
	"slices"
	"sync/atomic"
	"time"

	"github.com/redis/rueidis"
)

// membership tracks the brokers' heartbeats on this process's monotonic clock, so that a jump of Redis's clock neither
// declares a live broker dead nor keeps a dead one alive.
type membership struct {
	lastRead time.Time // when the broker list was last requested
	beats    map[int32]heartbeat
	expired  []expiredNode

	self          int32
	needsStanding bool      // this process is a broker
	standing      time.Time // when it was last known to be with the majority
	excused       time.Time // when Redis last seemed to fail for the other brokers too

	interrupted atomic.Bool // a heartbeat of this broker has failed since the list was read
}

// MembershipGeneration rises when the set of live brokers changes, and when this broker's heartbeat was so late that
// the others may have taken it for dead. It also rises when Resuming changes.
func (c *Cluster) MembershipGeneration() uint64 { return c.generation.Load() }

// heartbeat is a broker's last heartbeat.
type heartbeat struct {
	redisMs  int64
	local    time.Time
	renewed  bool // this process has also seen an earlier one
	extended bool // local was moved ahead because Redis was unreachable
}

// live returns the brokers with a heartbeat within stale. The list was requested at requestedAt and read at redisMs.
// After a Redis outage, brokers get half of stale to reconnect; otherwise the first to do so would take all partitions.
func (m *membership) live(nodes []Node, requestedAt time.Time, redisMs int64, stale time.Duration) []Node {
	interrupted := m.interrupted.Swap(false)
	beats := make(map[int32]heartbeat, len(nodes))
	for _, n := range nodes {
		beat, known := m.beats[n.ID]
		wasLive := known && m.lastRead.Sub(beat.local) <= stale
		if !known || beat.redisMs != n.SeenMs {
			age := time.Duration(max(redisMs-n.SeenMs, 0)) * time.Millisecond
			if known {
				age = min(age, requestedAt.Sub(m.lastRead))
			}
			beat = heartbeat{redisMs: n.SeenMs, local: requestedAt.Add(-age), renewed: known}
		}
		if interrupted && wasLive && !beat.extended && requestedAt.Sub(beat.local) > stale/2 {
			beat.local, beat.extended = requestedAt.Add(-stale/2), true
		}
		beats[n.ID] = beat
	}
	m.lastRead, m.beats = requestedAt, beats
	dead := func(n Node) bool {
		seen := beats[n.ID].local
		// If the standing ended at about the same time, it may be this broker that is cut off.
		missedByMajority := !m.needsStanding || m.standing.Sub(seen) > stale/2
		return requestedAt.Sub(seen) > stale && missedByMajority
	}
	nodes = slices.DeleteFunc(nodes, dead)
	m.standWithBrokers(nodes)
	return slices.DeleteFunc(nodes, dead)
}

// setNodes stores the live brokers, unless a more recent list has arrived first. This broker counts as live until it
// hands over, unless it is off duty. Invalid entries are ignored.
func (c *Cluster) setNodes(requestedAt time.Time, redisMs int64, entries []rueidis.RedisMessage) {
	var nodes []Node
	for i := range entries {
		var n Node
		if json.Unmarshal([]byte(text(entries, i)), &n) == nil {
			nodes = append(nodes, n)
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if requestedAt.Before(c.members.lastRead) {
		return
	}
	previous, registered := c.members.beats[c.self.ID]
	late := registered && c.opt.Now().Sub(previous.local) > (c.opt.Heartbeat+c.opt.Stale)/2
	nodes = c.members.live(nodes, requestedAt, redisMs, c.opt.Stale)
	lacksSelf := !c.handedOver && !c.OffDuty() && !slices.ContainsFunc(nodes, c.isSelf)
	if len(nodes) == 0 || lacksSelf {
		nodes = append(nodes, c.self)
	}
	slices.SortFunc(nodes, func(a, b Node) int { return cmp.Compare(a.ID, b.ID) })
	c.members.noteExpired(c.listed, nodes)
	c.listed = nodes
	c.publishNodes()
	if late {
		c.generation.Add(1)
	}
}
