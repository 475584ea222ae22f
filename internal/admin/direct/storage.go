// Package direct has the operations that use a cluster's Redis and object store directly, with a broker's settings.
// They work whether or not a broker runs.
package direct

import (
	"context"
	"errors"
	"log/slog"

	"github.com/google/uuid"
	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/remote"
	"github.com/korvet-io/korvet/internal/storage/worker/activity"
)

// ErrNoTier means that a command needs a remote tier, and none is configured.
var ErrNoTier = errors.New(backend.RemotePathSetting +
	" is not set: give the broker's value with --config, KORVET_STORAGE_REMOTE_PATH or --" + backend.RemotePathSetting +
	"=file:///directory")

// Storage gives a command direct access to a cluster's object store and Redis, whether or not a broker runs.
type Storage struct {
	cfg      *config.Config
	Settings remote.Settings
	Store    objstore.Store
	Messages *redisstream.Store
	Redis    rueidis.Client // for metadata
}

// OpenTables opens only the object store of the remote tier.
func OpenTables(ctx context.Context, c *config.Config) (*Storage, error) {
	if c.Storage.Remote.Path == "" {
		return nil, ErrNoTier
	}
	settings, store, err := backend.OpenStore(ctx, c)
	if err != nil {
		return nil, err
	}
	return &Storage{cfg: c, Settings: settings, Store: store}, nil
}

// OpenStorage opens the store and Redis.
func OpenStorage(ctx context.Context, c *config.Config) (*Storage, error) {
	s, err := OpenTables(ctx, c)
	if err != nil {
		return nil, err
	}
	return s.WithRedis(c)
}

// WithRedis returns a Storage that shares the store of s, and has its own connections to the Redis of c.
func (s *Storage) WithRedis(c *config.Config) (*Storage, error) {
	both := &Storage{cfg: c, Settings: s.Settings, Store: s.Store}
	if err := both.openRedis(); err != nil {
		return nil, err
	}
	return both, nil
}

// OpenRedis opens only Redis.
func OpenRedis(c *config.Config) (*Storage, error) {
	s := &Storage{cfg: c}
	if err := s.openRedis(); err != nil {
		return nil, err
	}
	return s, nil
}

func (s *Storage) openRedis() error {
	options, err := backend.StreamOptions(s.cfg.Messages, s.cfg.Storage)
	if err != nil {
		return err
	}
	s.Redis, err = backend.Client(s.cfg.Redis)
	if err != nil {
		return err
	}
	s.Messages = redisstream.NewStore(redisio.Open(options, slog.New(slog.DiscardHandler))) // callers report the errors
	return nil
}

// Close closes the connections.
func (s *Storage) Close() {
	if s.Redis != nil {
		s.Redis.Close()
	}
	if s.Messages != nil {
		s.Messages.Close()
	}
}

// Metadata returns a reader and restorer of the topics and tables in Redis.
func (s *Storage) Metadata(version string) *metadata.Restorer {
	return &metadata.Restorer{
		Redis: s.Redis, Namespace: s.cfg.Namespace, CreatedBy: "korvet " + version, Stale: s.cfg.Broker.StaleAfter,
	}
}

// WakeWorker asks a topic's storage worker for a copy and a tick. If the request is lost, the worker keeps to its schedule.
func (s *Storage) WakeWorker(ctx context.Context, topic uuid.UUID) {
	_ = activity.RequestCopy(ctx, activity.RedisStream{Client: s.Messages.Client}, s.cfg.Namespace, topic)
}
