package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/objstore/movestate"
	"github.com/korvet-io/korvet/internal/operations/backup/repository"
	"github.com/korvet-io/korvet/internal/operations/tablecopy"
	"github.com/korvet-io/korvet/internal/redis/redisproc"
)

// Creator adds one backup to a repository. It can be interrupted at any point.
type Creator struct {
	Origin repository.Origin
	Redis  Redis
	Store  movestate.Place // zero without a remote tier
	// Snapshot returns Redis's data at a moment during the call, at which FindMark would find the mark.
	Snapshot func(ctx context.Context, mark string) (*redisproc.Snapshot, error)
	// CheckTables fails if the store has lost a file with records, or a part of one.
	CheckTables func(context.Context) error

	Repository *repository.Repository
	// CheckRoom fails if the repository should not take so many more bytes.
	CheckRoom func(bytes int64) error
	CreateOptions

	lease  *lease
	writer *repository.Writer
	files  *fileCopier
}

// MinKeep is how many backups stay unless a run asks for fewer. The new one may hold a mistake that nobody has noticed
// yet, so it must not replace the only earlier one.
const MinKeep = 2

// CreateOptions are the operator's part of a Creator.
type CreateOptions struct {
	CreatedBy string
	Keep      int  // how many backups stay; 0 means as many as the last time, and at least MinKeep
	TakeOver  bool // the repository's backups may be another installation's
	Progress  *tablecopy.Progress
	Warn      func(string)
}

// Created is the result of Creator.Run.
type Created struct {
	repository.Summary
	Location    string   `json:"location"`
	CopiedBytes int64    `json:"copied_bytes"` // by this run
	Removed     []string `json:"removed"`      // the ids of earlier backups
}

// Run makes the backup, and then deletes the oldest ones.
func (c *Creator) Run(ctx context.Context) (*Created, error) {
	c.Progress.Begin("waiting for the target", 0, 0)
	c.lease = &lease{redis: c.Redis.Metadata, generation: c.Origin.Generation}
	if err := c.lease.acquire(ctx, c.Repository); err != nil {
		return nil, err
	}

	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	go func() { stop(c.lease.keep(ctx)) }()

	created, err := c.run(ctx)
	if err != nil {
		err = cmp.Or(context.Cause(ctx), err)
	}
	c.lease.release(ctx, err)
	return created, err
}

func (c *Creator) run(ctx context.Context) (*Created, error) {
	if err := c.openWriter(ctx); err != nil {
		return nil, err
	}
	if err := c.copyAhead(ctx); err != nil {
		return nil, err
	}
	m, err := c.capture(ctx)
	if err != nil {
		return nil, err
	}

	c.Progress.Begin("checking the tables", 0, 0)
	if err := c.CheckTables(ctx); err != nil {
		return nil, fmt.Errorf("%w; earlier backups are kept", err)
	}
	if lost := c.files.lostHistory; lost != "" {
		c.Warn(fmt.Sprintf("an earlier snapshot, tag or branch of a table stays unreadable, because %q is missing", lost))
	}

	c.Progress.Begin("writing the manifest", 0, 0)
	if err := c.lease.confirm(ctx); err != nil {
		return nil, err
	}
	if err := c.writer.Commit(ctx, m); err != nil {
		return nil, err
	}
	c.lease.change(func(t *metadata.BackupTarget) { t.Newest = m.Time })

	created := &Created{Summary: m.Summary(), Location: c.Repository.Location, CopiedBytes: c.Progress.Written()}
	removed, err := c.prune(ctx)
	if err != nil {
		c.Warn("the backup is whole, but earlier ones were not deleted: " + err.Error())
	}
	created.Removed = append([]string{}, removed...)
	return created, nil
}

// openWriter refuses to replace the backups of another installation, or those from before a loss.
func (c *Creator) openWriter(ctx context.Context) (err error) {
	c.Progress.Begin("reading the target", 0, 0)
	c.writer, err = repository.NewWriter(ctx, c.Repository, c.Progress)
	if err != nil {
		return err
	}
	c.files = newFileCopier(c.Store, c.writer, c.Progress)
	for _, damage := range c.writer.Damaged {
		c.Warn(damage.Error() + "; the new backup will replace it")
	}

	const advice = "choose another target, or give --take-over to let new backups replace them"
	previous := c.writer.Previous
	switch {
	case previous == nil:
		c.Keep = cmp.Or(c.Keep, MinKeep)
		c.warnIfEmptied()
		return nil
	case c.TakeOver:
	case previous.ClusterID != c.Origin.ClusterID:
		return fmt.Errorf("%s has backups of another cluster, %q: %s", c.Repository.Location, previous.ClusterID, advice)
	case previous.Generation != c.Origin.Generation:
		return fmt.Errorf("%s has backups from before a restore or a recovery of this cluster, or of a restored copy: %s",
			c.Repository.Location, advice)
	case previous.Time.After(c.lease.read().Snapshot):
		return fmt.Errorf("%s has backups that this Redis does not know, so it is a copy or has gone back in time: %s",
			c.Repository.Location, advice)
	}

	c.Keep = cmp.Or(c.Keep, max(previous.Keep, MinKeep))
	return nil
}

func (c *Creator) warnIfEmptied() {
	if record := c.lease.read(); !record.Newest.IsZero() {
		c.Warn(fmt.Sprintf("%s has lost its earlier backups, and now keeps %d: check its disk and its mount", record, c.Keep))
	}
	c.lease.change(func(t *metadata.BackupTarget) { t.Newest = time.Time{} })
}

// copyAhead copies the tables as they are now, which keeps the hold short and the backup recent.
func (c *Creator) copyAhead(ctx context.Context) error {
	c.Progress.Begin("reading the tables", 0, 0)
	files, err := c.files.list(ctx)
	if err != nil {
		return err
	}

	if err := c.lease.confirm(ctx); err != nil {
		return err
	}
	if err := c.writer.RemoveLeftovers(ctx, files); err != nil {
		c.Warn("cannot delete what an interrupted backup has left: " + err.Error())
	}
	if err := c.CheckRoom(c.files.roomFor(files)); err != nil {
		return err
	}

	c.Progress.Begin("copying the tables", 0, 0)
	_, err = c.files.copy(ctx, files)
	if errors.Is(err, errMovedOn) {
		return nil
	}
	return err
}

func (c *Creator) prune(ctx context.Context) (removed []string, _ error) {
	c.Progress.Begin("deleting earlier backups", 0, 0)
	if err := c.lease.confirm(ctx); err != nil {
		return nil, err
	}
	return c.writer.Prune(ctx, c.Keep)
}
