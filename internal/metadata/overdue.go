package metadata

import "slices"

// Overdue returns the other brokers that may have failed together with a Redis server that has just been replaced. They
// keep their partitions until they are declared dead, because they may only need time to reconnect.
func (c *Cluster) Overdue() (ids []int32) {
	c.noteLogServers()

	c.mu.Lock()
	defer c.mu.Unlock()
	m := &c.members
	now := c.opt.Now()

	// By then they are back or dead, unless this broker cannot read their heartbeats.
	if now.Sub(m.logServersSince) > m.stale*3/2 {
		return nil
	}

	for id, beat := range m.beats {
		if id != m.self && now.Sub(beat.local) > m.outages.maxGap {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// noteLogServers records when the logs' Redis has restarted or failed over.
func (c *Cluster) noteLogServers() {
	servers := c.opt.LogServers()

	c.mu.Lock()
	defer c.mu.Unlock()
	if servers != c.members.logServers {
		c.members.logServers = servers
		c.members.logServersSince = c.opt.Now()
	}
}
