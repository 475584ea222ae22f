package backup

import (
	"context"
	"errors"
	"fmt"
	"path"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/operations/backup/repository"
	"github.com/korvet-io/korvet/internal/operations/tablecopy"
	"github.com/korvet-io/korvet/internal/redis/redisproc"
	"github.com/korvet-io/korvet/internal/storage/remote"
)

// maxAttempts bounds how many snapshots of Redis a backup takes.
const maxAttempts = 3

// errMovedOn means that a snapshot of Redis cannot be completed, although a later one may. Engines and workers before
// 0.7.0 ignore the hold, and a failover can lose it.
var errMovedOn = errors.New("the installation is damaged, or keeps changing")

// capture copies Redis, and the tables as they were around its snapshot.
func (c *Creator) capture(ctx context.Context) (m *repository.Manifest, err error) {
	for range maxAttempts {
		m, err = c.attempt(ctx)
		if !errors.Is(err, errMovedOn) {
			return m, err
		}
	}
	return nil, fmt.Errorf("%w; earlier backups are kept; run 'korvet doctor'", err)
}

func (c *Creator) attempt(ctx context.Context) (*repository.Manifest, error) {
	c.Progress.Begin("taking a snapshot of Redis", 0, 0)
	if _, err := c.lease.hold(ctx); err != nil {
		return nil, err
	}
	server := c.lease.server()
	since, err := c.currentVersions(ctx)
	if err != nil {
		return nil, err
	}

	// The second mark is written after the versions were read. A member's Redis that has it is no older than they are.
	m := &repository.Manifest{Time: time.Now().UTC(), CreatedBy: c.CreatedBy, Keep: c.Keep, Origin: c.Origin}
	c.lease.change(func(t *metadata.BackupTarget) { t.Snapshot = later(t.Snapshot, m.Time) })
	m.Mark, err = c.lease.hold(ctx)
	if err != nil {
		return nil, err
	}
	snapshot, err := c.Snapshot(ctx, m.Mark)
	if err != nil {
		return nil, err
	}
	defer snapshot.Close()

	if err := c.lease.confirm(ctx); err != nil {
		return nil, err
	}
	if c.lease.server() != server {
		return nil, fmt.Errorf("%w: Redis has restarted or failed over", errMovedOn)
	}

	// Neither copy may wait for the other: a server gives up on a slow reader, and the tables go on changing.
	c.Progress.Begin("copying Redis and the newest files", 0, 0)
	copies, ctx := errgroup.WithContext(ctx)
	copies.Go(func() error { return c.copyRedis(ctx, snapshot, m) })
	copies.Go(func() error { return c.copyTables(ctx, since, m) })
	return m, copies.Wait()
}

// currentVersions returns the version of each table by its folder. It fails if the store lacks records that Redis
// counts on, so that a backup of a damaged or unmounted store never replaces a good one.
func (c *Creator) currentVersions(ctx context.Context) (map[string]int64, error) {
	all, err := c.Redis.readLogs(ctx)
	if err != nil {
		return nil, err
	}

	var mu sync.Mutex
	versions := map[string]int64{}
	err = tablecopy.ForEach(ctx, all, func(ctx context.Context, logs *tableLogs) error {
		version, err := c.currentVersion(ctx, logs)
		mu.Lock()
		defer mu.Unlock()
		versions[path.Base(logs.Location)] = version
		return err
	})
	return versions, err
}

// currentVersion returns 0 for a table that is yet to be created.
func (c *Creator) currentVersion(ctx context.Context, logs *tableLogs) (version int64, _ error) {
	if logs.Location != c.Store.Folder+path.Base(logs.Location) {
		return 0, fmt.Errorf("the table of %s is at %s, and not below korvet.storage.remote.path: give the brokers' settings",
			logs.Topic, logs.Location)
	}

	var ends map[int32]int64
	found := remote.DiscoverAt(ctx, remote.Settings{}, c.Store.Store, logs.Location)
	if found.Err == nil {
		version = found.State.Version()
		ends = found.State.Ends
	} else if !errors.Is(found.Err, chain.ErrNoTable) {
		return 0, fmt.Errorf("table %s: %w", logs.Name, found.Err)
	}

	if err := logs.checkCovered(ends); err != nil {
		return 0, fmt.Errorf("%w: %w", errMovedOn, err)
	}
	return version, nil
}

func (c *Creator) copyRedis(ctx context.Context, snapshot *redisproc.Snapshot, m *repository.Manifest) error {
	var size int64
	for _, part := range snapshot.Parts {
		size += part.Size
	}
	if err := c.CheckRoom(size); err != nil {
		return err
	}

	c.Progress.Expect(int64(len(snapshot.Parts)), size)
	for _, part := range snapshot.Parts {
		f, err := c.writer.Add(ctx, part.Name, part.Content)
		if err != nil {
			return err
		}
		if f.Size < part.Size { // Redis takes back a write for which its disk had no room.
			return fmt.Errorf("%w: %s has become shorter", errMovedOn, part.Name)
		}
		m.Redis = append(m.Redis, f)
	}
	return nil
}

func (c *Creator) copyTables(ctx context.Context, since map[string]int64, m *repository.Manifest) error {
	files, versions, err := c.files.listSince(ctx, since)
	if err != nil {
		return err
	}
	for folder, version := range since {
		kept := versions[folder]
		if version > 0 && (len(kept) == 0 || kept[0].Number != version) {
			return fmt.Errorf("%w: version %d of the table in %s was deleted", errMovedOn, version, folder)
		}
	}
	if err := c.CheckRoom(c.files.roomFor(files)); err != nil {
		return err
	}

	m.Tables = versions
	m.Files, err = c.files.copy(ctx, files)
	return err
}
