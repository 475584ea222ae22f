package documents

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
)

func TestTheExamplesOfTheTestingGuidePass(t *testing.T) {
	t.Parallel()
	guide := []byte(read(t, "../../docs/guides/testing.md"))
	programs := t.TempDir()
	if err := os.Symlink(harness.Binary(t), filepath.Join(programs, "korvet")); err != nil {
		t.Fatal(err)
	}
	python := filepath.Join(harness.Clients(t), "python", "bin", "python")
	for _, example := range []struct {
		language, file string
		command        []string
		passed         string
	}{
		{"python", "test_example.py", []string{python, "-B", "-m", "pytest", "-p", "no:cacheprovider"}, "1 passed"},
		{"go", "example_test.go", []string{"go", "test", "-vet=off", "-count=1", "-v"}, "--- PASS: TestProduce"},
	} {
		source := regexp.MustCompile("(?s)```" + example.language + "\n(.*?)```").FindSubmatch(guide)[1]
		file := filepath.Join(t.TempDir(), example.file)
		if err := os.WriteFile(file, source, 0o600); err != nil {
			t.Fatal(err)
		}
		cmd := exec.CommandContext(t.Context(), example.command[0], append(example.command[1:], file)...)
		cmd.Env = append(os.Environ(), "PATH="+programs+string(filepath.ListSeparator)+os.Getenv("PATH"))
		out, err := cmd.CombinedOutput()
		if err != nil || !strings.Contains(string(out), example.passed) {
			t.Errorf("%s: %v\n%s", example.language, err, out)
		}
	}
}
