package direct

import (
	"context"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/metadata"
)

// Brokers returns the registered brokers and their cluster's id, which is empty if no cluster has used the Redis.
func Brokers(ctx context.Context, c *config.Config) (brokers metadata.Brokers, clusterID string, err error) {
	client, err := backend.Client(c.Redis)
	if err != nil {
		return brokers, "", err
	}
	defer client.Close()

	brokers, err = metadata.ReadBrokers(ctx, client, c.Namespace, c.Broker.StaleAfter)
	if err != nil {
		return brokers, "", err
	}
	found, err := metadata.ReadInstallation(ctx, client, c.Namespace)
	return brokers, found.ClusterID, err
}
