package erasure

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

// Redis's append-only file and its snapshot keep deleted data until they are rewritten.

// PlaceRedisFiles is the value of --accept by which an operator declares that those files have been dealt with.
const PlaceRedisFiles = "redis-files"

// ErrNoFiles means that a server keeps its data only in memory.
var ErrNoFiles = errors.New("it has no files")

// Server is a Redis server that holds records.
type Server struct {
	Name string
	// Rewrite removes deleted data from the server's files. It returns the paths of copies that may still hold some.
	Rewrite func(context.Context) (copies []string, _ error)
	Advice  string // what the operator can do if Rewrite fails
}

// DiscoverServers lists the primaries and replicas of a Redis, each primary before its replicas.
func DiscoverServers(ctx context.Context, client rueidis.Client) (servers []Server, _ error) {
	nodes := client.Nodes()
	for _, address := range slices.Sorted(maps.Keys(nodes)) {
		shard, err := shardServers(ctx, address, nodes[address])
		if err != nil {
			return nil, fmt.Errorf("list the replicas of %s: %w", address, err)
		}
		servers = append(servers, shard...)
	}
	return servers, nil
}

func shardServers(ctx context.Context, address string, node rueidis.Client) ([]Server, error) {
	o := redisconn.OptionsOf(node)
	info, err := node.Do(ctx, node.B().Info().Section("replication").Build()).ToString()
	_, refused := rueidis.IsRedisErr(err)
	if err != nil && !refused {
		return nil, err
	}

	offset := redisconn.InfoNumber(info, "master_repl_offset")
	replication, err := redisconn.ReadReplication(ctx, node)
	if err != nil {
		return nil, err
	}

	servers := []Server{externalServer(o.At(address), 0)}
	for i := range max(len(replication.Replicas), replication.Known) {
		server := missingReplica(address)
		if i < len(replication.Replicas) && replication.Replicas[i].Address != "" {
			server = externalServer(o.At(replication.Replicas[i].Address), offset)
		}
		servers = append(servers, server)
	}
	return servers, nil
}

// missingReplica describes a replica that is known to exist, but cannot be reached.
func missingReplica(primary string) Server {
	return Server{
		Name: "a replica of " + primary,
		Rewrite: func(context.Context) ([]string, error) {
			return nil, errors.New("it is offline, or has no known address")
		},
		Advice: "repeat the command when it is back; or rewrite or delete its files, and give --accept " + PlaceRedisFiles,
	}
}
