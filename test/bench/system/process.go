package system

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"
)

// process is a child whose output goes to a file.
type process struct {
	name    string
	log     string
	command *exec.Cmd
	exited  chan struct{}
}

func startProcess(log, program string, args ...string) (*process, error) {
	return startCommand(log, exec.Command(program, args...))
}

func startCommand(log string, command *exec.Cmd) (*process, error) {
	program := command.Args[0]
	out, err := os.OpenFile(log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, fmt.Errorf("open log of %s: %w", program, err)
	}
	defer out.Close()
	p := &process{name: program, log: log, command: command, exited: make(chan struct{})}
	p.command.Stdout, p.command.Stderr = out, out
	// korvet treats every KORVET_ variable as a setting, so remove the benchmark's own.
	p.command.Env = slices.DeleteFunc(os.Environ(), func(v string) bool {
		return strings.HasPrefix(v, "KORVET_BENCH_")
	})
	// A separate process group keeps the terminal's Ctrl-C from reaching the child.
	p.command.SysProcAttr = cmp.Or(command.SysProcAttr, &syscall.SysProcAttr{})
	p.command.SysProcAttr.Setpgid = true
	if err := p.command.Start(); err != nil {
		return nil, fmt.Errorf("start %s: %w", program, err)
	}
	go func() {
		defer close(p.exited)
		_ = p.command.Wait() // its log shows why it exited
	}()
	return p, nil
}

func (p *process) pid() int { return p.command.Process.Pid }

// await calls ready until it succeeds, the process ends or ctx does.
func (p *process) await(ctx context.Context, ready func() error) error {
	for began := time.Now(); ; {
		err := ready()
		if err == nil {
			return nil
		}
		select {
		case <-p.exited:
			return fmt.Errorf("%s ended: %w: %s", p.name, err, p.logTail())
		case <-ctx.Done():
			return fmt.Errorf("%s is not ready: %w: %s", p.name, err, p.logTail())
		case <-time.After(2*time.Millisecond + time.Since(began)/100): // Frequent polls would slow a long start.
		}
	}
}

// stopLimit is that of korvet's systemd unit.
const stopLimit = 90 * time.Second

// stop asks the process to end and kills it when it takes longer than stopLimit.
func (p *process) stop() error {
	if p == nil {
		return nil
	}
	if err := p.command.Process.Signal(syscall.SIGTERM); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("stop %s: %w", p.name, err)
	}
	select {
	case <-p.exited:
		return nil
	case <-time.After(stopLimit):
	}
	_ = p.command.Process.Kill() // it may just have ended
	<-p.exited
	return fmt.Errorf("stop %s: killed after %v: %s", p.name, stopLimit, p.logTail())
}

// logTail returns the end of the process's output.
func (p *process) logTail() string {
	const most = 1000
	text, err := os.ReadFile(p.log)
	if err != nil {
		return err.Error()
	}
	return string(text[max(0, len(text)-most):])
}

// Ports hands out free loopback ports from a base on.
type Ports struct{ next int }

// NewPorts starts at base.
func NewPorts(base int) *Ports { return &Ports{next: base} }

// Take returns the first of n consecutive ports that were free when checked.
func (p *Ports) Take(n int) (int, error) {
	for p.next+n < 1<<16 {
		first := p.next
		p.next += n
		if allFree(first, n) {
			return first, nil
		}
	}
	return 0, errors.New("find free ports: none left")
}

func allFree(first, n int) bool {
	for port := first; port < first+n; port++ {
		listener, err := net.Listen("tcp", local(port))
		if err != nil {
			return false
		}
		listener.Close()
	}
	return true
}

func local(port int) string { return fmt.Sprintf("127.0.0.1:%d", port) }
