package api

import (
	"slices"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/metadata"
)

// placement says which brokers lead and hold the partitions, as of one request.
type placement struct {
	nodes    []metadata.Node
	byLeader map[int32]replicaSet
}

// replicaSet is a partition's brokers as Kafka's tools expect them. Partitions with the same leader share the lists,
// which must not be modified.
type replicaSet struct {
	leader    int32
	errorCode int16
	replicas  []int32
	inSync    []int32
	offline   []int32
}

// brokerRoster knows which brokers are live, and which are members of a replicated cluster.
type brokerRoster struct {
	cluster Cluster
	members Members
}

func (r *brokerRoster) placement() placement {
	p := placement{nodes: r.cluster.Nodes(), byLeader: map[int32]replicaSet{}}

	var members []bool
	if r.members != nil {
		members = r.members()
	}
	for _, n := range p.nodes {
		p.byLeader[n.ID] = newReplicaSet(n.ID, p.nodes, members)
	}
	return p
}

// of returns a partition's brokers, or an error code if it has no leader.
func (p placement) of(topic uuid.UUID, partition int32) replicaSet {
	leader, ok := metadata.Leader(p.nodes, topic, partition)
	if !ok {
		return replicaSet{leader: -1, errorCode: kerr.LeaderNotAvailable.Code}
	}
	return p.byLeader[leader]
}

// omitOffline removes the replicas that are not live brokers.
func (p placement) omitOffline() {
	for leader, set := range p.byLeader {
		set.replicas = slices.DeleteFunc(set.replicas, func(id int32) bool { return slices.Contains(set.offline, id) })
		p.byLeader[leader] = set
	}
}

// newReplicaSet lists the leader and then the other members. As in Kafka, the leader is always in sync, and a replica
// that is not a live broker is offline. members says by broker id whose Redis is in sync.
//
// A leader that is not a member has no copy of its own. It takes the place of a member that is in sync, so that the
// lengths of the lists, which tools compare with the replication factor and min.insync.replicas, count real copies.
func newReplicaSet(leader int32, live []metadata.Node, members []bool) replicaSet {
	size := int32(len(members))
	inSync := make([]bool, size)
	for id := range size {
		inSync[id] = members[id] && hasNode(live, id)
	}

	place := leader
	if leader >= size {
		place = int32(max(0, slices.Index(inSync, true)))
	}

	set := replicaSet{leader: leader, replicas: []int32{leader}, inSync: []int32{leader}}
	for i := int32(1); i < size; i++ {
		id := (place + i) % size
		set.replicas = append(set.replicas, id)
		switch {
		case inSync[id]:
			set.inSync = append(set.inSync, id)
		case !hasNode(live, id):
			set.offline = append(set.offline, id)
		}
	}
	return set
}

func hasNode(nodes []metadata.Node, id int32) bool {
	return slices.ContainsFunc(nodes, func(n metadata.Node) bool { return n.ID == id })
}

// memberCount returns the size of the replicated cluster, or 0 in any other set-up.
func (r *brokerRoster) memberCount() int32 {
	if r.members == nil {
		return 0
	}
	return int32(len(r.members()))
}

func (r *brokerRoster) isLive(broker int32) bool { return hasNode(r.cluster.Nodes(), broker) }

// checkAssignment applies Kafka's rules to a replica list. A valid list is then ignored, since placement is automatic.
func (r *brokerRoster) checkAssignment(replicas []int32) error {
	if len(replicas) == 0 {
		return refuse(kerr.InvalidReplicaAssignment, "The manual partition assignment includes an empty replica list.")
	}
	seen := make(map[int32]bool, len(replicas))
	for _, id := range replicas {
		if seen[id] {
			return refuse(kerr.InvalidReplicaAssignment,
				"The manual partition assignment includes the broker %d more than once.", id)
		}
		seen[id] = true

		isMember := id >= 0 && id < r.memberCount()
		if !isMember && !r.isLive(id) {
			return refuse(kerr.InvalidReplicaAssignment,
				"The manual partition assignment includes broker %d, but no such broker is registered.", id)
		}
	}
	return nil
}
