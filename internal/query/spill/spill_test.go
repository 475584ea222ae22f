package spill

import (
	"os"
	"path/filepath"
	"testing"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestOnlyTheFoldersOfEndedBrokersAreLeftovers(t *testing.T) {
	parent := filepath.Join(t.TempDir(), "spill")
	check(t, RemoveLeftovers(parent))
	inUse, err := New(parent)
	check(t, err)
	crashed, err := New(parent)
	check(t, err)
	other := filepath.Join(parent, "other")
	check(t, os.Mkdir(other, 0o700))

	check(t, os.WriteFile(filepath.Join(crashed.Path, "rows"), make([]byte, 100), 0o600))
	if crashed.Bytes() != 100 || inUse.Bytes() != 0 {
		t.Errorf("the folders have %d and %d bytes", crashed.Bytes(), inUse.Bytes())
	}
	check(t, crashed.lock.Close())
	check(t, RemoveLeftovers(parent))

	for path, want := range map[string]bool{inUse.Path: true, other: true, crashed.Path: false} {
		info, err := os.Stat(path)
		if exists := err == nil; exists != want {
			t.Errorf("%s: exists %t, want %t", path, exists, want)
		} else if exists && info.Mode().Perm() != 0o700 {
			t.Errorf("%s has the mode %s", path, info.Mode())
		}
	}
	check(t, inUse.Remove())
}
