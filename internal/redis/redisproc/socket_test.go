package redisproc

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
)

// connectsBySocket connects as a broker does, and reports whether that used the socket.
func connectsBySocket(t *testing.T, p *Process) bool {
	t.Helper()
	c := clientOf(t, p)
	info, err := c.Do(t.Context(), c.B().ClientInfo().Build()).ToString()
	if err != nil {
		t.Fatal(err)
	}
	return strings.Contains(info, socketFile)
}

func TestSocketIsPrivateAndReturnsAfterAKill(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if runtime.GOOS == "linux" {
		dir = filepath.Join(dir, strings.Repeat("long", 50))
	}
	p := start(t, dir)
	info, err := os.Stat(filepath.Join(dir, socketFile))
	if err != nil || info.Mode() != os.ModeSocket|0o600 || !connectsBySocket(t, p) {
		t.Fatalf("the socket is not private or not used: %v, %v", info, err)
	}
	killed := p.PID()
	if err := syscall.Kill(killed, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	eventually(t, "a restart", func() bool { return p.PID() != killed })
	if !connectsBySocket(t, p) {
		t.Error("the socket is not used after a restart")
	}
	if err := os.Remove(filepath.Join(dir, socketFile)); err != nil || connectsBySocket(t, p) {
		t.Errorf("TCP does not replace a deleted socket: %v", err)
	}
}

func TestServerStartsWhereTheSocketCannotBeCreated(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.MkdirAll(filepath.Join(dir, socketFile, "obstacle"), 0o700); err != nil {
		t.Fatal(err)
	}
	if connectsBySocket(t, start(t, dir)) {
		t.Error("connected by a socket")
	}
}
