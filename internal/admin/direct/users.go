package direct

import (
	"context"
	"log/slog"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/users"
)

// OpenUsers connects to the users in Redis, without a broker. It does not claim the namespace.
func OpenUsers(ctx context.Context, c *config.Config, log *slog.Logger) (store *users.Store, disconnect func(), err error) {
	client, err := backend.Client(c.Redis)
	if err != nil {
		return nil, nil, err
	}

	// The command's settings may be no more than Redis's address.
	brokers, err := metadata.ReadBrokers(ctx, client, c.Namespace, c.Broker.StaleAfter)
	if err != nil {
		client.Close()
		return nil, nil, err
	}

	store = backend.NewUserStore(client, c, log)
	for _, reported := range brokers.Safeguards {
		store.ProtectSuperUsers(reported.SuperUsers)
	}
	return store, client.Close, nil
}
