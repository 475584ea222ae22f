package redisproc

import (
	"crypto/rand"
	"io"
	"log/slog"
	"os"
	"path/filepath"
)

// ballastFile takes space in the data directory, and is deleted when the disk is full. Even reads and deletions need a
// few writes, for leases and for the files of a starting server.
const ballastFile = "ballast"

// Ballast is that file. It is not safe for concurrent use.
type Ballast struct {
	Dir string
	Log *slog.Logger
}

// Keep creates the file if it is missing.
func (b Ballast) Keep(bytes int64) {
	path := filepath.Join(b.Dir, ballastFile)
	if info, err := os.Stat(path); err == nil && info.Size() == bytes {
		return
	}
	if err := writeFile(path, io.LimitReader(rand.Reader, bytes)); err != nil { // a file system may compress zeros
		_ = os.Remove(path)
		b.Log.Debug("cannot set space aside for a full disk", "error", err)
	}
}

// Release deletes the file if it exists.
func (b Ballast) Release() {
	if err := os.Remove(filepath.Join(b.Dir, ballastFile)); err == nil {
		b.Log.Warn("the disk of the data directory is full: using the space that was set aside for reads and deletions",
			"dir", b.Dir)
	}
}
