package redisproc

import (
	"testing"
	"testing/synctest"

	"golang.org/x/sys/unix"
)

func TestStopFreesTheDirectoryDuringAFork(t *testing.T) {
	p := start(t, t.TempDir())
	copied, err := unix.FcntlInt(p.owner.Fd(), unix.F_DUPFD_CLOEXEC, 0) // what a child has between fork and exec
	must(t, err)
	defer unix.Close(copied)
	do(t, p, "SET", "a", "1")

	p.Stop(t.Context())
	if got := do(t, start(t, p.dir), "GET", "a"); got != "1" {
		t.Errorf("got %q, want 1", got)
	}
}

func TestTheNextServerWaitsForALockThatIsHeldBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		held, err := lockChild(t.Context(), dir)
		must(t, err)
		go func() {
			synctest.Wait()
			_ = held.Close()
		}()

		next, err := lockChild(t.Context(), dir)
		must(t, err)
		must(t, next.Close())
	})
}
