package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/coordinator/groupcoord"
	"github.com/korvet-io/korvet/internal/coordinator/txncoord"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/objstore/movestate"
	"github.com/korvet-io/korvet/internal/operations/backup/repository"
	"github.com/korvet-io/korvet/internal/operations/tablecopy"
)

// Restoration makes a new installation from a backup. Its methods are its steps, in order. Each can be repeated.
type Restoration struct {
	Repository *repository.Repository
	Manifest   *repository.Manifest
	Store      movestate.Place // the new remote tier; unused if the backup has none
	ID         string          // as in tablecopy.TierImport
	// SkipDamaged leaves out the data files and L0 objects that are damaged, instead of failing.
	SkipDamaged bool
	Progress    *tablecopy.Progress
}

func (r *Restoration) newImport() *tablecopy.TierImport {
	return &tablecopy.TierImport{
		Source: movestate.Place{Folder: r.Manifest.Folder}, Earlier: r.Manifest.Earlier,
		Target: r.Store, ID: r.ID, Progress: r.Progress,
	}
}

// CheckStore fails if a cluster may be using the store, as the original would.
func (r *Restoration) CheckStore(ctx context.Context) error {
	err := r.newImport().CheckTarget(ctx)
	if errors.Is(err, tablecopy.ErrNotEmpty) {
		return fmt.Errorf("%w; a restored cluster needs a store of its own: set korvet.storage.remote.path to a new folder", err)
	}
	return err
}

// ExtractRedis writes Redis's files to a directory.
func (r *Restoration) ExtractRedis(ctx context.Context, dir string) error {
	folder := objstore.FileLocation(dir) + "/"
	files, err := objstore.OpenPrivate(ctx, folder, objstore.S3{})
	if err != nil {
		return err
	}

	parts := r.Manifest.Redis
	r.Progress.Begin("copying Redis's files", int64(len(parts)), repository.TotalSize(parts))
	return tablecopy.ForEach(ctx, parts, func(ctx context.Context, f repository.File) error {
		return r.Repository.Extract(ctx, f, r.Progress, func(content io.Reader) error {
			return files.Put(ctx, folder+f.Name, content)
		})
	})
}

// CheckRedis fails unless a server has loaded those files up to the backup's moment.
func (r *Restoration) CheckRedis(ctx context.Context, redis Redis) error {
	_, err := r.findMark(ctx, redis)
	return err
}

func (r *Restoration) findMark(ctx context.Context, redis Redis) (*metadata.BackupTarget, error) {
	target, err := FindMark(ctx, redis.Metadata, r.Manifest.Mark)
	if err == nil && target == nil {
		err = errors.New("redis has not loaded the whole snapshot")
	}
	return target, err
}

// ViewTier shows the store as it was at the moment of the snapshot. CheckRedis or AdoptRedis must have succeeded.
func (r *Restoration) ViewTier(ctx context.Context, redis Redis) (*repository.View, error) {
	logs, err := redis.readLogs(ctx)
	if err != nil {
		return nil, err
	}
	return r.Repository.View(r.Manifest.Folder, filesFor(r.Manifest, logs)), nil
}

// AdoptRedis checks a server that has loaded the snapshot, and separates it from the original.
func (r *Restoration) AdoptRedis(ctx context.Context, redis Redis) error {
	target, err := r.findMark(ctx, redis)
	if err != nil {
		return err
	}

	// The snapshot shows its own backup as still running.
	target.Running = false
	target.Mark = ""
	target.Newest = r.Manifest.Time
	if _, err := redis.Metadata.SaveBackupTarget(ctx, *target); err != nil {
		return err
	}

	if err := txncoord.EndTimeline(ctx, redis.Metadata.Redis, r.Manifest.Namespace); err != nil {
		return err
	}
	if err := groupcoord.RequireRejoin(ctx, redis.Metadata.Redis, r.Manifest.Namespace, time.Minute); err != nil {
		return err
	}
	return redis.Metadata.Detach(ctx)
}

// RestoreTier fills the store, and points Redis at it. It returns the names of the files that SkipDamaged has left out.
func (r *Restoration) RestoreTier(ctx context.Context, redis Redis) (skipped []string, _ error) {
	if r.Manifest.Folder == "" {
		return nil, nil
	}
	view, err := r.ViewTier(ctx, redis)
	if err != nil {
		return nil, err
	}

	tier := r.newImport()
	tier.Source.Store = view
	tier.AllowGaps = r.SkipDamaged
	tier.Check = func(name string, checksum uint32) error {
		err := view.Check(name, checksum)
		if err != nil && r.SkipDamaged {
			return tablecopy.ErrChanged
		}
		return err
	}

	skipped, err = tier.Run(ctx)
	if err != nil {
		return nil, ExplainDamage(err)
	}
	return skipped, tier.Redirect(ctx, redis.Metadata)
}

// ExplainDamage adds advice to the error of a file that a backup lacks, or has with other content.
func ExplainDamage(err error) error {
	if errors.Is(err, tablecopy.ErrMissing) || errors.Is(err, repository.ErrDamaged) {
		return fmt.Errorf("the backup is damaged: %w; see 'korvet docs runbooks/damaged-backup'", err)
	}
	return err
}

// filesFor returns a backup's files with one metadata file for each table that Redis knows, and none for the others.
func filesFor(m *repository.Manifest, all []*tableLogs) []repository.File {
	unwanted := map[string]bool{}
	for _, versions := range m.Tables {
		for _, v := range versions {
			unwanted[v.File] = true
		}
	}
	for _, logs := range all {
		delete(unwanted, logs.choose(m.Tables[path.Base(logs.Location)]).File)
	}
	return slices.DeleteFunc(slices.Clone(m.Files), func(f repository.File) bool { return unwanted[f.Name] })
}
