package app

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/admin/recovery"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/remote"
)

// ErrNoTier means that a command needs a remote tier, and none is configured.
var ErrNoTier = errors.New(remotePathSetting +
	" is not set: give the broker's value with --config, KORVET_STORAGE_REMOTE_PATH or --" + remotePathSetting +
	"=file:///directory")

// Storage gives a command direct access to a cluster's object store and Redis, whether or not a broker runs.
type Storage struct {
	cfg      *config.Config
	Settings remote.Settings
	Store    objstore.Store
	Messages *redisstream.Store
	metadata rueidis.Client
}

// OpenTables opens only the object store of the remote tier.
func OpenTables(ctx context.Context, c *config.Config) (*Storage, error) {
	if c.Storage.Remote.Path == "" {
		return nil, ErrNoTier
	}
	s := &Storage{cfg: c, Settings: remoteSettings(c)}
	var err error
	if s.Store, err = objstore.Open(ctx, s.Settings.Path, s.Settings.S3); err != nil {
		return nil, fmt.Errorf("%s=%s: %w", remotePathSetting, s.Settings.Path, err)
	}
	if s.Settings.Catalog, err = externalCatalog(c, s.Store); err != nil {
		return nil, err
	}
	return s, nil
}

// OpenStorage opens the store and Redis.
func OpenStorage(ctx context.Context, c *config.Config) (*Storage, error) {
	s, err := OpenTables(ctx, c)
	if err != nil {
		return nil, err
	}
	if err := s.openRedis(); err != nil {
		return nil, err
	}
	return s, nil
}

func (s *Storage) openRedis() error {
	options, err := streamOptions(s.cfg.Messages, s.cfg.Storage)
	if err != nil {
		return err
	}
	if s.metadata, err = metadataClient(s.cfg.Redis); err != nil {
		return err
	}
	s.Messages = redisstream.NewStore(redisio.Open(options, slog.New(slog.DiscardHandler))) // callers report the errors
	return nil
}

// Close closes the connections.
func (s *Storage) Close() {
	if s.metadata != nil {
		s.metadata.Close()
	}
	if s.Messages != nil {
		s.Messages.Close()
	}
}

// Metadata returns a reader and restorer of the topics and tables in Redis.
func (s *Storage) Metadata(version string) *metadata.Restorer {
	return &metadata.Restorer{
		Redis: s.metadata, Namespace: s.cfg.Namespace, CreatedBy: "korvet " + version, Stale: s.cfg.Broker.StaleAfter,
	}
}

// recoverySource describes the store to package recovery.
func (s *Storage) recoverySource() recovery.Source { return recoverySource(s.cfg, s.Settings, s.Store) }

func recoverySource(c *config.Config, settings remote.Settings, store objstore.Store) recovery.Source {
	backup := &c.Storage.Remote.Backup
	return recovery.Source{Settings: settings, Store: store, IgnoreBackups: !backup.Enabled, Key: backup.Key}
}

// RecoverOptions are the options of Recover.
type RecoverOptions struct {
	Version string
	DryRun  bool
	Backup  string    // the location of the backup to use; empty for the newest
	Out     io.Writer // as in Options
}

// Recover reads the tables and the backup and compares them with Redis. Unless it is a dry run, it then restores what
// Redis lost. With recovery.ErrRefused it still returns the complete plan.
func Recover(ctx context.Context, c *config.Config, o RecoverOptions) (*recovery.Plan, error) {
	if c.Storage.Remote.Path != "" && c.Redis.URI == "" { // a broker that refuses to start stops its child Redis
		b := &Broker{opt: Options{Out: o.Out}, cfg: *c, log: slog.New(slog.DiscardHandler)}
		if err := b.chooseRedis(ctx); err != nil {
			return nil, err
		}
		defer b.stopChild()
		c = &b.cfg
	}
	s, err := OpenStorage(ctx, c)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	source := s.recoverySource()
	source.Backup = o.Backup
	var problems []error
	if source.Schema, problems = topicconfig.New(topicOptions(c)); len(problems) > 0 {
		return nil, errors.Join(problems...)
	}
	same, err := sameRedis(c)
	if err != nil {
		return nil, err
	}
	target := recovery.Target{Metadata: s.Metadata(o.Version), Messages: s.Messages}
	if !same {
		target.MessagesMarker = s.Metadata(o.Version)
		if target.MessagesMarker.Redis, err = metadataClient(c.Messages); err != nil {
			return nil, messagesError(err)
		}
		defer target.MessagesMarker.Redis.Close()
	}
	plan, err := recovery.Make(ctx, source, target)
	if err != nil || o.DryRun {
		return plan, err
	}
	return plan, plan.Apply(ctx, c.Namespace, target)
}
