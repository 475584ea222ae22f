package backend

import (
	"log/slog"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/users"
)

// UsersTimeout bounds a request for the users.
const UsersTimeout = 6 * time.Second

// NewUserStore returns the users in a Redis that is already connected.
func NewUserStore(client rueidis.Client, c *config.Config, log *slog.Logger) *users.Store {
	store := users.NewStore(client, metadata.HashOptions{
		Key: metadata.UsersKey(c.Namespace), Timeout: min(c.Redis.Timeout, UsersTimeout), Log: log,
	})
	store.ProtectSuperUsers(c.ACL.SuperUserNames())
	return store
}
