package redisproc

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// Room is the space for a new file in the data directory, in bytes.
type Room struct {
	Spare int64 // what the file can take without slowing producers down
	Most  int64 // what it may take
}

// room treats a disk that cannot be measured as endless.
func (o *Options) room() Room {
	if o.Room != nil {
		if room, known := o.Room(); known {
			return room
		}
	}
	return Room{Spare: math.MaxInt64, Most: math.MaxInt64}
}

// checkDisk returns an error if the disk of a directory is read-only or full.
func checkDisk(dir string) error {
	log, err := os.OpenFile(filepath.Join(dir, logFile), os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("write to the data directory: %w", err)
	}
	_ = log.Close() // Nothing was written.

	var s unix.Statfs_t
	if err := unix.Statfs(dir, &s); err == nil && s.Blocks > 0 && s.Bavail == 0 {
		return errors.New("the disk of the data directory is full: free space on it, but keep the files in that directory")
	}
	return nil
}

// explainReadOnly adds the cure to an error that a read-only disk has caused.
func explainReadOnly(err error) error {
	if !errors.Is(err, unix.EROFS) {
		return err
	}
	return fmt.Errorf("the disk of the data directory is read-only: check it for errors and mount it for writing, "+
		"or set korvet.redis.data-dir: %w", err)
}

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
