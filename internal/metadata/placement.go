package metadata

import (
	"encoding/binary"
	"hash/fnv"

	"github.com/google/uuid"
)

// Leader returns the broker that leads a partition. It uses rendezvous hashing, so when a broker joins or leaves, only
// the partitions that it gains or loses move. Brokers with the same list agree. ok is false for an empty list.
func Leader(nodes []Node, topic uuid.UUID, partition int32) (id int32, ok bool) {
	var best uint64
	for i := range nodes {
		w := weight(nodes[i].ID, topic, partition)
		winsTie := w == best && nodes[i].ID < id
		if !ok || w > best || winsTie {
			id, best = nodes[i].ID, w
			ok = true
		}
	}
	return id, ok
}

// GroupCoordinator returns the broker that coordinates a group, also by rendezvous hashing. ok is false for an empty
// list.
func GroupCoordinator(nodes []Node, name string) (id int32, ok bool) {
	var best uint64
	for i := range nodes {
		h := fnv.New64a()
		h.Write([]byte(name)) // a hash's Write returns no error
		h.Write(binary.BigEndian.AppendUint32(nil, uint32(nodes[i].ID)))
		w := mix(h.Sum64())
		winsTie := w == best && nodes[i].ID < id
		if !ok || w > best || winsTie {
			id, best = nodes[i].ID, w
			ok = true
		}
	}
	return id, ok
}

// Controller returns the broker that responses name as the controller. Any broker serves controller requests; one is
// named only so that clients agree. ok is false for an empty list.
func Controller(nodes []Node) (id int32, ok bool) {
	for i := range nodes {
		if !ok || nodes[i].ID < id {
			id, ok = nodes[i].ID, true
		}
	}
	return id, ok
}

func weight(broker int32, topic uuid.UUID, partition int32) uint64 {
	var b [24]byte
	copy(b[:16], topic[:])
	binary.BigEndian.PutUint32(b[16:], uint32(partition))
	binary.BigEndian.PutUint32(b[20:], uint32(broker))
	h := fnv.New64a()
	h.Write(b[:]) // a hash's Write returns no error
	return mix(h.Sum64())
}

// mix is MurmurHash3's finalizer. It spreads a difference in the last input bytes over all bits, which FNV does not.
func mix(x uint64) uint64 {
	x ^= x >> 33
	x *= 0xff51afd7ed558ccd
	x ^= x >> 33
	x *= 0xc4ceb9fe1a85ec53
	return x ^ x>>33
}

// Placement reports, from memory, whether a topic exists and whether one of its partitions is placed on this broker.
func (c *Cluster) Placement(topic uuid.UUID, partition int32) (exists, here bool) {
	// Read the topic first, so that it is never placed with a list of brokers that is older than the topic.
	exists = c.topics.snapshot().byID[topic] != nil
	id, ok := Leader(c.Nodes(), topic, partition)
	return exists, ok && id == c.self.ID
}
