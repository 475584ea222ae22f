package metadata

import (
	"context"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

// A broker that is cut off together with a Redis primary sees all other heartbeats stop, and one that is cut off from
// Redis sees none. Neither must claim partitions. So a broker tracks its standing: the last time at which it was known
// to be with the majority. See docs/adr/placement.md.

// confirmStanding renews the standing after a heartbeat that was sent at the given time, if a majority of the Redis
// servers follow the primary that took it.
func (c *Cluster) confirmStanding(ctx context.Context, sentAt time.Time) {
	if replicas := redisconn.ReplicasOf(c.conn.redis); replicas != nil {
		ctx, cancel := context.WithTimeout(ctx, c.opt.Stale/2)
		defer cancel()
		if err := replicas.ConfirmMajority(ctx, c.conn.keys.nodes()); err != nil {
			c.conn.log.Debug("Redis's replicas have not confirmed the heartbeat", "error", err)
			return
		}
	}

	server := c.server()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.members.outages.noteServer(server, sentAt)
	c.members.confirm(sentAt, c.opt.Now())
}

// confirm takes in that a heartbeat of this broker has reached the Redis that the majority uses.
func (m *membership) confirm(sentAt, confirmedAt time.Time) {
	m.renewStanding(sentAt)
	m.outages.noteHeartbeat(sentAt, confirmedAt)
}

func (c *Cluster) renewStanding(at time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.members.renewStanding(at)
}

func (m *membership) renewStanding(at time.Time) {
	if at.After(m.standing) {
		m.standing = at
	}
}

// standWithBrokers renews the standing up to the time at which this broker and a majority of the others were last seen.
// A primary that only lacks replicas thus keeps its brokers.
func (m *membership) standWithBrokers(nodes []Node) {
	own, registered := m.beats[m.self]
	if !registered || len(nodes) == 0 {
		return
	}
	var seen []time.Time
	for _, n := range nodes {
		seen = append(seen, m.beats[n.ID].local)
	}
	slices.SortFunc(seen, func(a, b time.Time) int { return b.Compare(a) })
	at := seen[len(seen)/2]
	if own.local.Before(at) {
		at = own.local
	}
	m.confirm(at, at)
}

// CutOff reports that this broker has lost its standing, and has left its partitions and groups to the others.
func (c *Cluster) CutOff() bool { return c.cutOff.Load() }

// listedWhileCutOff is how long a broker that is cut off still lists itself.
const listedWhileCutOff = time.Minute

// Listed returns the brokers that clients should know. In an outage of Redis every broker is cut off, and lists that
// each lacked another broker would make librdkafka drop and add them over and over. So a broker leaves its own list
// only when its view of the cluster has grown old.
func (c *Cluster) Listed() []Node {
	if !c.CutOff() {
		return c.Nodes()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.opt.Now().Sub(c.members.standing) > listedWhileCutOff {
		return c.Nodes()
	}
	return c.listed
}

// checkStanding steps aside or returns, as time passes without a heartbeat.
func (c *Cluster) checkStanding() {
	shared := redisconn.SharesOutage(c.conn.redis)
	c.mu.Lock()
	defer c.mu.Unlock()
	if shared {
		c.members.excused = c.opt.Now()
	}
	if c.hasStanding() == c.CutOff() {
		c.publishNodes()
	}
}

// hasStanding reports whether the other brokers may still count this one as live. After a failover they wait half of
// Stale longer for it, and while Redis is down for all of them they declare nobody dead. mu is held.
func (c *Cluster) hasStanding() bool {
	if !c.introduced.Load() || !slices.ContainsFunc(c.listed, c.isOther) {
		return true
	}
	now, grace := c.opt.Now(), c.opt.Stale/2
	return now.Sub(c.members.standing) <= c.opt.Stale+grace || now.Sub(c.members.excused) <= grace
}

// publishNodes makes the listed brokers the result of Nodes. Without standing or on standby it leaves this one out, so
// that its clients are sent where the other brokers send theirs. mu is held.
func (c *Cluster) publishNodes() {
	nodes, cutOff := c.listed, !c.hasStanding()
	standsBy := c.OnStandby() && slices.ContainsFunc(nodes, c.isOther)
	if cutOff || standsBy {
		nodes = slices.DeleteFunc(slices.Clone(nodes), c.isSelf)
	}
	before := *c.nodes.Swap(&nodes)
	sameBoot := func(a, b Node) bool { return a.BootID == b.BootID }
	if !slices.EqualFunc(before, nodes, sameBoot) {
		c.generation.Add(1)
	}
	if wasCutOff := c.cutOff.Swap(cutOff); cutOff == wasCutOff {
		return
	}
	c.notify()
	if cutOff {
		c.conn.log.Error("this broker is cut off from Redis or from most of its servers: " +
			"it sends its clients to the other brokers")
	} else {
		c.conn.log.Info("this broker is no longer cut off, and takes its partitions back")
	}
}
