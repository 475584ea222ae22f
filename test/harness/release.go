package harness

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/korvet-io/korvet/internal/util/testcache"
)

// The released commits, named after the newest storage format that each writes.
const (
	Format1 = "2a31063545c6b361437fc5bf56a2a879414f6907" // 0.1.0
	Format2 = "60e9c109dc7b7283588726d6229bbaf9faeaa3f3" // 0.2.0
	Format3 = "992d2be0bb29743cb82bd3616bfd0c8b7ebc71a5" // 0.3.0
	Format4 = "171e94942a8bb8d158f91e946bc8318410da3566" // 0.4.0
	Format5 = "bb16755042ab1ca5dfaed8139fa4b0a8971c0fe3" // 0.5.0
	Format6 = "b71c006cd262dabca8f2cdf77402812631719919" // 0.6.0
	Format7 = "0c85a7924f59f89cfbdfdebd6d3497f79eb969a7" // 0.7.0
	Format8 = "2f0c665798a2774fcf5bec1b62fe6aeae80cda71" // 0.8.0

	LastRelease = Format8
)

// Releases lists the released commits, oldest first.
func Releases() []string {
	return []string{Format1, Format2, Format3, Format4, Format5, Format6, Format7, Format8}
}

// releasePrefix, in the cache, precedes the commit in the name of a release's binary.
const releasePrefix = "releases/korvet-"

// ErrNoHistory means that a shallow checkout lacks a released commit.
var ErrNoHistory = errors.New("not in this checkout: run git fetch --unshallow")

// Release returns the path of a released commit's korvet. That commit is a prerequisite of the test.
func Release(t testing.TB, commit string) string {
	t.Helper()
	binary, err := BuildRelease(commit)
	if errors.Is(err, ErrNoHistory) {
		MissingPrerequisite(t, "%v", err)
	}
	if err != nil {
		t.Fatal(err)
	}
	return binary
}

// BuildRelease builds the korvet of a released commit from the repository's history, unless it is in the cache that all
// checkouts share, and returns its path.
func BuildRelease(commit string) (string, error) {
	root, err := ModuleRoot()
	if err != nil {
		return "", err
	}
	if exec.Command("git", "-C", root, "cat-file", "-e", commit).Run() != nil {
		return "", fmt.Errorf("commit %s is %w", commit, ErrNoHistory)
	}

	return testcache.Program(releasePrefix+commit[:7], func(binary string) error {
		return compileCommit(root, commit, binary)
	})
}

// compileCommit unpacks a commit of the repository in a temporary folder, and builds its korvet.
func compileCommit(repository, commit, binary string) error {
	source, err := os.MkdirTemp("", "korvet-release-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(source) }()
	archive := filepath.Join(source, "source.tar")
	for _, args := range [][]string{
		{"git", "-C", repository, "archive", "-o", archive, commit},
		{"tar", "-xf", archive, "-C", source},
	} {
		if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
			return fmt.Errorf("%v: %w\n%s", args, err, out)
		}
	}
	return compile(source, binary)
}

// Upgrade restarts the broker with the korvet under test, on the same addresses and with the same settings.
func (b *Broker) Upgrade() {
	b.Install(Binary(b.t))
	b.Restart()
}

// Install makes the broker run another korvet, from its next start on.
func (b *Broker) Install(binary string) { b.own("install").binary = binary }
