package redisconn

import (
	"context"
	_ "embed"
	"fmt"
	"strconv"
	"strings"

	"github.com/redis/rueidis"
)

//go:embed scripts/replica_count.lua
var replicaCountLua string

// ReplicaCountKey holds the number of replicas that a primary should have, with the primary's address and replication
// id. In a Cluster it is the prefix of one key per primary.
func ReplicaCountKey(namespace string) string { return namespace + ":storage:replicas" }

func encodeReplicaCount(n int, address, info string) string {
	return strconv.Itoa(n) + " " + address + " " + InfoField(info, "master_replid")
}

// decodeReplicaCount reads the value of ReplicaCountKey. In a Cluster the key may have migrated from a shard with
// another number of replicas, so it counts only if it was written for this server or its predecessor.
func decodeReplicaCount(value, address, info string, cluster bool) (n int, ok bool) {
	number, server, _ := strings.Cut(value, " ")
	writtenFor, replID, _ := strings.Cut(server, " ")
	n, err := strconv.Atoi(number)
	ours := writtenFor == address || replID == InfoField(info, "master_replid") ||
		replID == InfoField(info, "master_replid2")
	otherShard := cluster && !ours
	if err != nil || n < 0 || otherShard {
		return 0, false
	}
	return n, true
}

func addressOf(node rueidis.Client) string {
	p, _ := node.(primaryClient)
	return p.address
}

// Replication describes one primary's replicas.
type Replication struct {
	Replicas []Replica
	// Known is how many the primary should have: the configured number, or else the stored one. Before korvet has
	// stored one, it is the number that respond.
	Known   int
	Minimum int   // the fewest that must have a write
	NoWait  error // why the server refuses WAIT; nil if it does not
}

// ReadReplication describes the replicas of one of a client's Nodes.
func ReadReplication(ctx context.Context, node rueidis.Client) (Replication, error) {
	o := OptionsOf(node)
	info, err := node.Do(ctx, node.B().Info().Section("replication").Build()).ToString()
	if err != nil && !refused(err) {
		return Replication{}, fmt.Errorf("list replicas: %w", err)
	}
	r := Replication{Replicas: ListReplicas(info), Known: o.Durability.Replicas}
	if r.Known == CountReplicas {
		key := KeyOn(node, ReplicaCountKey(o.Durability.Namespace))
		value, err := node.Do(ctx, node.B().Get().Key(key).Build()).ToString()
		if err != nil && !rueidis.IsRedisNil(err) && !refused(err) {
			return Replication{}, fmt.Errorf("read %s: %w", key, err)
		}
		var stored bool
		r.Known, stored = decodeReplicaCount(value, addressOf(node), info, o.Cluster)
		if !stored {
			_, r.Known = countReplicas(r.Replicas)
		}
	}
	r.Minimum = o.Durability.Minimum(r.Known)
	if r.Known > 0 {
		err := node.Do(ctx, node.B().Wait().Numreplicas(0).Timeout(1).Build()).Error()
		if refused(err) {
			r.NoWait = err
		}
	}
	return r, nil
}

// refused reports whether err is the server's error reply.
func refused(err error) bool {
	_, isReply := rueidis.IsRedisErr(err)
	return isReply
}

// RecountReplicas stores, for one of a client's Nodes, that it should have the replicas that respond now. Running
// processes follow within a second.
func RecountReplicas(ctx context.Context, node rueidis.Client) (int, error) {
	info, err := node.Do(ctx, node.B().Info().Section("replication").Build()).ToString()
	if err != nil {
		return 0, fmt.Errorf("list replicas: %w", err)
	}
	_, n := countReplicas(ListReplicas(info))
	key := KeyOn(node, ReplicaCountKey(OptionsOf(node).Durability.Namespace))
	value := encodeReplicaCount(n, addressOf(node), info)
	store := node.B().Eval().Script(replicaCountLua).Numkeys(1).Key(key).Arg(value).Build()
	if err := node.Do(ctx, store).Error(); err != nil {
		return 0, fmt.Errorf("write %s: %w", key, err)
	}
	return n, nil
}
