package datadir

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/objstore/movestate"
	"github.com/korvet-io/korvet/internal/operations/tablecopy"
	"github.com/korvet-io/korvet/internal/redis/redisproc"
)

// Tables refer to their files by absolute paths. After the data directory was renamed or copied, each namespace's folder
// is therefore built again in nextFolder, with hard links to the data files, and then exchanged for the old one. Nothing
// at the recorded path is read or changed, because the original may still run there.
const (
	nextFolder     = ".relocating"
	replacedFolder = ".replaced"
)

// checkUnshared covers a copy of a data directory whose tier is a symbolic link, so that both have the same tables.
func (t *localTier) checkUnshared(c *config.Config, log *slog.Logger) error {
	own, _ := Dir(c) // findLocalTier has found it.
	original := filepath.Dir(t.recorded)
	if !c.MayTierInDataDir() || t.dir != t.recorded || isSameFile(own, original) || !redisproc.HasFiles(original) {
		return nil
	}

	if redisproc.HasOwner(original) {
		return fmt.Errorf("the broker in %s uses the same tables, through a symbolic link: copy them with 'cp -aL'", original)
	}
	log.Warn("another data directory has the same tables through a symbolic link: never start it again", "dir", original)
	return nil
}

// relocate makes the tables refer to the tier's present directory.
func (t *localTier) relocate(ctx context.Context, log *slog.Logger) error {
	if t.recorded == "" {
		return nil
	}
	folders, err := os.ReadDir(t.dir)
	if err != nil {
		return err
	}

	files, _ := movestate.Directory(ctx, t.location())
	for _, folder := range folders {
		if folder.Type().IsRegular() || folder.Name() == "lost+found" {
			continue
		}
		if err := t.relocateNamespace(ctx, files.Store, folder.Name(), log); err != nil {
			return fmt.Errorf("the data directory was moved or copied, and its tables in %s cannot follow: %w; if they "+
				"are damaged, make %s a symbolic link to that folder until 'korvet tables repair' has run", t.dir, err, t.recorded)
		}
	}

	if !config.IsTablePath(t.dir) {
		return nil
	}
	err = t.record(ctx, files.Store)
	t.recorded = t.dir
	return err
}

func (t *localTier) relocateNamespace(ctx context.Context, files objstore.Store, namespace string, log *slog.Logger) error {
	here := movestate.Place{Store: files, Folder: t.location() + "/" + namespace + "/"}
	arrival, err := here.Check(ctx)
	if err != nil && (t.recorded == t.dir || errors.Is(err, movestate.ErrWrongStore)) {
		return nil // The broker reports that if it is to use the folder.
	}
	if err != nil {
		return err
	}

	// The last arrival names the tables' folder even if a crash has kept the path from being recorded.
	if arrival == nil {
		arrival = &movestate.Move{To: "file://" + t.recorded + "/" + namespace + "/"}
	}
	if objstore.Plain(arrival.To) == objstore.Plain(here.Folder) || (arrival.ID == "" && !t.hasTables(namespace)) {
		return nil
	}
	if !config.IsTablePath(t.dir) {
		return errors.New("its path has characters that tables cannot use")
	}
	if _, err := os.Readlink(filepath.Join(t.dir, namespace)); err == nil {
		return fmt.Errorf("its folder %s is a symbolic link, so the original may still use it", namespace)
	}

	log.Info("the tables were moved or copied: updating the paths in them", "from", arrival.To, "to", here.Folder)
	next := t.location() + "/" + nextFolder + "/" + namespace + "/"
	tier := tablecopy.TierImport{
		Source:  movestate.Place{Store: objstore.Rebase(files, arrival.To, here.Folder), Folder: arrival.To},
		Target:  movestate.Place{Store: objstore.Rebase(files, here.Folder, next), Folder: here.Folder},
		Earlier: arrival.Former, ID: rand.Text(), Progress: new(tablecopy.Progress),
	}
	tier.Link = func(name string) error { return linkObject(here.Folder+name, next+name) }

	_, err = tier.Run(ctx)
	if err == nil {
		err = linkUnlisted(ctx, here, tier.Link)
	}
	if err == nil {
		err = t.exchange(namespace)
	}
	return errors.Join(err, t.undoRelocation())
}

// linkUnlisted keeps all that a move would leave behind, except outdated metadata. If the directory was copied under
// traffic, unlisted data files may be the only source for a repair. Otherwise they are swept as orphans.
func linkUnlisted(ctx context.Context, p movestate.Place, link func(name string) error) error {
	return p.Store.List(ctx, p.Folder, func(o objstore.Object) error {
		name := strings.TrimPrefix(o.Location, p.Folder)
		_, inTable, _ := strings.Cut(name, "/")
		if strings.HasPrefix(inTable, "metadata/") || strings.HasPrefix(name, movestate.Prefix) {
			return nil
		}

		err := link(name)
		if errors.Is(err, fs.ErrExist) {
			return nil
		}
		return err
	})
}

func linkObject(from, to string) error {
	from, _ = objstore.Directory(from) // Both are file: locations.
	to, _ = objstore.Directory(to)
	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		return err
	}
	return os.Link(from, to)
}

// exchange replaces a namespace's folder with the one in nextFolder.
func (t *localTier) exchange(namespace string) error {
	current := filepath.Join(t.dir, namespace)
	next := filepath.Join(t.dir, nextFolder, namespace)
	replaced := filepath.Join(t.dir, replacedFolder, namespace)

	// The links must be on disk before the files lose their other names.
	err := filepath.WalkDir(next, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() {
			return err
		}
		return objstore.SyncDir(path)
	})
	if err != nil {
		return err
	}

	if err := os.MkdirAll(filepath.Dir(replaced), 0o755); err != nil {
		return err
	}
	if err := os.Rename(current, replaced); err != nil {
		return err
	}
	if err := os.Rename(next, current); err != nil {
		return err
	}
	return objstore.SyncDir(t.dir)
}

// undoRelocation takes back an exchange that was interrupted, and removes the working folders.
func (t *localTier) undoRelocation() error {
	if t.recorded == "" {
		return nil
	}

	replaced := filepath.Join(t.dir, replacedFolder)
	folders, _ := os.ReadDir(replaced) // It exists only during an exchange.
	for _, folder := range folders {
		current := filepath.Join(t.dir, folder.Name())
		_, err := os.Lstat(current)
		if errors.Is(err, fs.ErrNotExist) {
			err = os.Rename(filepath.Join(replaced, folder.Name()), current)
		}
		if err != nil {
			return err
		}
	}
	return errors.Join(removeIfPresent(replaced), removeIfPresent(filepath.Join(t.dir, nextFolder)))
}

// removeIfPresent is os.RemoveAll for a file system that may be read-only, which refuses to remove even a missing path.
func removeIfPresent(path string) error {
	_, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return os.RemoveAll(path)
}
