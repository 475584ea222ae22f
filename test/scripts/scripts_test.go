// Package scripts tests the scripts that prepare a release or a machine for the tests, with stand-ins for the programs
// that they call.
package scripts

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// standIn puts a shell script first in PATH.
func standIn(t *testing.T, program, script string) {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, program), []byte("#!/bin/sh\n"+script), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
}

func run(t *testing.T, script string, args ...string) (string, error) {
	out, err := exec.CommandContext(t.Context(), "../../scripts/"+script, args...).CombinedOutput()
	return string(out), err
}

func TestAnInterruptedInstallOfRedisIsRepeatedOnce(t *testing.T) {
	t.Setenv("KORVET_REDIS_HOME", t.TempDir())
	standIn(t, "micromamba", `
		bin=$KORVET_REDIS_HOME/redis-server-7.4/bin
		mkdir -p "$bin"
		echo "echo from the $ATTEMPT attempt" >"$bin/redis-server"
		chmod +x "$bin/redis-server"
		[ "$ATTEMPT" != first ]`)

	t.Setenv("ATTEMPT", "first")
	out, err := run(t, "redis-versions.sh", "install", "7.4")
	if err == nil {
		t.Fatalf("the interrupted install succeeded: %s", out)
	}

	for _, attempt := range []string{"second", "third"} {
		t.Setenv("ATTEMPT", attempt)
		out, err := run(t, "redis-versions.sh", "install", "7.4")
		if err != nil || !strings.Contains(out, "from the second attempt") {
			t.Errorf("the %s attempt printed %q (error %v), want the server of the second", attempt, out, err)
		}
	}
}

func TestTheDiskCheckNamesAFolderWithTooLittleSpace(t *testing.T) {
	small := t.TempDir()
	t.Setenv("SMALL", small)
	t.Setenv("KORVET_TEST_CACHE", filepath.Join(small, "not", "yet", "created"))
	standIn(t, "df", `
		case $2 in "$SMALL"*) free=4500000 ;; *) free=90000000 ;; esac
		echo Filesystem 1024-blocks Used Available Capacity Mounted on
		echo disk 100000000 0 $free 0% /`)

	out, err := run(t, "check-disk.sh", "4")
	if err != nil {
		t.Errorf("4 GB were refused: %s", out)
	}

	out, err = run(t, "check-disk.sh", "5")
	if err == nil || !strings.Contains(out, small) || !strings.Contains(out, "has 4 GB free") {
		t.Errorf("for 5 GB the check printed %q (error %v), want a refusal that names %s", out, err, small)
	}
}

func TestReleaseNotesAreTheChangelogsNewestSectionWithAbsoluteLinks(t *testing.T) {
	changelog, err := os.ReadFile("../../CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	version, section, _ := strings.Cut(strings.Split(string(changelog), "\n## ")[1], "\n")

	notes, err := run(t, "release-notes.sh", "v"+version, "https://host.example/korvet")
	want := strings.ReplaceAll(section, "](", "](https://host.example/korvet/blob/v"+version+"/")
	if err != nil || strings.TrimSpace(notes) != strings.TrimSpace(want) {
		t.Errorf("the notes are %q (error %v), want %q", notes, err, want)
	}
}

func TestATagOfAnotherVersionGetsNoReleaseNotes(t *testing.T) {
	out, err := run(t, "release-notes.sh", "v0.6.0", "https://host.example/korvet")
	if err == nil || !strings.Contains(out, "version.go") || !strings.Contains(out, "Chart.yaml") {
		t.Errorf("the script printed %q (error %v), want a refusal that names the program and the chart", out, err)
	}
}

func TestAPythonThatTheMachineLacksComesFromCondaForge(t *testing.T) {
	t.Setenv("KORVET_TEST_CACHE", t.TempDir())
	standIn(t, "python3.99", "exit 127") // a version manager's shim
	standIn(t, "micromamba", `
		bin=$KORVET_TEST_CACHE/python-3.99/bin
		mkdir -p "$bin"
		printf '#!/bin/sh\necho "installed: $*"' >"$bin/python3"
		chmod +x "$bin/python3"`)

	script := "source ../../scripts/packages.sh && make_venv folder 3.99"
	out, err := exec.CommandContext(t.Context(), "bash", "-c", script).CombinedOutput()
	if err != nil || string(out) != "installed: -m venv folder\n" {
		t.Errorf("make_venv printed %q (error %v), want a call of the installed Python", out, err)
	}
}
