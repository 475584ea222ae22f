package redisproc

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/resp"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// Redis keeps its replication id and offset only if it starts from a snapshot, with the append-only file off. A member
// therefore saves one when it stops, and resumes from it. The server takes no write from before the snapshot until the
// append-only file is on again. That file thus has the same data all along, and any failure falls back to it.

const (
	// resumePrefix begins the name of that snapshot.
	resumePrefix = "resume-"
	// shutdownRetryPause is the interval at which a server that refuses to stop is asked again.
	shutdownRetryPause = 100 * time.Millisecond
)

// errResume marks a failed start from the snapshot. The server has exited, and the snapshot is not used again.
var errResume = errors.New("resume from the snapshot")

// resumePath returns the path of the snapshot that belongs to the append-only file as it is now. A snapshot is thus void
// once anyone has changed that file.
func resumePath(dir string) (string, error) {
	fingerprint, err := aofFingerprint(dir)
	if err != nil {
		return "", err
	}
	return filepath.Join(dir, resumePrefix+fingerprint+".rdb"), nil
}

// aofFingerprint returns a hash of the names, sizes and times of the append-only file's parts.
func aofFingerprint(dir string) (string, error) {
	parts := append(filesWithPrefix(filepath.Join(dir, aofDir), singleAOF), filesWithPrefix(dir, singleAOF)...)
	if len(parts) == 0 {
		return "", errors.New("there is no append-only file")
	}

	sum := sha256.New()
	for _, path := range parts {
		file, err := os.Stat(path)
		if err != nil {
			return "", err
		}
		fmt.Fprintln(sum, file.Name(), file.Size(), file.ModTime().UnixNano())
	}
	return fmt.Sprintf("%.8x", sum.Sum(nil)), nil
}

// stopWithSnapshot stops a member's server so that it can resume. It leaves the server running if that has never
// replicated, and possibly after an error.
func (p *Process) stopWithSnapshot(ctx context.Context, c *child) error {
	info, err := call(ctx, c.dir, "INFO")
	if err != nil {
		return err
	}
	status := parseAOFStatus(info)
	switch {
	case redisconn.InfoNumber(info, "master_repl_offset") == 0:
		return nil
	case redisconn.InfoField(info, "master_port") != "0":
		return errors.New("it is not detached")
	case status.saving || status.receiving:
		return errors.New("it is busy with another snapshot")
	case status.snapshotSize() > p.opt.room().Most:
		return fmt.Errorf("the disk has no room for %d bytes", status.snapshotSize())
	}

	// Redis gives a snapshot this name only once it is whole and on disk.
	dump := filepath.Join(p.dir, dumpFile)
	if err := os.Remove(dump); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := c.saveAndExit(ctx); err != nil {
		return err
	}

	path, err := resumePath(p.dir)
	if err != nil {
		return err
	}
	return os.Rename(dump, path)
}

// saveAndExit returns nil once the server has exited. Redis syncs its append-only file before it begins the snapshot,
// so killing it during the snapshot loses nothing.
func (c *child) saveAndExit(ctx context.Context) error {
	for {
		before, err := call(ctx, c.dir, "INFO")
		if err != nil {
			return err
		}
		_, err = call(ctx, c.dir, "SHUTDOWN", "SAVE")
		if _, refused := errors.AsType[resp.Error](err); !refused {
			break
		}

		// A replica refuses to stop while it writes its first append-only file after a full copy.
		if redisconn.InfoNumber(before, "aof_rewrite_in_progress") == 0 || !wait.Sleep(ctx, shutdownRetryPause) {
			return err
		}
	}

	select {
	case <-c.exited:
		return nil
	case <-ctx.Done():
		return errors.New("it took too long")
	}
}

// claimSnapshot moves a member's valid snapshot to where Redis loads it, and removes all others. Each snapshot is thus
// tried only once. No server may be running in the directory.
func (p *Process) claimSnapshot() (claimed bool) {
	valid, err := resumePath(p.dir)
	if err == nil && p.opt.Detached {
		claimed = os.Rename(valid, filepath.Join(p.dir, dumpFile)) == nil
	}

	for _, void := range filesWithPrefix(p.dir, resumePrefix) {
		if filepath.Ext(void) == ".rdb" {
			_ = os.Remove(void) // If it stays, it only takes space.
		}
	}
	return claimed
}

// finishResume makes a server that has loaded the snapshot fit to take writes, or else kills it.
func (p *Process) finishResume(ctx context.Context, c *child) error {
	_ = os.Remove(filepath.Join(p.dir, dumpFile)) // This makes room for the new append-only file.
	err := c.enableAOF(ctx)
	if err == nil {
		err = writeState(p.dir, state{Port: c.port, PID: c.pid})
	}
	if err != nil {
		c.kill()
		return fmt.Errorf("%w: %w", errResume, err)
	}

	p.opt.Log.Info("the child Redis has resumed from the snapshot of its last stop")
	return nil
}

// enableAOF returns once the server has written a new append-only file. Redis keeps the old one until then.
func (c *child) enableAOF(ctx context.Context) error {
	info, err := call(ctx, c.dir, "INFO")
	if err != nil {
		return err
	}
	if redisconn.InfoField(info, "db0") == "" { // A server that finds no snapshot starts empty.
		return errors.New("redis has loaded no data")
	}

	if _, err := call(ctx, c.dir, "CONFIG", "SET", "appendonly", "yes"); err != nil {
		return err
	}
	return c.awaitRewrite(ctx)
}

// awaitRewrite returns once the running or scheduled rewrite has ended.
func (c *child) awaitRewrite(ctx context.Context) error {
	for began := time.Now(); wait.Sleep(ctx, pollPauseSince(began)); {
		info, err := call(ctx, c.dir, "INFO")
		if err != nil {
			return err
		}

		status := parseAOFStatus(info)
		if status.rewriteFailed || !status.writing {
			return errors.New("redis cannot write a new append-only file")
		}
		if !status.rewriting {
			return nil
		}
	}
	return ctx.Err()
}
