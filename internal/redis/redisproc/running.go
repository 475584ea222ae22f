package redisproc

import (
	"net"
	"strconv"

	"golang.org/x/sys/unix"
)

// RunningAddr returns the address of the server that is using a data directory, if there is one.
func RunningAddr(dir string) (addr string, ok bool) {
	s, err := readState(dir)
	if err != nil {
		return "", false
	}
	return net.JoinHostPort("127.0.0.1", strconv.Itoa(s.Port)), childAlive(dir)
}

// Kill sends SIGKILL to the server that is using a data directory and to its forks, and reports whether there were any.
// A korvet that still uses the directory starts the server again.
func Kill(dir string) (found bool) {
	if !childAlive(dir) {
		return false
	}
	if s, err := readState(dir); err == nil && s.PID > 1 {
		_ = unix.Kill(-s.PID, unix.SIGKILL) // it may just have exited
	}
	return true
}
