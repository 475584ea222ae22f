package harness

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// The released commits, named after the newest storage format that each writes.
const (
	Format1 = "2a31063545c6b361437fc5bf56a2a879414f6907" // 0.1.0
	Format2 = "60e9c109dc7b7283588726d6229bbaf9faeaa3f3" // 0.2.0
	Format3 = "992d2be0bb29743cb82bd3616bfd0c8b7ebc71a5" // 0.3.0
)

// Release builds the korvet of a released commit from the repository's history and returns its path. It skips the test
// in a checkout without that history.
func Release(t testing.TB, commit string) string {
	t.Helper()
	root, err := ModuleRoot()
	if err != nil {
		t.Fatal(err)
	}
	binary := filepath.Join(root, ".cache", "bin", "korvet-"+commit[:7])
	if _, err := os.Stat(binary); err == nil {
		return binary
	}
	if exec.Command("git", "-C", root, "cat-file", "-e", commit).Run() != nil {
		t.Skipf("commit %s is not in this checkout: run git fetch --unshallow", commit)
	}
	source := t.TempDir()
	archive := filepath.Join(source, "source.tar")
	for _, args := range [][]string{{"git", "-C", root, "archive", "-o", archive, commit},
		{"tar", "-xf", archive, "-C", source}} {
		if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%v: %v\n%s", args, err, out)
		}
	}
	if _, err := compile(source, binary); err != nil {
		t.Fatalf("build commit %s: %v", commit, err)
	}
	return binary
}

// Upgrade restarts the broker with the korvet under test, on the same addresses and with the same settings.
func (b *Broker) Upgrade() {
	b.own("upgrade").binary = Binary(b.t)
	b.Restart()
}
