package testhome

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// suite stands in for a *testing.M.
type suite func() int

func (s suite) Run() int { return s() }

func TestRunGivesTestsAnEmptyHomeAndKeepsTheCaches(t *testing.T) {
	user := t.TempDir()
	for _, name := range append(overrides, "GOCACHE", "GOENV", "GOMODCACHE", "GOPATH", "KORVET_TEST_CACHE") {
		t.Setenv(name, "")
	}
	t.Setenv("PATH", "") // The go command would write to the directory while the test removes it.
	t.Setenv(userHomeVariable, "")
	t.Setenv(ownHomeVariable, "")
	t.Setenv("HOME", user)
	t.Setenv("XDG_DATA_HOME", filepath.Join(user, "data"))

	var home string
	code := Run(suite(func() int {
		home = os.Getenv("HOME")
		files, err := os.ReadDir(home)
		if home == user || err != nil || len(files) > 0 {
			t.Errorf("HOME is %s with %v (error %v), want a new, empty directory", home, files, err)
		}
		if data, isSet := os.LookupEnv("XDG_DATA_HOME"); isSet {
			t.Errorf("XDG_DATA_HOME is still %s", data)
		}
		if cache := os.Getenv("KORVET_TEST_CACHE"); !strings.HasPrefix(cache, user) {
			t.Errorf("the tests' cache is %s, want it in %s", cache, user)
		}

		return Run(suite(func() int {
			if nested := os.Getenv("HOME"); nested != home {
				t.Errorf("a test binary that starts itself has the home %s, want %s", nested, home)
			}
			return 3
		}))
	}))

	if code != 3 {
		t.Errorf("the exit code is %d, want the tests' 3", code)
	}
	if _, err := os.Stat(home); !os.IsNotExist(err) {
		t.Errorf("%s is left: %v", home, err)
	}
}

func newDecoy(t *testing.T) Decoy {
	t.Helper()
	d, err := NewDecoy(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	if err := d.CheckUnused(); err != nil {
		t.Fatalf("a new decoy counts as used: %v", err)
	}
	return d
}

func TestADecoyNamesWhatWasWritten(t *testing.T) {
	d := newDecoy(t)
	if err := os.MkdirAll(filepath.Join(d.Path, ".cache", "korvet"), 0o700); err != nil {
		t.Fatal(err)
	}

	if err := d.CheckUnused(); err == nil || !strings.Contains(err.Error(), "~/.cache/korvet") {
		t.Errorf("the error is %v, want it to name the directory", err)
	}
}

func TestADecoyNoticesALookForAMissingFile(t *testing.T) {
	d := newDecoy(t)
	if !recordsAccessTimes(t) {
		t.Skip("this file system does not record the use of a link")
	}

	if _, err := os.Stat(filepath.Join(d.Path, ".duckdbrc")); !os.IsNotExist(err) {
		t.Fatal(err)
	}
	if err := d.CheckUnused(); err == nil {
		t.Error("the decoy counts as unused")
	}
}

func recordsAccessTimes(t *testing.T) bool {
	link := newDecoy(t).Path
	_, _ = os.Readlink(link) // only its trace matters

	var stat unix.Stat_t
	return unix.Lstat(link, &stat) == nil && stat.Atim.Sec != 0
}
