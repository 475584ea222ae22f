package redisproc

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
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

// minRewriteGain is the least space that is worth a rewrite of the append-only file.
const minRewriteGain = 4 << 20

// ShrinkAOF starts a rewrite of the append-only file if that frees at least half of it, and needs no more than room
// bytes. Redis itself rewrites the file only as it grows, and so keeps deleted records on a disk that takes no more.
func (p *Process) ShrinkAOF(ctx context.Context, room int64) error {
	client, err := connect(p.port)
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	info, err := client.Do(ctx, client.B().Info().Build()).ToString()
	if err != nil {
		return fmt.Errorf("ask redis for INFO: %w", err)
	}
	size, memory := infoNumber(info, "aof_current_size"), infoNumber(info, "used_memory")
	worthwhile := size-memory >= max(memory, minRewriteGain)
	if !worthwhile || memory > room || infoNumber(info, "aof_rewrite_in_progress") == 1 {
		return nil
	}
	if err := client.Do(ctx, client.B().Bgrewriteaof().Build()).Error(); err != nil {
		return fmt.Errorf("rewrite the append-only file: %w", err)
	}
	return nil
}

// infoNumber returns a field of INFO, or 0 if it is missing.
func infoNumber(info, name string) int64 {
	n, _ := strconv.ParseInt(redisconn.InfoField(info, name), 10, 64)
	return n
}
