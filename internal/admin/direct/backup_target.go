package direct

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/datadir"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/operations/backup/repository"
	"github.com/korvet-io/korvet/internal/storage/pressure"
)

// checkBackupTarget refuses a target in the remote tier. Backups there would be lost with it, and open to SQL engines.
func checkBackupTarget(c *config.Config, to *config.Remote, warn func(string)) error {
	tier := &c.Storage.Remote
	target := resolved(repository.At(to.Path).Folder)
	targetDir, isDirectory := objstore.Directory(target)
	sameServer := tier.Path != "" && (isDirectory || tier.S3.Endpoint == to.S3.Endpoint)

	switch {
	case sameServer && strings.HasPrefix(target, resolved(tier.Path)+"/"):
		return fmt.Errorf("the target lies inside the remote tier, %s: choose another one", tier.Path)
	case sameServer && !isDirectory && bucketOf(tier.Path) == bucketOf(to.Path):
		warn("the target is in the tables' bucket, so SQL engines may be able to read all records and password verifiers")
	case isDirectory && strings.HasPrefix(targetDir, dataDirOf(c)+"/") && dataDirOf(c) != "":
		warn("the target lies inside the data directory, and would be lost with it")
	}

	if err := datadir.CheckUser(targetDir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// resolved returns a location without a trailing slash, and without the symbolic links in the part that exists.
func resolved(location string) string {
	dir, isDirectory := objstore.Directory(location)
	if !isDirectory {
		return strings.TrimRight(objstore.Plain(location), "/")
	}

	for rest := ""; ; dir = filepath.Dir(dir) {
		existing, err := filepath.EvalSymlinks(dir)
		if err == nil {
			return objstore.FileLocation(filepath.Join(existing, rest))
		}
		rest = filepath.Join(filepath.Base(dir), rest)
	}
}

func bucketOf(location string) string {
	_, rest, _ := strings.Cut(location, "://")
	bucket, _, _ := strings.Cut(rest, "/")
	return bucket
}

// dataDirOf returns the absolute data directory, or "" if the installation has none.
func dataDirOf(c *config.Config) string {
	dir, err := datadir.Dir(c)
	if err != nil || !(c.Redis.Child || c.Redis.Peers.Enabled()) {
		return ""
	}
	dir, _ = filepath.Abs(dir)
	return dir
}

func warnIfPublic(r *repository.Repository, warn func(string)) {
	dir, _ := objstore.Directory(r.Folder)
	info, err := os.Stat(dir) // It fails for a bucket.
	if err == nil && info.Mode().Perm()&0o077 != 0 {
		warn(dir + " cannot be made private, so other users may be able to read all records and password verifiers")
	}
}

// checkRoom keeps a backup from filling the broker's own disk, which would stop its producers.
func checkRoom(c *config.Config, r *repository.Repository, bytes int64) error {
	dir, _ := objstore.Directory(r.Folder)
	tierDir, _ := objstore.Directory(c.Storage.Remote.Path)
	if !onSameDisk(dir, dataDirOf(c)) && !onSameDisk(dir, tierDir) {
		return nil
	}

	space := pressure.NewDisk(dir, int64(c.Redis.ChildDiskReserve)).Space()
	if space.Size > 0 && bytes > space.Spare() {
		return fmt.Errorf("%s is on the broker's disk, which can spare %d of the %d bytes to copy: choose another disk",
			dir, max(0, space.Spare()), bytes)
	}
	return nil
}

func onSameDisk(a, b string) bool {
	var ofA, ofB unix.Stat_t
	return unix.Stat(a, &ofA) == nil && unix.Stat(b, &ofB) == nil && ofA.Dev == ofB.Dev
}
