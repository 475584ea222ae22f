// Package redisproc runs a Redis server as a child process, on a free loopback port and a Unix socket, with a password
// and an AOF (everysec) in its own data directory. At most one server uses a directory, whichever process is killed and
// when, because the server itself holds an inherited lock there. The next Start adopts a server that outlived its
// parent.
package redisproc

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/korvet-io/korvet/internal/util/forksafe"
)

// Options configure a Process.
type Options struct {
	Dir    string
	Port   int                                       // 0 means a free one; an adopted server keeps its own
	Binary func(ctx context.Context) (string, error) // finds the server binary; not called if one is adopted
	Log    *slog.Logger
	// MaxMemory returns the server's maxmemory, given the machine's memory or 0, in bytes. Nil or a result of 0 means
	// no limit. The limit is higher for as long as the server holds more.
	MaxMemory func(machine int64) int64
	// Detached starts the server as a replica of nothing, so that it takes no writes until it is given a role. If it
	// is detached again before Stop, it keeps its replication id and offset for the next Start.
	Detached bool
	// Synced means that acknowledgements wait for Files.Sync, so that a crash does not end the server's timeline.
	Synced bool
	// Namespace is korvet.namespace, whose native readers get their logins. With an empty one, nobody does.
	Namespace string
	// Room measures the disk. It may be nil, and must be safe for concurrent use.
	Room func() (_ Room, known bool)
	// RewriteTurn is the number of members that rewrite their append-only files before this one, if all are due.
	RewriteTurn int
	// StopRewriteLimit is how long Stop may rewrite the append-only file to shorten the next start. A detached server
	// saves its snapshot instead.
	StopRewriteLimit time.Duration
	// Progress is told about once a second how far the server is with loading its data, or "" if it is not loading.
	// It may be nil.
	Progress func(text string)
}

// Process is a running server that is restarted on the same port when it exits. It is safe for concurrent use.
type Process struct {
	opt   Options
	dir   string
	files *Files
	owner *forksafe.LockedFile
	port  int
	first *child
	pid   atomic.Int64

	raisedLimit  atomic.Int64                // the maxmemory in force if it exceeds the wanted one, or 0
	peerRewrites atomic.Pointer[func() bool] // nil until YieldRewritesTo

	stopBegan atomic.Pointer[time.Time]
	stopOnce  sync.Once
	stopping  context.CancelFunc
	force     chan struct{} // closed to kill the server instead of waiting for it
	done      chan struct{} // closed when the server has exited and the directory is unlocked
}

// Start starts a server, or adopts the one that still runs in the directory, and returns once it responds. The error is
// an *InUseError if another korvet uses the directory.
func Start(ctx context.Context, opt Options) (*Process, error) {
	dir, err := prepare(opt.Dir)
	if err != nil {
		return nil, explainReadOnly(err)
	}
	owner, err := LockOwner(dir)
	if err != nil {
		return nil, explainReadOnly(err)
	}
	p := &Process{opt: opt, dir: dir, owner: owner, force: make(chan struct{}), done: make(chan struct{})}
	p.port = opt.Port
	p.files = RunningFiles(dir)
	makePrivate(dir)

	stopFollowing := p.followStart(ctx)
	p.first, err = p.launch(ctx, opt.Log)
	stopFollowing()
	if err != nil {
		_ = owner.Close()
		return nil, err
	}
	p.port = p.first.port
	p.pid.Store(int64(p.first.pid))
	running, cancel := context.WithCancel(context.Background())
	p.stopping = cancel
	go p.supervise(running, p.first)
	return p, nil
}

// Addr is the server's host:port. It stays the same.
func (p *Process) Addr() string { return state{Port: p.port}.address() }

// Dial connects to the server, and logs in with all rights.
func (p *Process) Dial(ctx context.Context) (net.Conn, error) { return p.files.Dial(ctx) }

// Adopted reports whether Start found the server already running.
func (p *Process) Adopted() bool { return p.first.adopted }

// PID returns the server's current process id.
func (p *Process) PID() int { return int(p.pid.Load()) }

// Dir is the data directory.
func (p *Process) Dir() string { return p.dir }

// Files returns the server's files.
func (p *Process) Files() *Files { return p.files }

// YieldRewritesTo makes a rewrite that only shortens the next start wait while rewrites reports true, which must be
// safe for concurrent use.
func (p *Process) YieldRewritesTo(rewrites func() bool) { p.peerRewrites.Store(&rewrites) }

// Stop shuts the server down gracefully and returns once it has exited. If ctx ends first, the server is killed.
// Repeated calls also wait.
func (p *Process) Stop(ctx context.Context) {
	p.BeginStop(time.Now())
	p.stopping()
	select {
	case <-p.done:
	case <-ctx.Done():
		p.stopOnce.Do(func() { close(p.force) })
		<-p.done
	}
}

// launch adopts or starts a server, and sets its limits. routine receives the messages that every start repeats.
func (p *Process) launch(ctx context.Context, routine *slog.Logger) (*child, error) {
	c, err := p.adoptOrSpawn(ctx, routine)
	if errors.Is(err, errResume) && ctx.Err() == nil {
		p.opt.Log.Warn("the child Redis starts from its append-only file, so it will copy all data from the primary",
			"error", err, "log", logFile)
		c, err = p.adoptOrSpawn(ctx, routine)
	}
	if p.opt.Detached {
		err = adviseMember(err, p.dir)
	}
	if err != nil {
		return nil, explainReadOnly(err)
	}

	if err := p.limitMemory(ctx, routine); err != nil {
		routine.Error("cannot limit the memory of the child Redis", "error", err)
	}
	if err := c.setBackstop(ctx); err != nil {
		routine.Error("cannot limit the append-only file of the child Redis", "error", err)
	}
	if err := p.files.markTimeline(ctx, p.opt.Synced); err != nil {
		routine.Warn("a crash of the child Redis will be reported as a possible loss", "error", err)
	}
	return c, nil
}

// adoptOrSpawn returns a server that has loaded its data and writes its append-only file.
func (p *Process) adoptOrSpawn(ctx context.Context, routine *slog.Logger) (*child, error) {
	c, err := adopt(ctx, p.dir)
	if err == nil && c == nil {
		c, err = p.spawnFromFiles(ctx, routine)
	}
	if err == nil && c.resuming {
		err = p.finishResume(ctx, c)
	}
	return c, err
}

// spawnFromFiles starts a server from the snapshot of its last stop, or else from its append-only file.
func (p *Process) spawnFromFiles(ctx context.Context, routine *slog.Logger) (*child, error) {
	binary, err := p.opt.Binary(ctx)
	if err != nil {
		return nil, err
	}
	if err := checkDisk(p.dir); errors.Is(err, unix.EROFS) {
		return nil, err
	}
	if foreign := findForeignFiles(ctx, binary, p.dir, ""); foreign != nil {
		return nil, p.foreignError(foreign)
	}

	p.removeLeftovers()
	if err := p.files.openTimeline(); err != nil {
		return nil, fmt.Errorf("write %s: %w", timelineFile, err)
	}

	more := p.socketArguments(routine)
	if p.opt.Detached {
		more = append(more, "--replicaof", "127.0.0.1", "0")
	}

	if p.claimSnapshot() {
		more = append(more, "--appendonly", "no", "--rdbcompression", "no")
		c, err := p.spawnOnPort(ctx, binary, true, more)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", errResume, err)
		}
		return c, nil
	}

	return p.spawnFromAOF(ctx, binary, more)
}

// spawnFromAOF starts a server from its append-only file.
func (p *Process) spawnFromAOF(ctx context.Context, binary string, more []string) (*child, error) {
	if err := repairAOF(p.dir, p.opt.Log); err != nil {
		return nil, err
	}

	c, err := p.spawnOnPort(ctx, binary, false, more)
	if _, refusedFiles := errors.AsType[*damageError](err); !refusedFiles {
		return c, err
	}
	if foreign := findForeignFiles(ctx, binary, p.dir, logTail(p.dir)); foreign != nil {
		return nil, p.foreignError(foreign)
	}
	return nil, err
}

// spawnOnPort starts a server on the process's port, or on a free one if it has none yet.
func (p *Process) spawnOnPort(ctx context.Context, binary string, resuming bool, more []string) (*child, error) {
	if p.port != 0 {
		return spawn(ctx, binary, p.dir, p.port, resuming, more)
	}
	last, _ := readState(p.dir) // prefer the previous port, so that users' redis-cli commands keep working
	var problem error
	for _, want := range []int{last.Port, 0, 0, 0} { // a free port may be taken before the server listens
		port, err := forksafe.FreePort(want)
		if err != nil {
			problem = errors.Join(problem, err)
			continue
		}
		c, err := spawn(ctx, binary, p.dir, port, resuming, more)
		if !errors.Is(err, errPortTaken) || ctx.Err() != nil {
			return c, err // the port was not the problem, so another one would not help
		}
		problem = errors.Join(problem, err)
	}
	return nil, problem
}
