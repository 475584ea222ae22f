package redisproc

import (
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/korvet-io/korvet/internal/util/forksafe"
)

// RunningAddr returns the address of the server that is using a data directory, if there is one.
func RunningAddr(dir string) (addr string, ok bool) {
	s, err := readState(dir)
	if err != nil {
		return "", false
	}
	return s.address(), childAlive(dir)
}

// WasUsed reports whether a korvet has ever used a data directory.
func WasUsed(dir string) bool {
	f, err := os.Open(filepath.Join(dir, ownerFile)) // Without the right to open it, HasOwner could not tell.
	if err == nil {
		_ = f.Close() // nothing was written
	}
	return err == nil
}

// HasFiles reports whether a server has been started in a data directory, or its append-only file was put there.
func HasFiles(dir string) bool {
	_, err := os.Stat(aofPath(dir))
	return err == nil || HasRun(dir)
}

// HasRun reports whether a server has been started in a data directory.
func HasRun(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, stateFile))
	return err == nil
}

// HasOwner reports whether a korvet is using a data directory.
func HasOwner(dir string) bool { return forksafe.IsLocked(filepath.Join(dir, ownerFile)) }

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
