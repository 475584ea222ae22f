package direct

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/korvet-io/korvet/internal/redis/redisproc"
	"github.com/korvet-io/korvet/internal/util/forksafe"
)

const (
	scratchPrefix = "korvet-restore-"
	// scratchRedis is created only under the lock, so a directory that has it and is not locked is a leftover.
	scratchRedis = "redis"
)

// scratchDir is a private, temporary directory for a Redis server. It is locked for as long as its command runs.
type scratchDir struct {
	path string // for the server
	lock *forksafe.LockedFile
}

func newScratchDir() (*scratchDir, error) {
	removeScratchLeftovers()

	// If the machine runs out of memory, the kernel should end this command or its server, and not the cluster's Redis.
	_ = os.WriteFile("/proc/self/oom_score_adj", []byte("1000"), 0) // Only Linux has the file.

	parent, err := os.MkdirTemp("", scratchPrefix)
	if err != nil {
		return nil, fmt.Errorf("create a temporary directory, which TMPDIR chooses: %w", err)
	}
	lock, err := forksafe.TryLock(parent, os.O_RDONLY)
	if err != nil {
		return nil, errors.Join(err, os.Remove(parent))
	}
	return &scratchDir{path: filepath.Join(parent, scratchRedis), lock: lock}, nil
}

func (d *scratchDir) remove() {
	redisproc.Kill(d.path)
	_ = os.RemoveAll(filepath.Dir(d.path)) // The next run tries again.
	_ = d.lock.Close()
}

// removeScratchLeftovers ends the servers of this user's commands that were killed, and deletes their files.
func removeScratchLeftovers() {
	entries, _ := os.ReadDir(os.TempDir())
	for _, entry := range entries {
		if !strings.HasPrefix(entry.Name(), scratchPrefix) || !isOwnDirectory(entry) {
			continue
		}

		parent := filepath.Join(os.TempDir(), entry.Name())
		path := filepath.Join(parent, scratchRedis)
		if _, err := os.Stat(path); err != nil {
			continue
		}
		if lock, err := forksafe.TryLock(parent, os.O_RDONLY); err == nil {
			(&scratchDir{path: path, lock: lock}).remove()
		}
	}
}

func isOwnDirectory(entry fs.DirEntry) bool {
	info, err := entry.Info()
	if err != nil || !info.IsDir() {
		return false
	}
	stat, known := info.Sys().(*syscall.Stat_t)
	return known && int(stat.Uid) == os.Getuid()
}
