package harness

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/korvet-io/korvet/internal/util/testcache"
)

// build returns the path of the korvet binary to test. A test process builds it once.
var build = sync.OnceValues(func() (string, error) {
	if path := os.Getenv("KORVET_TEST_BINARY"); path != "" {
		return path, nil
	}
	root, err := ModuleRoot()
	if err != nil {
		return "", err
	}
	binary := filepath.Join(root, ".cache", "bin", "korvet")
	return binary, testcache.WhileLocked(binary, func() error { return compile(root, binary) })
})

// compile builds the korvet of a source tree, at a lower priority than running tests. The go command does not link again
// when the binary is up to date, so the tests of all packages share one link.
func compile(source, binary string) error {
	// no DWARF: half the link time
	cmd := exec.Command("nice", "-n", "5", "go", "build", "-buildvcs=false", "-ldflags=-w", "-o", binary, "./cmd/korvet")
	cmd.Dir = source
	cmd.Env = append(os.Environ(), "GOGC=400")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("go build: %w\n%s", err, out)
	}
	return nil
}

// Binary returns the path of the korvet under test.
func Binary(t testing.TB) string {
	t.Helper()
	binary, err := build()
	if err != nil {
		t.Fatalf("build korvet: %v", err)
	}
	return binary
}

// ModuleRoot returns the folder of this checkout's go.mod, found upwards from the working directory.
func ModuleRoot() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", fmt.Errorf("find working directory: %w", err)
	}
	for {
		_, err := os.Stat(filepath.Join(dir, "go.mod"))
		if err == nil {
			return dir, nil
		}
		if !errors.Is(err, os.ErrNotExist) {
			return "", fmt.Errorf("look for go.mod: %w", err)
		}
		parent := filepath.Dir(dir)
		if parent == dir {
			return "", errors.New("look for go.mod: not inside a Go module")
		}
		dir = parent
	}
}

// Command runs a korvet subcommand and returns its standard output. It fails the test if the command fails.
func Command(t testing.TB, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), Binary(t), args...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("korvet %s: %v\n%s%s", strings.Join(args, " "), err, out, stderr.String())
	}
	return string(out)
}
