package metadata

import (
	"slices"
	"time"
)

// expiredFor is how long a broker counts among Expired. Its clients learn their new leaders within that time.
const expiredFor = 10 * time.Second

// expiredNode is a broker whose heartbeats have stopped, although it has not left.
type expiredNode struct {
	Node
	at time.Time
}

// Expired returns the brokers that have just been declared dead. They may only be cut off, and still have clients.
func (c *Cluster) Expired() []Node {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.members.recentlyExpired()
}

// recentlyExpired counts time only while the list is read, since a broker may have returned after that.
func (m *membership) recentlyExpired() (nodes []Node) {
	for _, n := range m.expired {
		if m.lastRead.Sub(n.at) < expiredFor {
			nodes = append(nodes, n.Node)
		}
	}
	return nodes
}

// noteExpired compares the live brokers with those before the last call of live.
func (m *membership) noteExpired(before, live []Node) {
	for _, n := range before {
		m.expired = append(m.expired, expiredNode{n, m.lastRead})
	}

	m.expired = slices.DeleteFunc(m.expired, func(n expiredNode) bool {
		// A broker that has left has no heartbeat, and one that died before this process started has never renewed it.
		return !m.beats[n.ID].renewed || slices.ContainsFunc(live, func(other Node) bool { return other.ID == n.ID })
	})
}
