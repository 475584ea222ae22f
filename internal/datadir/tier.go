package datadir

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/objstore/movestate"
)

const (
	// tierFolder is the remote tier's directory in the child Redis's data directory.
	tierFolder = "tier"
	// tierPathFile, in that directory, holds the absolute path by which its tables refer to their files.
	tierPathFile = "path"
)

// localTier is the remote tier in a data directory. See docs/adr/child-redis.md.
type localTier struct {
	dir      string // absolute
	recorded string // the content of tierPathFile; empty if no broker has used the directory by default
}

func findLocalTier(c *config.Config) (t localTier, err error) {
	data, err := Dir(c)
	if err == nil {
		t.dir, err = filepath.Abs(filepath.Join(data, tierFolder))
	}
	if err != nil {
		return t, err
	}
	text, err := os.ReadFile(filepath.Join(t.dir, tierPathFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return t, fmt.Errorf("find the remote tier: %w", err)
	}
	t.recorded = strings.TrimSuffix(string(text), "\n")
	if t.isAt(t.recorded) {
		t.dir = t.recorded // the tables know only this spelling
	}
	return t, nil
}

func (t localTier) location() string { return "file://" + t.dir }

// isAt reports whether a path leads to the tier's directory.
func (t localTier) isAt(path string) bool { return isSameFile(t.dir, path) }

func isSameFile(a, b string) bool {
	here, errHere := os.Stat(a)
	there, errThere := os.Stat(b)
	return errHere == nil && errThere == nil && os.SameFile(here, there)
}

// hasTables reports whether a broker has left tables of a namespace here. Only their folders have a dash in the name.
// Tables that have moved to another store do not count.
func (t localTier) hasTables(namespace string) bool {
	if _, err := os.Stat(filepath.Join(t.dir, namespace, string(movestate.Closed))); err == nil {
		return false
	}

	folders, _ := os.ReadDir(filepath.Join(t.dir, namespace)) // missing until something is stored
	return t.recorded != "" &&
		slices.ContainsFunc(folders, func(f os.DirEntry) bool { return strings.Contains(f.Name(), "-") })
}

// checkKept fails if the tier has tables that a broker with these settings would not find.
func (t localTier) checkKept(c *config.Config) error {
	path := strings.TrimRight(c.Storage.Remote.Path, "/")
	switch {
	case !t.hasTables(c.Namespace):
	case c.IsPeer() && path != t.location():
		return fmt.Errorf("topics have tables in %s: move them to a bucket with 'korvet tables move', or "+
			"share that directory with the other machines at the same path, "+
			"and set %s=%s on all", t.dir, backend.RemotePathSetting, t.location())
	case !c.MayTierInDataDir() && path != t.location():
		return fmt.Errorf("topics have tables in %s, which these settings do not use: remove %s and "+
			"korvet.storage.remote.use-data-dir, or first run 'korvet tables move' with --finish; "+
			"see 'korvet docs guides/moving-tables'",
			t.dir, backend.RemotePathSetting)
	}
	return nil
}

// use checks that the directory can hold tables, records its path and writes it into the settings.
func (t localTier) use(ctx context.Context, c *config.Config) error {
	next := *c
	if err := next.TierInDataDir(t.location()); err != nil {
		return err
	}
	store, err := objstore.Open(ctx, t.location(), objstore.S3{})
	if err != nil {
		return err
	}
	if err := objstore.Check(ctx, store, t.location()); objstore.Unusable(err) {
		return err
	}
	if err := t.record(ctx, store); err != nil {
		return err
	}
	c.Storage.Remote = next.Storage.Remote
	return nil
}

// record writes tierPathFile.
func (t localTier) record(ctx context.Context, store objstore.Store) error {
	if t.recorded == t.dir {
		return nil
	}
	return store.Put(ctx, t.location()+"/"+tierPathFile, strings.NewReader(t.dir+"\n"))
}

// ChooseTier gives a broker with a child Redis and no remote path the tier in its data directory.
func ChooseTier(ctx context.Context, c *config.Config, hasChild bool, log *slog.Logger) error {
	if hasChild {
		if err := useLocalTier(ctx, c, log); err != nil {
			return err
		}
		if err := followRenamedStore(ctx, c, log); err != nil {
			return err
		}
	}
	if !c.MayTierInDataDir() {
		return nil
	}
	c.Storage.Remote.UseDataDir = false // the settings were checked as if there were a tier
	if problems := c.Validate(); len(problems) > 0 {
		return problems
	}
	return nil
}

// useLocalTier does without the tier if it cannot be used and holds no tables.
func useLocalTier(ctx context.Context, c *config.Config, log *slog.Logger) error {
	t, err := findLocalTier(c)
	if err != nil {
		return err
	}

	if err := t.checkUnshared(c, log); err != nil {
		return err
	}
	if err := t.undoRelocation(); err != nil {
		return err
	}
	if c.MayTierInDataDir() || t.hasTables(c.Namespace) {
		if err := t.link(); err != nil {
			log.Warn("tables need a link to the data directory, because of the characters in its path: "+
				"set XDG_DATA_HOME to a writable directory", "error", err)
		}
		if err := t.relocate(ctx, log); err != nil {
			return err
		}
	}
	if err := t.checkKept(c); err != nil || !c.MayTierInDataDir() {
		return err
	}

	switch err := t.use(ctx, c); {
	case err == nil:
		log.Info(backend.RemotePathSetting+" is not set: tables are kept in the data directory", "dir", t.dir,
			"overflow", c.Overflows())
	case t.hasTables(c.Namespace):
		return fmt.Errorf("use the tables in %s: %w", t.dir, err)
	default:
		log.Warn("the data directory cannot hold tables, so all topics must fit in Redis: set "+backend.RemotePathSetting,
			"error", err)
	}
	return nil
}

// withLocalTier gives a command the tier that a broker has used in the settings' data directory, if there is one.
func withLocalTier(c *config.Config) {
	t, err := findLocalTier(c)
	if err == nil && t.recorded == t.dir && c.Storage.Remote.Path == "" && c.Storage.Remote.UseDataDir {
		_ = c.TierInDataDir(t.location()) // A command that needs a tier reports that there is none.
	}
}

// hasLocalTier reports whether a broker has used a tier in the settings' data directory.
func hasLocalTier(c *config.Config) bool {
	t, _ := findLocalTier(c) // the broker reports errors
	return t.recorded != ""
}

// DefaultTier returns the location that a broker with a child Redis would use for lack of a remote path, or "".
func DefaultTier(c config.Config) string {
	t, err := findLocalTier(&c)
	t.dir = cmp.Or(t.linkPath(), t.dir)
	if err == nil && c.MayTierInDataDir() && c.TierInDataDir(t.location()) == nil {
		return t.location()
	}
	return ""
}
