package direct

import (
	"log/slog"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/security/users"
)

// OpenUsers connects to the users in Redis, without a broker. It does not claim the namespace.
func OpenUsers(c *config.Config, log *slog.Logger) (store *users.Store, disconnect func(), err error) {
	client, err := backend.Client(c.Redis)
	if err != nil {
		return nil, nil, err
	}
	return backend.NewUserStore(client, c, log), client.Close, nil
}
