package direct

import (
	"context"
	"fmt"
	"io"
	"log/slog"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/datadir"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/operations/backup"
	"github.com/korvet-io/korvet/internal/operations/backup/repository"
	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
	"github.com/korvet-io/korvet/internal/redis/redisproc"
)

var errNeedsStore = fmt.Errorf("the backup has tiered topics: set %s to a new folder", backend.RemotePathSetting)

// Restored is the result of Restore.
type Restored struct {
	repository.Summary
	DataDir string   `json:"data_dir"`
	Store   string   `json:"store"`   // "" if the backup has no remote tier
	Skipped []string `json:"skipped"` // the damaged files that were left out
	// Expiring lists the topics from which retention may delete restored records as soon as a broker starts.
	Expiring []string `json:"expiring"`
}

// restore is one run of Restore.
type restore struct {
	*backup.Restoration
	cfg    *config.Config
	dir    *datadir.Restore
	binary string // of the Redis server
}

// Restore fills the data directory and the store of the settings from a backup. out is as in datadir.Options.
func Restore(ctx context.Context, c config.Config, steps *backup.Restoration, out io.Writer) (_ *Restored, err error) {
	r := &restore{Restoration: steps, cfg: &c}
	if err := r.checkSettings(); err != nil {
		return nil, err
	}
	r.binary, err = redisproc.System(out).Ensure(ctx)
	if err != nil {
		return nil, err
	}
	r.dir, err = datadir.OpenRestore(r.cfg)
	if err != nil {
		return nil, err
	}
	defer r.dir.Close()

	r.ID = r.dir.ID
	if err := r.begin(ctx); err != nil {
		return nil, err
	}
	if err := r.ExtractRedis(ctx, r.dir.RedisDir()); err != nil {
		return nil, err
	}
	restored, err := r.runWithRedis(ctx)
	if err != nil {
		return nil, err
	}

	datadir.RecordStore(r.dir.Dir, r.cfg)
	return restored, r.dir.Finish()
}

func (r *restore) checkSettings() error {
	m := r.Manifest
	switch {
	case m.StorageFormat > metadata.NewestFormat:
		return fmt.Errorf("the backup needs a later release of korvet, such as %q", m.CreatedBy)
	case m.Namespace != r.cfg.Namespace:
		return fmt.Errorf("a restore cannot change the namespace: set korvet.namespace to %q", m.Namespace)
	case len(m.Tables) > 0 && !r.hasStore():
		return errNeedsStore
	}
	return checkOneRedis(r.cfg)
}

func (r *restore) hasStore() bool { return r.cfg.Storage.Remote.Path != "" || r.cfg.MayTierInDataDir() }

// restoresTier is false if there is no tier to restore, or no store for it. A single machine has a tier even if no topic
// uses it, whereas a replicated cluster need not.
func (r *restore) restoresTier() bool { return r.Manifest.Folder != "" && r.hasStore() }

// begin marks the data directory, unless the store must be refused.
func (r *restore) begin(ctx context.Context) error {
	if r.cfg.Storage.Remote.Path != "" {
		if err := r.openStore(ctx); err != nil {
			return err
		}
		return r.dir.Begin(ctx)
	}

	err := r.dir.Begin(ctx)
	if err != nil || !r.restoresTier() {
		return err
	}
	if err := r.dir.UseTier(ctx, r.cfg); err != nil {
		return fmt.Errorf("the data directory cannot hold tables: %w", err)
	}
	return r.openStore(ctx)
}

func (r *restore) openStore(ctx context.Context) error {
	s, err := OpenTables(ctx, r.cfg)
	if err != nil {
		return err
	}

	r.Store = s.Place()
	if err := r.CheckStore(ctx); err != nil {
		return err
	}
	if err := objstore.Check(ctx, s.Store, r.Store.Folder); objstore.Unusable(err) {
		return fmt.Errorf("use the store: %w", err)
	}
	return objstore.RemoveUnfinished(ctx, s.Store, r.Store.Folder)
}

// runWithRedis takes the steps that need a server with the backup's data.
func (r *restore) runWithRedis(ctx context.Context) (*Restored, error) {
	s, server, closeAll, err := loadSnapshot(ctx, r.cfg, r.Restoration, r.binary, r.dir.RedisDir())
	if err != nil {
		return nil, err
	}
	defer closeAll()

	if r.restoresTier() {
		s.Settings = backend.RemoteSettings(r.cfg)
		s.Store = r.Store.Store
	}
	if err := r.AdoptRedis(ctx, s.backupRedis()); err != nil {
		return nil, err
	}

	var skipped []string
	if r.hasStore() {
		skipped, err = r.RestoreTier(ctx, s.backupRedis())
	} else {
		err = s.leaveStore(ctx)
	}
	if err != nil {
		return nil, err
	}
	if err := s.schemaStore().SkipIDs(ctx); err != nil {
		return nil, err
	}

	expiring, err := s.expiringTopics(ctx)
	if err != nil {
		return nil, err
	}
	restored := &Restored{
		Summary: r.Manifest.Summary(), DataDir: r.dir.Dir, Store: r.cfg.Storage.Remote.Path,
		Skipped: append([]string{}, skipped...), Expiring: expiring,
	}

	Audit(ctx, s.cfg, Change("restore", "cluster", "").With("backup", r.Manifest.ID), nil)
	return restored, server.Files().Sync(ctx)
}

// leaveStore makes a restored Redis forget the original's store, unless a topic needs one.
func (s *Storage) leaveStore(ctx context.Context) error {
	redis := s.Metadata("")
	state, err := redis.ReadState(ctx)
	if err != nil {
		return err
	}

	for _, t := range state.Topics {
		if topicconfig.Tiered(t.Configs) {
			return errNeedsStore
		}
	}
	if err := redis.ForgetStore(ctx); err != nil {
		return err
	}
	return recoveryfile.Redis{Client: s.Redis, Namespace: s.cfg.Namespace}.ForgetLabel(ctx)
}

// loadSnapshot starts a Redis server on a backup's extracted files, and connects to it.
func loadSnapshot(
	ctx context.Context, c *config.Config, r *backup.Restoration, binary, dir string,
) (_ *Storage, _ *redisproc.Process, closeAll func(), _ error) {
	r.Progress.Begin("loading the snapshot into Redis", 0, 0)
	quiet := slog.New(slog.DiscardHandler)
	find := func(context.Context) (string, error) { return binary, nil }
	server, err := redisproc.Start(ctx, redisproc.Options{Dir: dir, Binary: find, Log: quiet})
	if err != nil {
		return nil, nil, nil, redisproc.ExplainSnapshot(ctx, err, binary, dir)
	}

	s, err := openSnapshot(ctx, c, server, r.Manifest.Database)
	if err != nil {
		datadir.StopChild(server, quiet)
		return nil, nil, nil, err
	}
	return s, server, func() {
		s.Close()
		datadir.StopChild(server, quiet)
	}, nil
}

// openSnapshot opens the restored data, after moving it from its database to the one that the settings name.
func openSnapshot(ctx context.Context, c *config.Config, server *redisproc.Process, database int) (*Storage, error) {
	options, err := backend.ConnOptions(c.Redis)
	if err != nil {
		return nil, err
	}
	s, err := OpenRedis(withChild(c, fmt.Sprintf("redis://%s/%d", server.Addr(), options.DB), server.Files()))
	if err != nil {
		return nil, err
	}

	swap := s.Redis.B().Swapdb().Index1(int64(database)).Index2(int64(options.DB)).Build()
	if err := s.Redis.Do(ctx, swap).Error(); err != nil {
		s.Close()
		return nil, fmt.Errorf("move the data to database %d: %w", options.DB, err)
	}
	return s, nil
}
