package harness

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// pollInterval is the pause between two checks of a condition.
const pollInterval = 10 * time.Millisecond

// AllowVolatile is the variable with which a broker accepts a test's Redis that has no persistence.
const AllowVolatile = "KORVET_REDIS_ALLOW_VOLATILE=true"

// process is a child that can be started several times with the same arguments. Its output goes to one file.
type process struct {
	name    string
	binary  string
	args    []string
	env     []string
	logFile string

	cmd    *exec.Cmd
	exited chan struct{} // closed when cmd has ended; cmd.ProcessState is set then
}

// newProcess prepares a child that ends with the test at the latest. Its output is shown when the test fails.
func newProcess(t testing.TB, name, binary string, args, env []string) *process {
	t.Helper()
	p := &process{name: name, binary: binary, args: args, env: env, logFile: filepath.Join(t.TempDir(), name+".log")}
	t.Cleanup(func() {
		p.stop(t)
		if t.Failed() {
			t.Logf("output of %s:\n%s", name, tail(p.logs(), 16<<10))
		}
	})
	return p
}

// start runs the child and waits until ready returns nil. It fails the test when the child ends before that.
func (p *process) start(t testing.TB, ready func() error) {
	t.Helper()
	if err := p.spawn(); err != nil {
		t.Fatalf("start %s: %v", p.name, err)
	}
	p.awaitReady(t, ready)
}

// awaitReady waits until ready returns nil. It fails the test when the child ends before that.
func (p *process) awaitReady(t testing.TB, ready func() error) {
	t.Helper()
	deadline := time.Now().Add(startTimeout)
	for {
		err := ready()
		if err == nil {
			return
		}
		select {
		case <-p.exited:
			t.Fatalf("%s exited before it was ready: %v\n%s", p.name, p.cmd.ProcessState, tail(p.logs(), 4<<10))
		case <-time.After(pollInterval):
		}
		if time.Now().After(deadline) {
			t.Fatalf("%s is not ready after %v: %v", p.name, startTimeout, err)
		}
	}
}

func (p *process) spawn() error {
	out, err := os.OpenFile(p.logFile, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("open log file: %w", err)
	}
	defer func() { _ = out.Close() }()
	cmd := exec.Command(p.binary, p.args...)
	cmd.Env = append(cmd.Environ(), p.env...)
	if p.mayUseVolatileRedis() {
		cmd.Env = append(cmd.Env, AllowVolatile)
	}
	cmd.Stdout, cmd.Stderr = out, out
	cmd.SysProcAttr = EndWithParent()
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("run %s: %w", p.binary, err)
	}
	exited := make(chan struct{})
	p.cmd, p.exited = cmd, exited
	go func() {
		_ = cmd.Wait() // the exit status is read from cmd.ProcessState
		close(exited)
	}()
	return nil
}

// mayUseVolatileRedis reports whether the child is a broker that would refuse the Redis of most tests, which has no
// persistence. The releases accept such a Redis, and refuse the setting.
func (p *process) mayUseVolatileRedis() bool {
	isRelease := func(word string) bool { return strings.Contains(word, releasePrefix) }
	return slices.Contains(p.args, "server") && !isRelease(p.binary) && !slices.ContainsFunc(p.args, isRelease)
}

// kill sends SIGKILL to the child, if it is running, and waits for it to exit.
func (p *process) kill(t testing.TB) {
	t.Helper()
	if p.signal(t, syscall.SIGKILL) {
		<-p.exited
	}
}

// stop sends SIGTERM to the child, if it is running. A child that does not exit is killed and fails the test.
func (p *process) stop(t testing.TB) {
	t.Helper()
	if !p.signal(t, syscall.SIGTERM) {
		return
	}
	p.signal(t, syscall.SIGCONT) // a test may have frozen it
	select {
	case <-p.exited:
	case <-time.After(stopTimeout):
		t.Errorf("%s is still running %v after SIGTERM", p.name, stopTimeout)
		p.kill(t)
	}
}

// signal sends s and reports whether the child was running.
func (p *process) signal(t testing.TB, s os.Signal) bool {
	t.Helper()
	if p.pid() == 0 {
		return false
	}
	if err := p.cmd.Process.Signal(s); err != nil && !errors.Is(err, os.ErrProcessDone) {
		t.Errorf("signal %s: %v", p.name, err)
		return false
	}
	return true
}

// pid is the child's process id, or 0 when it does not run.
func (p *process) pid() int {
	if p.cmd == nil {
		return 0
	}
	select {
	case <-p.exited:
		return 0
	default:
		return p.cmd.Process.Pid
	}
}

func (p *process) logs() string {
	b, err := os.ReadFile(p.logFile)
	if err != nil {
		return fmt.Sprintf("no output of %s: %v", p.name, err)
	}
	return string(b)
}

// tail returns the last n bytes of s.
func tail(s string, n int) string {
	if len(s) <= n {
		return s
	}
	return "..." + s[len(s)-n:]
}
