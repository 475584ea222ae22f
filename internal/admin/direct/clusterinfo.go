package direct

import (
	"context"
	"log/slog"
	"time"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/health/clusterinfo"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// ClusterInfo connects to Redis with a broker's settings and describes the installation. What takes longer than timeout
// to read is left out, unless timeout is 0. Of a replicated cluster without a primary, only the members are described.
func ClusterInfo(ctx context.Context, c *config.Config, timeout time.Duration) (*clusterinfo.Info, error) {
	if c.Redis.Peers.Enabled() {
		cluster, err := Peers(ctx, c, timeout)
		if err != nil {
			return nil, err
		}
		if cluster.Problem != "" {
			return clusterinfo.WithoutPrimary(cluster), nil
		}
	}
	options, err := backend.StreamOptions(c.Messages, c.Storage)
	if err != nil {
		return nil, err
	}
	source, closeClients, err := OpenDurability(c)
	if err != nil {
		return nil, err
	}
	defer closeClients()
	messages := redisstream.NewStore(redisio.Open(options, slog.New(slog.DiscardHandler)))
	defer messages.Close()
	ctx, cancel := wait.WithOptionalTimeout(ctx, timeout)
	defer cancel()
	return clusterinfo.Source{
		Namespace: c.Namespace, Stale: c.Broker.StaleAfter, Metadata: source.Metadata, Messages: messages,
		Durability: source,
	}.Read(ctx), nil
}
