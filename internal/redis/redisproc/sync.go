package redisproc

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"sync/atomic"
	"time"
)

// replacementPause is the least time between two requests to rewrite a file that the disk has failed to store.
const replacementPause = 5 * time.Second

var errRestarted = errors.New("the server has restarted")

// Files are the files of a running server. They implement redisconn.Managed and redisconn.Disk for any process on its
// machine.
type Files struct {
	dir      string
	dial     func(context.Context) (net.Conn, error)
	syncFile func(path string) error

	begun atomic.Int64  // the number of the latest sync
	turn  chan struct{} // a lock, which is held during a sync and guards the fields below

	server      *syncSession // nil while it is not connected
	synced      int64        // the number of the latest sync that succeeded
	syncedRun   string       // the run id of its server
	files       map[string]syncedFile
	replacingAt time.Time // of the last request to rewrite a failed file
}

// syncedFile is a part of the append-only file as it was before its last sync.
type syncedFile struct {
	os.FileInfo
	failure error
}

// RunningFiles returns the files of the server that any process runs in a data directory.
func RunningFiles(dir string) *Files {
	return newFiles(dir, func(ctx context.Context) (net.Conn, error) { return dial(ctx, dir) })
}

func newFiles(dir string, dial func(context.Context) (net.Conn, error)) *Files {
	return &Files{dir: dir, dial: dial, syncFile: syncFile, turn: make(chan struct{}, 1)}
}

// Dial connects to the server, and logs in with all rights.
func (f *Files) Dial(ctx context.Context) (net.Conn, error) { return f.dial(ctx) }

// Sync returns once every write that the server has accepted before the call is on disk. Concurrent calls share the
// work.
//
// It syncs the append-only file itself. WAITAOF needs Redis 7.2 and waits for the next second, and with appendfsync
// always, Redis blocks all clients and exits on a full disk.
func (f *Files) Sync(ctx context.Context) error {
	_, err := f.sync(ctx)
	return err
}

// SyncRun is Sync for the server with a run id. It fails if that server has exited, since its last writes may never
// have reached the file.
func (f *Files) SyncRun(ctx context.Context, runID string) error {
	syncedRun, err := f.sync(ctx)
	if err == nil && syncedRun != runID {
		return errRestarted
	}
	return err
}

func (f *Files) sync(ctx context.Context) (runID string, _ error) {
	tooEarly := f.begun.Load()
	select {
	case f.turn <- struct{}{}:
	case <-ctx.Done():
		return "", fmt.Errorf("wait for an earlier sync of the append-only file: %w", ctx.Err())
	}

	type result struct {
		runID string
		err   error
	}
	results := make(chan result, 1)
	go func() { // A stalled disk can block it for longer than ctx lasts.
		defer func() { <-f.turn }()
		err := f.syncAfter(ctx, tooEarly)
		results <- result{f.syncedRun, err}
	}()

	var r result
	select {
	case r = <-results:
	case <-ctx.Done():
		r.err = ctx.Err()
	}
	if r.err != nil {
		return "", fmt.Errorf("sync the append-only file: %w", r.err)
	}
	return r.runID, nil
}

// syncAfter syncs, unless a sync with a number above tooEarly has succeeded.
func (f *Files) syncAfter(ctx context.Context, tooEarly int64) error {
	if f.synced > tooEarly {
		return nil
	}

	number := f.begun.Add(1)
	if err := f.flush(ctx); err != nil {
		return err
	}
	if err := f.syncParts(ctx); err != nil {
		return err
	}

	f.synced = number
	f.syncedRun = f.server.runID
	return nil
}

// flush calls syncSession.flush. If an idle connection has ended, it tries again with a new one.
func (f *Files) flush(ctx context.Context) (err error) {
	if f.server != nil && f.server.flush(ctx) == nil {
		return nil
	}

	f.disconnect()
	f.server, err = openSyncSession(ctx, f.dial)
	if err != nil {
		return err
	}
	return f.server.flush(ctx)
}

func (f *Files) disconnect() {
	if f.server != nil {
		f.server.Close()
		f.server = nil
	}
}

// syncParts syncs the parts of the append-only file that have changed since their last sync.
func (f *Files) syncParts(ctx context.Context) error {
	paths, err := commandFiles(f.dir)
	if err != nil {
		return err
	}

	files := make(map[string]syncedFile, len(paths))
	var failure error
	for _, path := range paths {
		file, err := f.syncPart(path)
		if errors.Is(err, fs.ErrNotExist) { // A rewrite has replaced it, and Redis has synced the result.
			continue
		}
		if err != nil {
			return err
		}
		files[path] = file
		failure = errors.Join(failure, file.failure)
	}
	f.files = files

	if failure != nil && time.Since(f.replacingAt) >= replacementPause {
		f.replacingAt = time.Now()
		_, _ = ask(ctx, f.server.Session, "BGREWRITEAOF") // Until one succeeds, every sync fails.
	}
	return failure
}

// syncPart syncs one part, and returns its new state.
//
// A failure lasts until a rewrite replaces the file. The kernel drops the pages that it could not write, so a later
// sync would succeed although the file has a gap.
func (f *Files) syncPart(path string) (syncedFile, error) {
	info, err := os.Stat(path)
	if err != nil {
		return syncedFile{}, err
	}
	last, known := f.files[path]
	known = known && os.SameFile(last.FileInfo, info)
	unchanged := known && last.Size() == info.Size() && last.ModTime().Equal(info.ModTime())
	if unchanged || (known && last.failure != nil) {
		return last, nil
	}

	if !known { // Redis 6.2 does not sync the directory after a rewrite has renamed its file.
		if err := f.syncFile(f.dir); err != nil {
			return syncedFile{}, err
		}
	}
	err = f.syncFile(path)
	if failed, ok := errors.AsType[*fs.PathError](err); ok && failed.Op == "open" {
		return syncedFile{}, err
	}
	return syncedFile{FileInfo: info, failure: err}, nil
}

// syncFile syncs a file or directory, including what other processes have written to it.
func syncFile(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	return file.Sync()
}
