package backend

import (
	"context"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/redis/redischeck"
)

// snapshotAdviceFor returns redischeck.SnapshotAdvice if a Redis of the operator's lacks an installation's data. It is ""
// for any other, and after a failure, which the caller's own use of Redis reports.
func snapshotAdviceFor(ctx context.Context, r config.Redis) string {
	if r.Child || r.Peers.Enabled() {
		return ""
	}
	client, err := Client(r)
	if err != nil {
		return ""
	}
	defer client.Close()

	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	found, err := metadata.ReadInstallation(ctx, client, r.Namespace)
	if err != nil || !found.Incomplete() {
		return ""
	}
	return redischeck.SnapshotAdvice(ctx, client)
}

// SnapshotAdvice says where the data may still be, for the Redis for metadata, or else for a separate Redis for messages.
func SnapshotAdvice(ctx context.Context, c *config.Config) string {
	advice := snapshotAdviceFor(ctx, c.Redis)
	if advice == "" && c.Messages.Configured {
		return snapshotAdviceFor(ctx, c.Messages)
	}
	return advice
}
