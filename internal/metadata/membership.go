package metadata

import (
	"cmp"
	"encoding/json"
	"slices"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

// membership tracks the brokers' heartbeats on this process's monotonic clock, so that a jump of Redis's clock neither
// declares a live broker dead nor keeps a dead one alive.
type membership struct {
	self     int32
	isBroker bool          // any other process sends no heartbeats, and so cannot tell outages
	stale    time.Duration // see Options
	lossless bool          // see Options.LosslessFailover

	lastRead  time.Time // when the broker list was last requested
	beats     map[int32]heartbeat
	sightings map[int32]sighting
	outages   outages

	standing time.Time // when this broker was last known to be with the majority
	excused  time.Time // when Redis last seemed to fail for the other brokers too

	logServers      string // see Options
	logServersSince time.Time
}

func newMembership(opt Options) membership {
	return membership{
		self: opt.BrokerID, isBroker: !opt.NoBroker, stale: opt.Stale, lossless: opt.LosslessFailover,
		sightings: map[int32]sighting{},
		outages:   outages{maxGap: max(opt.Stale/2, opt.Heartbeat*3/2)},
	}
}

// MembershipGeneration rises when the set of live brokers changes, and when this broker's heartbeat was so late that
// the others may have taken it for dead. It also rises when Resuming changes.
func (c *Cluster) MembershipGeneration() uint64 { return c.generation.Load() }

// registration is a broker's entry in korvet:broker:nodes.
type registration struct {
	Node
	// Dead lists the registered brokers that this one has declared dead.
	Dead []int32 `json:"dead,omitempty"`
	// RedisRun is from Options.
	RedisRun string `json:"redis_run,omitempty"`
	// Safeguards is from Options.
	Safeguards *Safeguards `json:"safeguards,omitempty"`
}

// reading is the content of korvet:broker:nodes at one moment.
type reading struct {
	entries     []registration
	requestedAt time.Time
	redisMs     int64 // Redis's time
	server      redisconn.Identity
}

// age returns the age of a broker's heartbeat on Redis's clock.
func (r reading) age(n Node) time.Duration {
	return time.Duration(max(r.redisMs-n.SeenMs, 0)) * time.Millisecond
}

// heartbeat is a broker's last heartbeat.
type heartbeat struct {
	node          Node
	redisRun      string
	local         time.Time
	server        redisconn.Identity // the last one that had it
	outagesBefore int                // outages.count when it was first read
	dead          bool               // final, so that an outage revives nobody
}

// live takes in a reading, and returns the brokers that are not dead, sorted by id.
func (m *membership) live(r reading) []Node {
	m.outages.noteServer(r.server, r.requestedAt)
	m.beats = m.heartbeatsIn(r)
	m.lastRead = r.requestedAt

	// Brokers that are dead already must not count towards the majority, whose heartbeats can then show further deaths.
	m.standWithBrokers(m.survivors())
	nodes := m.survivors()

	m.noteSightings()
	return nodes
}

func (m *membership) heartbeatsIn(r reading) map[int32]heartbeat {
	beats := make(map[int32]heartbeat, len(r.entries))

	// A broker whose entry disappears has left, unless a restart or failover of Redis may have lost the entry. Then it
	// stays until it registers again or its last heartbeat expires.
	for id, beat := range m.beats {
		mayBeLost := beat.server != r.server && !m.lossless
		if mayBeLost && !beat.dead && id != m.self {
			beats[id] = beat
		}
	}

	for _, entry := range r.entries {
		n := entry.Node
		beat, known := m.beats[n.ID]
		switch {
		case !known:
			beat = heartbeat{local: r.requestedAt.Add(-r.age(n)), outagesBefore: m.outages.count}
			beat.dead = r.diedEarlier(n, m.stale)
		case beat.node.SeenMs != n.SeenMs:
			age := min(r.age(n), r.requestedAt.Sub(m.lastRead))
			beat = heartbeat{local: r.requestedAt.Add(-age), outagesBefore: m.outages.count}
		}
		beat.dead = beat.dead || r.missedUpgrade(n, m.stale)
		beat.node = n
		beat.redisRun = entry.RedisRun
		beat.server = r.server
		beats[n.ID] = beat
	}
	return beats
}

// survivors declares the brokers dead that have been silent for too long, and returns the others, sorted by id.
func (m *membership) survivors() (nodes []Node) {
	for id, beat := range m.beats {
		silent := m.lastRead.Sub(beat.local) > m.stale
		excused := m.isBroker && m.outages.excuse(beat, m.lastRead, m.stale/2)
		if silent && !excused {
			beat.dead = true
			m.beats[id] = beat
		}
		if !beat.dead {
			nodes = append(nodes, beat.node)
		}
	}
	slices.SortFunc(nodes, compareIDs)
	return nodes
}

func compareIDs(a, b Node) int { return cmp.Compare(a.ID, b.ID) }

// server identifies the Redis server that holds the heartbeats. mu must not be held.
func (c *Cluster) server() redisconn.Identity {
	return redisconn.IdentityOf(c.conn.redis, c.conn.keys.nodes())
}

// setNodes stores the live brokers, unless a more recent list has arrived first. This broker counts as live until it
// hands over, unless it is on standby. Invalid entries are ignored.
func (c *Cluster) setNodes(requestedAt time.Time, redisMs int64, entries []rueidis.RedisMessage) {
	r := reading{requestedAt: requestedAt, redisMs: redisMs, server: c.server()}
	for i := range entries {
		var entry registration
		err := json.Unmarshal([]byte(text(entries, i)), &entry)
		if err == nil {
			r.entries = append(r.entries, entry)
		}
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if requestedAt.Before(c.members.lastRead) {
		return
	}

	previous, registered := c.members.beats[c.self.ID]
	late := registered && c.opt.Now().Sub(previous.local) > (c.opt.Heartbeat+c.opt.Stale)/2
	nodes := c.members.live(r)
	c.checkAddresses(nodes)
	lacksSelf := !c.handedOver && !c.OnStandby() && !slices.ContainsFunc(nodes, c.isSelf)
	if len(nodes) == 0 || lacksSelf {
		nodes = append(nodes, c.self)
		slices.SortFunc(nodes, compareIDs)
	}

	c.listed = nodes
	c.publishNodes()
	if late {
		c.generation.Add(1)
	}
}
