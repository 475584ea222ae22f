package metadata

import (
	"cmp"
	"slices"
	"time"
)

// KnownNode is a broker that this process has seen registered.
type KnownNode struct {
	Node
	// Absence is for how long it has been dead, stopped or on standby. It grows only while the brokers can be read,
	// because the broker may have returned since.
	Absence time.Duration
}

// sighting is a broker's latest registration, and when it last counted as live.
type sighting struct {
	node Node
	at   time.Time
}

// Known returns the live and the absent brokers, sorted by id. This broker is always among them, and never absent.
func (c *Cluster) Known() []KnownNode {
	c.mu.Lock()
	defer c.mu.Unlock()

	known := []KnownNode{{Node: c.self}}
	for _, s := range c.members.sightings {
		if c.isOther(s.node) {
			known = append(known, KnownNode{Node: s.node, Absence: c.members.lastRead.Sub(s.at)})
		}
	}
	slices.SortFunc(known, func(a, b KnownNode) int { return cmp.Compare(a.ID, b.ID) })
	return known
}

// noteSightings remembers the registered brokers, which Redis forgets when they leave.
func (m *membership) noteSightings() {
	for id, beat := range m.beats {
		_, known := m.sightings[id]
		switch {
		case !beat.dead:
			m.sightings[id] = sighting{node: beat.node, at: m.lastRead}
		case !known:
			m.sightings[id] = sighting{node: beat.node, at: beat.local}
		}
	}
}
