package direct

import (
	"context"
	"log/slog"

	"github.com/korvet-io/korvet/internal/admin/useradmin"
	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// OpenUsers connects to the users in Redis, without a broker. It does not claim the namespace.
func OpenUsers(ctx context.Context, c *config.Config, log *slog.Logger) (_ useradmin.Redis, disconnect func(), err error) {
	client, err := backend.Client(c.Redis)
	if err != nil {
		return useradmin.Redis{}, nil, err
	}

	// The command's settings may be no more than Redis's address.
	brokers, err := metadata.ReadBrokers(ctx, client, c.Namespace, c.Broker.StaleAfter)
	if err != nil {
		client.Close()
		return useradmin.Redis{}, nil, err
	}

	store := backend.NewUserStore(client, c, log)
	for _, reported := range brokers.Safeguards {
		store.ProtectSuperUsers(reported.SuperUsers)
	}
	acls := acl.New(client, acl.Options{Hash: metadata.HashOptions{Key: acl.Key(c.Namespace), Timeout: backend.UsersTimeout, Log: log}})
	return useradmin.Redis{Store: store, Authorizer: acls}, client.Close, nil
}
