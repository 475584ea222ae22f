package app

import (
	"fmt"
	"os"
	"testing"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func TestLockProvesThatEarlierOwnersStopped(t *testing.T) {
	dir := t.TempDir()
	first, err := lockOwner(dir, "cluster", 0, "first")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := lockOwner(dir, "cluster", 0, "second"); err == nil {
		t.Error("two brokers have one lock")
	}
	first.release()
	third, err := lockOwner(dir, "cluster", 0, "third")
	if err != nil {
		t.Fatal(err)
	}
	defer third.release()
	for owner, want := range map[string]bool{"first": true, "second": false, "third": false, "": false} {
		if got := third.isGone(owner); got != want {
			t.Errorf("%q gone: %v, want %v", owner, got, want)
		}
	}
}

func TestOwnersOfOtherBrokersAndClustersAreNotProvenGone(t *testing.T) {
	dir := t.TempDir()
	for i, name := range []string{"a", "b"} {
		l, err := lockOwner(dir, name, int32(i), name)
		if err != nil {
			t.Fatal(err)
		}
		l.release()
	}
	l, err := lockOwner(dir, "a", 1, "c")
	if err != nil {
		t.Fatal(err)
	}
	defer l.release()
	if l.isGone("a") || l.isGone("b") {
		t.Error("a broker of another lock counts as gone")
	}
}

func TestOwnerFilesStaySmall(t *testing.T) {
	dir := t.TempDir()
	for i := range 3 * maxOwners {
		l, err := lockOwner(dir, "cluster", 0, fmt.Sprint("owner", i))
		if err != nil {
			t.Fatal(err)
		}
		if len(l.gone) > maxOwners {
			t.Fatalf("%d owners are kept", len(l.gone))
		}
		l.release()
	}
}

func TestWithoutALockNoOwnerIsProvenGone(t *testing.T) {
	if (*ownerLock)(nil).isGone("a") {
		t.Error("gone without a lock")
	}
}

func TestLaterOwnersInheritTheHighestEpoch(t *testing.T) {
	dir := t.TempDir()
	first, err := lockOwner(dir, "cluster", 0, "first")
	if err != nil {
		t.Fatal(err)
	}
	first.epoch.SaveEpoch(7)
	first.epoch.SaveEpoch(1234)
	redistest.Eventually(t, "the epoch to be saved", func() bool {
		data, _ := os.ReadFile(first.file.Name())
		return string(data) == "first\nepoch=1234\n"
	})
	first.release()

	for _, name := range []string{"second", "third"} {
		l, err := lockOwner(dir, "cluster", 0, name)
		if err != nil {
			t.Fatal(err)
		}
		if got := l.epoch.InheritedEpoch(); got != 1234 {
			t.Errorf("the %s owner inherits epoch %d", name, got)
		}
		l.release()
	}
}

func TestTheLockIsInTheDataDirectoryWithoutAUsableHome(t *testing.T) {
	t.Setenv("XDG_CACHE_HOME", "")
	for _, home := range []string{"", "/dev/null"} {
		t.Setenv("HOME", home)
		dirs := lockDirs("", &config.Config{Redis: config.Redis{DataDir: t.TempDir()}})

		first, _ := lockOwnerInAny(dirs, "c", 0, "first")
		first.release()
		second, err := lockOwnerInAny(dirs, "c", 0, "second")
		second.release()

		if !second.isGone("first") {
			t.Errorf("HOME=%s: the first broker is not known to have stopped: %v", home, err)
		}
	}
}
