package direct

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/datadir"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/operations/backup"
	"github.com/korvet-io/korvet/internal/operations/backup/repository"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/redisproc"
	"github.com/korvet-io/korvet/internal/redis/resp"
	"github.com/korvet-io/korvet/internal/util/wait"
)

const (
	// snapshotLimit bounds the wait for a member to catch up, and for a rewrite or snapshot that Redis is writing.
	snapshotLimit = 15 * time.Minute
	markPoll      = 20 * time.Millisecond

	otherWays = "see 'korvet docs reference/recovery#installations-that-need-another-way'"
)

// CreateBackup copies the running installation of the settings.
func CreateBackup(
	ctx context.Context, c *config.Config, values []config.Value, to *config.Remote, o backup.CreateOptions,
) (*backup.Created, error) {
	if err := checkBackupSource(c); err != nil {
		return nil, err
	}

	began := time.Now()
	created, err := createBackup(ctx, c, values, to, o)
	if err != nil {
		recordFailure(ctx, c, repository.At(to.Path).Location, began, err)
	}
	return created, err
}

// recordFailure lets korvet doctor and the metrics show a run that could not even open the store or its location.
func recordFailure(ctx context.Context, c *config.Config, location string, began time.Time, failure error) {
	s, err := OpenRedis(c)
	if err != nil {
		return
	}
	defer s.Close()

	ctx, cancel := context.WithTimeout(ctx, c.Redis.Timeout)
	defer cancel()
	backup.RecordFailure(ctx, s.Metadata(""), location, began, failure)
}

func createBackup(
	ctx context.Context, c *config.Config, values []config.Value, to *config.Remote, o backup.CreateOptions,
) (*backup.Created, error) {
	if err := checkBackupTarget(c, to, o.Warn); err != nil {
		return nil, err
	}
	s, err := openWithOptionalStore(ctx, c)
	if err != nil {
		return nil, err
	}
	defer s.Close()

	creator := &backup.Creator{Redis: s.backupRedis(), Snapshot: s.snapshot, CheckTables: s.checkTables, CreateOptions: o}
	if s.Store != nil {
		creator.Store = s.Place()
	}
	creator.Origin, err = s.origin(ctx)
	if err != nil {
		return nil, err
	}
	creator.Origin.Settings = datadir.BrokerSettings(dataDirOf(c), values)

	creator.Repository, err = repository.Create(ctx, to.Path, backend.StoreOptions(to))
	if err != nil {
		return nil, fmt.Errorf("open the target: %w", err)
	}
	warnIfPublic(creator.Repository, o.Warn)
	creator.CheckRoom = func(bytes int64) error { return checkRoom(c, creator.Repository, bytes) }
	return creator.Run(ctx)
}

func openWithOptionalStore(ctx context.Context, c *config.Config) (*Storage, error) {
	if c.Storage.Remote.Path == "" {
		return OpenRedis(c)
	}
	return OpenStorage(ctx, c)
}

func (s *Storage) backupRedis() backup.Redis {
	return backup.Redis{Metadata: s.Metadata(""), Messages: s.Messages}
}

// checkOneRedis fails unless one snapshot of Redis and the store's files are all of an installation.
func checkOneRedis(c *config.Config) error {
	obstacle, err := backend.BackupObstacle(c)
	if obstacle != "" {
		return errors.New(obstacle + ": " + otherWays)
	}
	return err
}

func checkBackupSource(c *config.Config) error {
	_, childRuns := datadir.RunningChild(*c)
	switch {
	case backend.AwaitsChild(c.Redis):
		return errors.New("the broker or its Redis is not running, or its data directory belongs to another user: run this as its user " +
			"while it runs; if it is stopped, you can copy its data directory and its store with any tool")
	case c.Redis.Peers.Enabled() && !(childRuns && datadir.IsMember(c)):
		return errors.New("a replicated cluster is backed up on any running member, as the broker's user")
	}
	return checkOneRedis(c)
}

// origin describes the installation, and checks that the settings name its store.
func (s *Storage) origin(ctx context.Context) (o repository.Origin, _ error) {
	installation, err := metadata.ReadInstallation(ctx, s.Redis, s.cfg.Namespace)
	if err != nil {
		return o, err
	}
	if installation.Incomplete() || installation.Recovering {
		return o, fmt.Errorf("the Redis at %s holds no whole installation: run 'korvet doctor'", backend.RedisAddress(s.cfg.Redis))
	}
	if installation.Format > metadata.NewestFormat {
		return o, fmt.Errorf("the storage format %d needs a later release of korvet", installation.Format)
	}

	o = repository.Origin{
		ClusterID: installation.ClusterID, Generation: installation.Generation, StorageFormat: installation.Format,
		Namespace: s.cfg.Namespace, Database: s.primary().DB,
	}
	if s.Store == nil {
		return o, nil // A table in Redis stops the backup.
	}

	o.Folder = s.Place().Folder
	if err := s.Follower().Check(ctx); err != nil {
		return o, err
	}
	if err := s.checkLabel(ctx); err != nil {
		return o, err
	}
	arrival, err := s.Place().Arrival(ctx)
	if arrival != nil {
		o.Earlier = arrival.Former
	}
	return o, err
}

// checkTables implements backup.Creator.CheckTables.
func (s *Storage) checkTables(ctx context.Context) error {
	if s.Store == nil {
		return nil
	}

	reports, err := s.TableRepair("").Check(ctx)
	switch {
	case len(reports) == 0:
		return err
	case reports[0].Damaged():
		return fmt.Errorf("the store lacks records of %s: run 'korvet tables repair --dry-run'", reports[0].Topic)
	}
	return fmt.Errorf("check the table of %s: %s", reports[0].Topic, reports[0].Error)
}

// snapshot implements backup.Creator.Snapshot.
func (s *Storage) snapshot(ctx context.Context, mark string) (*redisproc.Snapshot, error) {
	ctx, cancel := context.WithTimeout(ctx, snapshotLimit)
	defer cancel()
	childURI, _ := datadir.RunningChild(*s.cfg)
	if !s.cfg.Redis.Peers.Enabled() && childURI != s.cfg.Redis.URI {
		return s.fetchSnapshot(ctx)
	}

	dir, _ := datadir.Dir(s.cfg) // RunningChild has found it.
	if err := awaitMark(ctx, withChild(s.cfg, childURI, redisproc.RunningFiles(dir)), mark); err != nil {
		return nil, fmt.Errorf("wait for this machine's Redis to catch up with the primary: %w", err)
	}
	return redisproc.OpenSnapshot(ctx, dir)
}

// withChild returns settings that lead to one server on this machine, and to none of its replicas.
func withChild(c *config.Config, uri string, server *redisproc.Files) *config.Config {
	local := *c
	local.Redis = config.Defaults().Redis
	local.Redis.Namespace = c.Namespace
	local.Messages = local.Redis
	datadir.UseChild(&local, uri, server)
	return &local
}

func awaitMark(ctx context.Context, local *config.Config, mark string) error {
	s, err := OpenRedis(local)
	if err != nil {
		return err
	}
	defer s.Close()

	for {
		found, err := backup.FindMark(ctx, s.Metadata(""), mark) // It fails while Redis loads a full copy.
		if found != nil {
			return nil
		}
		if !wait.Sleep(ctx, markPoll) {
			return errors.Join(err, ctx.Err())
		}
	}
}

// primary returns the options of a connection to the current primary. Without a Cluster there is only one.
func (s *Storage) primary() (o redisconn.Options) {
	for address, node := range s.Redis.Nodes() {
		o = redisconn.OptionsOf(node).At(address)
	}
	return o
}

// fetchSnapshot asks the primary of a Redis that korvet does not run.
func (s *Storage) fetchSnapshot(ctx context.Context) (*redisproc.Snapshot, error) {
	content, err := redisconn.FetchSnapshot(ctx, s.primary())
	if _, refused := errors.AsType[resp.Error](err); refused {
		return nil, fmt.Errorf("%w; use a Redis user with +sync +replconf, or for a hosted Redis %s", err, otherWays)
	}
	if err != nil {
		return nil, err
	}
	return redisproc.SnapshotOfRDB(content), nil
}
