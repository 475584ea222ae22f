package redisproc

import (
	"errors"
	"net"
	"path/filepath"
	"strconv"

	"golang.org/x/sys/unix"
)

// RunningAddr returns the address of the server that is using a data directory, if there is one.
func RunningAddr(dir string) (addr string, ok bool) {
	s, err := readState(dir)
	if err != nil {
		return "", false
	}
	lock, err := tryLock(filepath.Join(dir, childFile))
	if err == nil {
		_ = lock.Close()
	}
	return net.JoinHostPort("127.0.0.1", strconv.Itoa(s.Port)), errors.Is(err, unix.EWOULDBLOCK)
}
