package direct

import (
	"context"
	"errors"
	"time"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/health/durability"
	"github.com/korvet-io/korvet/internal/peers"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// ErrNoPeers means that a command needs a replicated cluster, and the settings name none.
var ErrNoPeers = errors.New("this command needs a replicated cluster: give korvet.peers and korvet.peer-secret-file, " +
	"or a member's korvet.redis.data-dir")

// OpenPeers returns the replicated cluster of the settings. It does not connect yet.
func OpenPeers(c *config.Config) (peers.Cluster, error) {
	if !c.Redis.Peers.Enabled() {
		return peers.Cluster{}, ErrNoPeers
	}
	return backend.Peers(c.Redis)
}

// Peers describes a replicated cluster, whether or not it has a primary.
func Peers(ctx context.Context, c *config.Config, timeout time.Duration) (*durability.Peers, error) {
	cluster, err := OpenPeers(c)
	if err != nil {
		return nil, err
	}
	ctx, cancel := wait.WithOptionalTimeout(ctx, timeout)
	defer cancel()
	return durability.PeerSource(cluster.Status).Read(ctx)
}
