package harness

import (
	"path/filepath"
	"syscall"
	"time"
)

// Launch starts a stopped broker without waiting for readiness, so that a test can kill it during startup.
func (b *Broker) Launch() {
	b.t.Helper()
	p := b.own("launch")
	if p.pid() != 0 {
		b.t.Fatalf("launch %s: it is already running", p.name)
	}
	if err := p.spawn(); err != nil {
		b.t.Fatalf("launch %s: %v", p.name, err)
	}
}

// InstallRedis makes the broker run a redis-server or valkey-server as its child, from its next start on.
func (b *Broker) InstallRedis(server string) {
	p := b.own("install Redis for")
	p.env = append(p.env, "PATH="+filepath.Dir(server))
}

// AwaitReady waits until a launched broker is ready. It fails the test if the broker exits first.
func (b *Broker) AwaitReady() {
	b.t.Helper()
	b.own("wait for").awaitReady(b.t, b.ready)
}

// AwaitExit waits until the broker exits by itself and returns its exit code, or -1 if a signal killed it.
func (b *Broker) AwaitExit() int {
	b.t.Helper()
	p := b.own("wait for")
	select {
	case <-p.exited:
	case <-time.After(stopTimeout):
		b.t.Fatalf("%s is still running after %v", p.name, stopTimeout)
	}
	return p.cmd.ProcessState.ExitCode()
}

// Pause freezes the broker with SIGSTOP: connections stay open but get no responses.
func (b *Broker) Pause() { b.signal("pause", syscall.SIGSTOP) }

// Resume ends a Pause.
func (b *Broker) Resume() { b.signal("resume", syscall.SIGCONT) }

func (b *Broker) signal(verb string, s syscall.Signal) {
	b.t.Helper()
	if !b.own(verb).signal(b.t, s) {
		b.t.Fatalf("%s the broker: it is not running", verb)
	}
}
