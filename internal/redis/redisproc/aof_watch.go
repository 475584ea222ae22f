package redisproc

import (
	"bufio"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/util/wait"
)

const (
	// holeCheckInterval is how often the server's log is read.
	holeCheckInterval = 250 * time.Millisecond
	// sizeCheckInterval is how often the server is asked about its files, unless the log shows a hole.
	sizeCheckInterval = time.Second
	// roomWarningInterval is the least time between two warnings that a rewrite has no room.
	roomWarningInterval = 10 * time.Minute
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

// fileWatch starts the rewrites of the append-only file, reports loads, and removes a member's received copies. It
// follows the server's log, because INFO does not show a write error that began and ended between two polls, or before
// the server was adopted.
type fileWatch struct {
	dir     string
	opt     Options
	send    sender
	process *Process

	replay      replayMeter
	pace        pace
	hole        holeState
	logOffset   int64
	checkedAt   time.Time
	attemptedAt time.Time
	warnedAt    time.Time
	retries     int
	stagger     float64
}

// watchFiles runs a fileWatch until ctx ends.
func (p *Process) watchFiles(ctx context.Context) {
	w := &fileWatch{dir: p.dir, opt: p.opt, send: p.send, process: p, stagger: drawStagger()}

	for wait.Sleep(ctx, holeCheckInterval) {
		logErr := w.readLog()
		if err := errors.Join(logErr, w.check(ctx, time.Now())); err != nil {
			w.opt.Log.Debug("cannot check the files of the child Redis", "error", err)
		}
	}
}

func drawStagger() float64 { return rand.Float64() * maxStagger }

// check reads the server's state if that is due, and acts on it.
func (w *fileWatch) check(ctx context.Context, now time.Time) error {
	if w.hole != holeInOpenFile && now.Sub(w.checkedAt) < sizeCheckInterval {
		return nil
	}
	w.checkedAt = now

	dump := statDump(w.dir)
	info, err := w.send(ctx, "INFO")
	w.opt.reportProgress(redisconn.LoadingProgress(info))
	if err != nil {
		return err
	}
	if w.opt.Detached {
		removeReceivedCopy(w.dir, dump, info)
	}

	facts := rewriteFacts{
		aofStatus: parseAOFStatus(info), room: w.opt.room(), hole: w.hole,
		sinceLast: now.Sub(w.attemptedAt), retries: w.retries, stagger: w.stagger,
		member: w.opt.Detached, turn: w.opt.RewriteTurn, replay: w.replay.measure(w.dir),
		overLimit: w.process.raisedLimit.Load() > 0,
	}
	if rewrites := w.process.peerRewrites.Load(); rewrites != nil {
		facts.peerRewriting = (*rewrites)()
	}
	w.pace = w.pace.after(now, cpuTime(info), facts.savesEnoughTime())
	facts.pace = w.pace

	decision := facts.decide()
	if decision == shortenStart {
		w.pace = w.pace.afterRewrite(facts.cost())
	}
	if decision == rewriteFile || decision == shortenStart {
		return w.rewrite(ctx, facts, now)
	}
	if decision == awaitRoom && now.Sub(w.warnedAt) >= roomWarningInterval {
		w.warnedAt = now
		w.opt.Log.Warn("the disk has no room to rewrite the append-only file of the child Redis: free space on it, or trim "+
			"or delete topics", "dir", w.dir, "file_bytes", facts.size, "missing_bytes", facts.snapshotSize()-facts.room.Most)
	}
	return nil
}

func (w *fileWatch) rewrite(ctx context.Context, facts rewriteFacts, now time.Time) error {
	w.attemptedAt = now
	w.stagger = drawStagger()
	w.retries = 0
	if facts.lastAttemptFailed() && w.hole != holeInOpenFile {
		w.retries = facts.retries + 1
		w.opt.Log.Warn("a rewrite of the append-only file of the child Redis failed: trying again", "dir", w.dir, "log", logFile)
	}

	if err := startRewrite(ctx, w.send, facts); err != nil {
		return err
	}
	if w.hole == holeInOpenFile {
		w.hole = holeInClosedFile
		w.opt.Log.Info("rewriting the append-only file of the child Redis after a write error", "dir", w.dir)
	}
	return nil
}

// startRewrite makes the server fork. The fork keeps the setting for compression, so that is turned on again at once,
// for the rewrites and snapshots of others who do not know how much room there is.
func startRewrite(ctx context.Context, send sender, facts rewriteFacts) error {
	if facts.member {
		_, err := send(ctx, "BGREWRITEAOF")
		return err
	}

	compression := "no"
	if facts.compresses() {
		compression = "yes"
	}
	_, setErr := send(ctx, "CONFIG", "SET", "rdbcompression", compression)
	_, err := send(ctx, "BGREWRITEAOF")
	_, resetErr := send(ctx, "CONFIG", "SET", "rdbcompression", "yes")
	return errors.Join(setErr, err, resetErr)
}

// readLog applies the whole lines that the server has logged since the last call.
func (w *fileWatch) readLog() error {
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
		w.hole = w.hole.after(line)
	}
}

// setBackstop leaves the rewrites to the fileWatch until the file has reached backstopSize.
func (c *child) setBackstop(ctx context.Context) error {
	info, err := call(ctx, c.dir, "INFO", "memory")
	if err != nil {
		return err
	}

	size := strconv.FormatInt(backstopSize(redisconn.InfoNumber(info, "maxmemory")), 10)
	if _, err := call(ctx, c.dir, "CONFIG", "SET", "auto-aof-rewrite-min-size", size); err != nil {
		return err
	}
	_, err = call(ctx, c.dir, "CONFIG", "SET", "auto-aof-rewrite-percentage", "100")
	return err
}
