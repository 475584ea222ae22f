package direct

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/health/durability"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

// OpenDurability connects to the Redis for metadata and, if it is separate, to the Redis for messages.
func OpenDurability(c *config.Config) (s durability.Source, closeClients func(), err error) {
	same, err := backend.SameRedis(c)
	if err != nil {
		return s, nil, err
	}
	s = durability.Source{Namespace: c.Namespace, Stale: c.Broker.StaleAfter, Peers: backend.PeerStatus(c.Redis)}
	s.Metadata, err = backend.Client(c.Redis)
	if err != nil {
		return s, nil, err
	}
	if same {
		return s, s.Metadata.Close, nil
	}
	s.Messages, err = backend.Client(c.Messages)
	if err != nil {
		s.Metadata.Close()
		return s, nil, backend.MessagesError(err)
	}
	return s, func() { s.Metadata.Close(); s.Messages.Close() }, nil
}

// AcknowledgeLosses ends the reports of all recorded losses, and returns them.
func AcknowledgeLosses(ctx context.Context, c *config.Config) ([]metadata.Loss, error) {
	source, closeClients, err := OpenDurability(c)
	if err != nil {
		return nil, err
	}
	defer closeClients()

	losses, err := source.Acknowledge(ctx, math.MaxInt64)
	Audit(ctx, c, Change("acknowledge-losses", "cluster", ""), err)
	return losses, err
}

// RecountReplicas makes korvet expect the replicas that respond now. It returns their number for each primary.
func RecountReplicas(ctx context.Context, c *config.Config) (_ map[string]int, err error) {
	if c.Redis.Peers.Enabled() {
		return nil, errors.New("the replicas of a replicated cluster are the machines in korvet.peers, and are not " +
			"counted: see 'korvet docs guides/changing-machines'")
	}
	if c.Redis.Replicas != redisconn.CountReplicas && c.Messages.Replicas != redisconn.CountReplicas {
		return nil, fmt.Errorf("korvet.redis.replicas is set to %d, and wins over the count: change or remove that setting",
			c.Redis.Replicas)
	}
	source, closeClients, err := OpenDurability(c)
	if err != nil {
		return nil, err
	}
	defer closeClients()
	defer func() { Audit(ctx, c, Change("recount-replicas", "cluster", ""), err) }()

	counts := map[string]int{}
	for _, client := range []rueidis.Client{source.Metadata, source.Messages} {
		if client == nil {
			continue
		}
		for address, node := range client.Nodes() {
			counts[address], err = redisconn.RecountReplicas(ctx, node)
			if err != nil {
				return nil, fmt.Errorf("recount the replicas of %s: %w", address, err)
			}
		}
	}
	return counts, nil
}
