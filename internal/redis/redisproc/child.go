package redisproc

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// pollPause is the interval for polling a server that is starting or was adopted.
const pollPause = 10 * time.Millisecond

// pollPauseSince grows with the time that a server has been at work, so that polling does not slow a long task down.
func pollPauseSince(began time.Time) time.Duration {
	return min(pollPause+time.Since(began)/50, 10*pollPause)
}

// privately is a shell script that becomes the program in its arguments, whose new files only their owner can read.
const privately = `umask 077 && exec "$0" "$@"`

// errPortTaken marks a start that failed because another process had the port, even if only for a moment.
var errPortTaken = errors.New("the port is taken")

// child is a running Redis server.
type child struct {
	dir      string
	pid      int
	port     int
	adopted  bool
	resuming bool          // it was started from a snapshot, with its append-only file off
	exited   chan struct{} // closed when the process has exited
}

// spawn starts a server on a port and returns once it responds. The caller has checked that no server uses the
// directory.
func spawn(ctx context.Context, binary, dir string, port int, resuming bool, more []string) (*child, error) {
	out, err := openLog(dir)
	if err != nil {
		return nil, err
	}
	defer out.Close()
	password, err := ensurePassword(dir)
	if err != nil {
		return nil, err
	}
	s := state{Port: port, Resuming: resuming, AwaitsSocket: slices.Contains(more, socketFile)}
	if err := writeState(dir, s); err != nil {
		return nil, err
	}

	// The server reads its password from its input, because every account can see its arguments.
	cmd := exec.Command("/bin/sh", slices.Concat([]string{"-c", privately, binary}, arguments(dir, port), more)...)
	cmd.Stdin = strings.NewReader("requirepass " + strconv.Quote(password) + "\n")
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "LC_ALL=C") // From 7.2 on, Redis exits if the locale is not installed.
	cmd.Stdout, cmd.Stderr = out, out
	// Use a separate process group, so that Ctrl-C reaches only korvet, which stops the server last.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := startLocked(ctx, cmd, dir); err != nil {
		return nil, fmt.Errorf("start %s: %w", binary, err)
	}
	c := &child{dir: dir, pid: cmd.Process.Pid, port: port, resuming: resuming, exited: make(chan struct{})}
	go func() {
		_ = cmd.Wait() // the reason is in the server's log
		close(c.exited)
	}()

	s.PID = c.pid
	err = writeState(dir, s)
	if err == nil {
		err = c.await(ctx, dir)
	}
	if err == nil {
		s.AwaitsSocket = false
		err = writeState(dir, s)
	}
	if err != nil {
		c.terminate(ctx)
		return nil, err
	}
	return c, nil
}

// startLocked starts a server that holds the directory's child lock for as long as it runs.
func startLocked(ctx context.Context, cmd *exec.Cmd, dir string) error {
	lock, err := lockChild(ctx, dir)
	if err != nil {
		return err
	}
	defer lock.HandOver()

	cmd.ExtraFiles = []*os.File{lock.File}
	return cmd.Start()
}

func arguments(dir string, port int) []string {
	return []string{
		"--port", strconv.Itoa(port), "--bind", "127.0.0.1", "--protected-mode", "yes", "--daemonize", "no",
		"--dir", dir, "--appendonly", "yes", "--appendfsync", "everysec", "--save", "",
		"--maxmemory-policy", "noeviction", "--auto-aof-rewrite-percentage", "0", "--include", "/dev/stdin",
	}
}

// await returns when the child responds and has loaded its data.
func (c *child) await(ctx context.Context, dir string) error {
	for began := time.Now(); ; {
		pid, _, err := identify(ctx, dir)
		if err == nil && pid == c.pid {
			return nil
		}
		if err == nil {
			return fmt.Errorf("start redis on port %d: %w by process %d", c.port, errPortTaken, pid)
		}
		select {
		case <-c.exited:
			return c.startError(logTail(dir))
		case <-ctx.Done():
			return fmt.Errorf("start redis: %w; its log is %s", ctx.Err(), filepath.Join(dir, logFile))
		case <-time.After(pollPauseSince(began)):
		}
	}
}

// startError explains why the server exited while it started, given the end of its log.
func (c *child) startError(log string) error {
	if strings.Contains(log, fmt.Sprintf("listening socket 127.0.0.1:%d:", c.port)) {
		return fmt.Errorf("start redis on port %d: %w, according to its log:\n%s", c.port, errPortTaken, log)
	}
	return exitError(log, c.resuming)
}

// adopt returns the orphaned server that uses the directory, or nil if there is none or it exits meanwhile.
func adopt(ctx context.Context, dir string) (*child, error) {
	for childAlive(dir) {
		s, err := readState(dir)
		if err != nil {
			return nil, err
		}
		pid, serverDir, err := identify(ctx, dir)
		if err == nil && serverDir == dir {
			c := &child{dir: dir, pid: pid, port: s.Port, adopted: true, resuming: s.Resuming, exited: make(chan struct{})}
			go c.watch(dir)
			return c, c.requirePassword(ctx)
		}
		if !wait.Sleep(ctx, pollPause) {
			return nil, fmt.Errorf("adopt redis: process %d uses %s and does not answer on port %d: stop it: %w",
				s.PID, dir, s.Port, ctx.Err())
		}
	}
	return nil, nil
}

// requirePassword locks an adopted server that accepts anyone, and ends the connections that it has accepted so.
func (c *child) requirePassword(ctx context.Context) error {
	session, err := connect(ctx, c.dir)
	if err != nil {
		return err
	}
	defer session.Close()

	setting, err := ask(ctx, session, "CONFIG", "GET", "requirepass")
	if err != nil || setting.Elems[1].Str != "" {
		return err
	}
	password, err := ensurePassword(c.dir)
	if err != nil {
		return err
	}
	if _, err := ask(ctx, session, "CONFIG", "SET", "requirepass", password); err != nil {
		return err
	}
	_, err = ask(ctx, session, "CLIENT", "KILL", "TYPE", "normal")
	return err
}

// watch closes exited when an adopted server exits. Only a parent could wait for it, so this polls its lock.
func (c *child) watch(dir string) {
	for childAlive(dir) {
		time.Sleep(pollPause)
	}
	close(c.exited)
}

// terminate stops the server gracefully, and kills it if ctx ends first.
func (c *child) terminate(ctx context.Context) {
	for ctx.Err() == nil && !c.hasExited() {
		_ = syscall.Kill(c.pid, syscall.SIGTERM) // flushes the AOF like SHUTDOWN; fails if it has already exited
		select {
		case <-c.exited:
			return
		case <-time.After(time.Second): // a replica refuses to stop while it writes its first AOF
		case <-ctx.Done():
		}
	}
	c.kill()
}

// kill ends the server and its forks at once.
func (c *child) kill() {
	if !c.hasExited() {
		_ = syscall.Kill(-c.pid, syscall.SIGKILL) // It may just have exited.
	}
	<-c.exited
}

func (c *child) hasExited() bool {
	select {
	case <-c.exited:
		return true
	default:
		return false
	}
}

const commandTimeout = 2 * time.Second

// identify returns the process id and directory of the server that a directory leads to. It fails while the server is
// loading its data.
func identify(ctx context.Context, dir string) (pid int, serverDir string, _ error) {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	session, err := connect(ctx, dir)
	if err != nil {
		return 0, "", err
	}
	defer session.Close()

	info, err := ask(ctx, session, "INFO")
	if err != nil {
		return 0, "", err
	}
	if redisconn.InfoNumber(info.Str, "loading") == 1 {
		return 0, "", errors.New("redis is loading its data")
	}

	setting, err := ask(ctx, session, "CONFIG", "GET", "dir")
	if err != nil {
		return 0, "", err
	}
	if len(setting.Elems) != 2 {
		return 0, "", errors.New("redis does not name its directory")
	}
	return int(redisconn.InfoNumber(info.Str, "process_id")), setting.Elems[1].Str, nil
}

// openLog opens the server's log for appending, and truncates it if it has grown too large.
func openLog(dir string) (*os.File, error) {
	const maxLogBytes = 4 << 20
	path, mode := filepath.Join(dir, logFile), os.O_APPEND
	if info, err := os.Stat(path); err == nil && info.Size() > maxLogBytes {
		mode = os.O_TRUNC
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|mode, 0o600)
	if err != nil {
		return nil, fmt.Errorf("open redis log: %w", err)
	}
	return f, nil
}

func logTail(dir string) string {
	data, err := os.ReadFile(filepath.Join(dir, logFile))
	if err != nil {
		return err.Error()
	}
	return string(data[max(0, len(data)-600):])
}
