package direct

import (
	"context"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/metadata"
)

// Brokers returns the registered brokers and their installation's identity, which has no Cluster
// if no cluster has used the Redis.
func Brokers(ctx context.Context, c *config.Config) (brokers metadata.Brokers, identity endpoint.Identity, err error) {
	client, err := backend.Client(c.Redis)
	if err != nil {
		return brokers, identity, err
	}
	defer client.Close()

	brokers, err = metadata.ReadBrokers(ctx, client, c.Namespace, c.Broker.StaleAfter)
	if err != nil {
		return brokers, identity, err
	}

	found, err := metadata.ReadInstallation(ctx, client, c.Namespace)
	identity = endpoint.Identity{
		Cluster: found.ClusterID, Generation: found.Generation, Redis: metadata.MarkerServer(client, c.Namespace),
		Brokers: metadata.AdvertisedAddresses(brokers.Live...),
	}
	return brokers, identity, err
}
