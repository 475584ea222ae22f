// Package redisproc runs a Redis server as a child process, on a free loopback port and a Unix socket, with AOF
// (everysec) in its own data directory. At most one server uses a directory, whichever process is killed and when,
// because the server itself holds an inherited lock there. The next Start adopts a server that outlived its parent.
package redisproc

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/korvet-io/korvet/internal/wait"
)

// restartPause is the delay before restarting a server that exited unexpectedly.
const restartPause = time.Second

// slowStart is how long a start may take before it is logged.
const slowStart = 3 * time.Second

// Options configure a Process.
type Options struct {
	Dir    string
	Port   int                                       // 0 means a free one; an adopted server keeps its own
	Binary func(ctx context.Context) (string, error) // finds the server binary; not called if one is adopted
	Log    *slog.Logger
	// MaxMemory is the server's maxmemory in bytes; 0 means half of what the machine or cgroup has, or a third if it
	// is Detached. It is raised if the server already holds more.
	MaxMemory int64
	// Detached starts the server as a replica of nothing, so that it takes no writes until it is given a role.
	Detached bool
}

// Process is a running server that is restarted on the same port when it exits. It is safe for concurrent use.
type Process struct {
	opt   Options
	dir   string
	owner *os.File
	port  int
	first *child
	pid   atomic.Int64

	openDir *os.File // socket may depend on its descriptor
	socket  string

	stopOnce sync.Once
	stopping context.CancelFunc
	force    chan struct{} // closed to kill the server instead of waiting for it
	done     chan struct{} // closed when the server has exited and the directory is unlocked
}

// Start starts a server, or adopts the one that still runs in the directory, and returns once it responds. The error is
// an *InUseError if another korvet uses the directory.
func Start(ctx context.Context, opt Options) (*Process, error) {
	dir, err := prepare(opt.Dir)
	if err != nil {
		return nil, err
	}
	owner, err := lockOwner(dir)
	if err != nil {
		return nil, err
	}
	slow := time.AfterFunc(slowStart, func() { opt.Log.Info("waiting for Redis to load its data", "dir", dir) })
	defer slow.Stop()
	p := &Process{opt: opt, dir: dir, owner: owner, force: make(chan struct{}), done: make(chan struct{})}
	p.port = opt.Port
	p.openDir, err = os.Open(dir)
	if err != nil {
		_ = owner.Close()
		return nil, fmt.Errorf("open data directory: %w", err)
	}
	p.socket = socketPath(p.openDir)
	p.first, err = p.launch(ctx)
	if err != nil {
		_ = owner.Close()
		_ = p.openDir.Close()
		return nil, err
	}
	p.port = p.first.port
	p.pid.Store(int64(p.first.pid))
	running, cancel := context.WithCancel(context.Background())
	p.stopping = cancel
	go p.supervise(running, p.first)
	go p.watchHoles(running)
	return p, nil
}

// Addr is the server's host:port. It stays the same.
func (p *Process) Addr() string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(p.port)) }

// Adopted reports whether Start found the server already running.
func (p *Process) Adopted() bool { return p.first.adopted }

// PID returns the server's current process id.
func (p *Process) PID() int { return int(p.pid.Load()) }

// Dir is the data directory.
func (p *Process) Dir() string { return p.dir }

// Stop shuts the server down gracefully and returns once it has exited. If ctx ends first, the server is killed.
// Repeated calls also wait.
func (p *Process) Stop(ctx context.Context) {
	p.stopping()
	select {
	case <-p.done:
	case <-ctx.Done():
		p.stopOnce.Do(func() { close(p.force) })
		<-p.done
	}
}

// launch adopts or starts a server and limits its memory.
func (p *Process) launch(ctx context.Context) (*child, error) {
	c, err := p.adoptOrSpawn(ctx)
	if err != nil {
		return nil, err
	}
	if err := p.limitMemory(ctx, c); err != nil {
		p.opt.Log.Error("cannot limit the memory of the child Redis", "error", err)
	}
	return c, nil
}

func (p *Process) adoptOrSpawn(ctx context.Context) (*child, error) {
	c, err := adopt(ctx, p.dir)
	if c != nil || err != nil {
		return c, err
	}
	binary, err := p.opt.Binary(ctx)
	if err != nil {
		return nil, err
	}
	if err := repairAOF(p.dir, p.opt.Log); err != nil {
		return nil, err
	}
	more := p.socketArguments()
	if p.opt.Detached {
		more = append(more, "--replicaof", "127.0.0.1", "0")
	}
	if p.port != 0 {
		return spawn(ctx, binary, p.dir, p.port, more)
	}
	last, _ := readState(p.dir) // prefer the previous port, so that users' redis-cli commands keep working
	var problem error
	for _, want := range []int{last.Port, 0, 0, 0} { // a free port may be taken before the server listens
		port, err := freePort(want)
		if err != nil {
			problem = errors.Join(problem, err)
			continue
		}
		c, err = spawn(ctx, binary, p.dir, port, more)
		if err == nil || ctx.Err() != nil || portFree(port) {
			return c, err // the port was not the problem, so another one would not help
		}
		problem = errors.Join(problem, err)
	}
	return nil, problem
}

// supervise keeps the server running until ctx ends, and then stops it.
func (p *Process) supervise(ctx context.Context, c *child) {
	defer close(p.done)
	defer p.owner.Close()
	defer p.openDir.Close()
	for {
		select {
		case <-ctx.Done():
			p.shutDown(c)
			return
		case <-c.exited:
		}
		for restarted := false; !restarted; {
			p.opt.Log.Error("the child Redis exited: restarting it", "dir", p.dir, "log", logFile)
			if !wait.Sleep(ctx, restartPause) {
				return
			}
			next, err := p.launch(ctx)
			if err != nil {
				p.opt.Log.Error("cannot start the child Redis", "error", err)
				continue
			}
			c, restarted = next, true
			p.pid.Store(int64(c.pid))
		}
	}
}

func (p *Process) shutDown(c *child) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go func() {
		select {
		case <-p.force:
			cancel()
		case <-ctx.Done():
		}
	}()
	c.terminate(ctx)
}

// freePort returns want if it is free. For 0 it returns any port that is currently free.
func freePort(want int) (int, error) {
	l, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(want)))
	if err != nil {
		return 0, fmt.Errorf("find a free port: %w", err)
	}
	port := l.Addr().(*net.TCPAddr).Port
	return port, l.Close()
}

func portFree(port int) bool {
	_, err := freePort(port)
	return err == nil
}
