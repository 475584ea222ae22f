package redisproc

import (
	"bufio"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/korvet-io/korvet/internal/wait"
)

const (
	// holeCheckInterval is how often the server's log is read.
	holeCheckInterval = 250 * time.Millisecond
	// holeRetryPause is the least time between two rewrites for the same write error.
	holeRetryPause = 10 * time.Second
)

// holeState says where a write error may have left a hole in the append-only file.
type holeState int

const (
	noHole holeState = iota
	// holeInOpenFile means that another short write would destroy commands.
	holeInOpenFile
	// holeInClosedFile means that a rewrite has moved Redis on to a new file, but has not replaced the old one.
	holeInClosedFile
)

// after returns the state that follows a line of the server's log.
func (s holeState) after(line string) holeState {
	switch {
	case strings.Contains(line, "AOF write error looks solved"):
		return holeInOpenFile
	case s == holeInOpenFile && strings.Contains(line, "Background append only file rewriting started"):
		return holeInClosedFile
	case s == holeInClosedFile && strings.Contains(line, "Background AOF rewrite finished successfully"):
		return noHole
	case strings.Contains(line, "Server initialized"): // repairAOF runs before each start.
		return noHole
	}
	return s
}

// holeWatch rewrites the append-only file after Redis has recovered from a write error. It follows the server's log,
// because INFO does not show an error that began and ended between two polls, or before the server was adopted.
type holeWatch struct {
	dir     string
	rewrite func(context.Context, func(aofStatus) bool) (started bool, _ error)

	state     holeState
	logOffset int64
	retryAt   time.Time
}

// watchHoles runs a holeWatch until ctx ends.
func (p *Process) watchHoles(ctx context.Context) {
	w := &holeWatch{dir: p.dir, rewrite: p.rewriteAOF}
	for wait.Sleep(ctx, holeCheckInterval) {
		started, err := w.check(ctx, time.Now())
		if err != nil {
			p.opt.Log.Debug("cannot clear the append-only file of holes", "error", err)
		}
		if started {
			p.opt.Log.Info("rewriting the append-only file of the child Redis after a write error", "dir", p.dir)
		}
	}
}

// check starts a rewrite if one is due. The first one does not wait for room, since it closes the file even if it fails.
func (w *holeWatch) check(ctx context.Context, now time.Time) (started bool, _ error) {
	if err := w.readLog(); err != nil {
		return false, err
	}
	urgent := w.state == holeInOpenFile
	retry := w.state == holeInClosedFile && !now.Before(w.retryAt)
	if !urgent && !retry {
		return false, nil
	}

	w.retryAt = now.Add(holeRetryPause)
	started, err := w.rewrite(ctx, func(s aofStatus) bool { return urgent || hasRoom(w.dir, s.memory) })
	if started {
		w.state = holeInClosedFile
	}
	return started, err
}

// readLog applies the whole lines that the server has logged since the last call.
func (w *holeWatch) readLog() error {
	f, err := os.Open(filepath.Join(w.dir, logFile))
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if info.Size() < w.logOffset { // openLog has truncated it.
		w.logOffset = 0
	}

	for lines := bufio.NewReader(readFrom(f, w.logOffset)); ; {
		line, err := lines.ReadString('\n')
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		w.logOffset += int64(len(line))
		w.state = w.state.after(line)
	}
}

// hasRoom reports whether the disk of a directory has a number of bytes free.
func hasRoom(dir string, bytes int64) bool {
	var s unix.Statfs_t
	err := unix.Statfs(dir, &s)
	return err == nil && int64(s.Bavail)*int64(s.Bsize) >= bytes
}
