// Package install tests `go install` of this checkout's last commit. That build has neither go.work nor the Makefile's
// tags, and only the files that a module's archive includes.
package install

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
)

const module = "github.com/korvet-io/korvet"

func TestGoInstallOfACommitGivesAWorkingBroker(t *testing.T) {
	commit := run(t, "git", "rev-parse", "HEAD")
	repository := t.TempDir()
	run(t, "git", "init", "--bare", "--initial-branch=main", repository)
	run(t, "git", "-C", repository, "config", "receive.shallowUpdate", "true")
	run(t, "git", "push", "--no-verify", repository, "HEAD:refs/heads/main")

	// korvet comes from that repository, and its dependencies from the modules that this machine has downloaded.
	t.Setenv("GOWORK", "off")
	run(t, "go", "mod", "download")
	bin := t.TempDir()
	for name, value := range map[string]string{
		"GIT_CONFIG_COUNT":   "1",
		"GIT_CONFIG_KEY_0":   "url.file://" + repository + ".insteadOf",
		"GIT_CONFIG_VALUE_0": "https://" + module,
		"GIT_ALLOW_PROTOCOL": "file",
		"GONOPROXY":          module,
		"GOPROXY":            "file://" + run(t, "go", "env", "GOMODCACHE") + "/cache/download",
		"GOSUMDB":            "off",
		"GOMODCACHE":         t.TempDir(),
		"GOBIN":              bin,
		"GOFLAGS":            "-modcacherw -trimpath -gcflags=all=-dwarf=false -ldflags=-w", // shares the build cache
	} {
		t.Setenv(name, value)
	}
	run(t, "go", "install", module+"/cmd/korvet@"+commit)

	binary := filepath.Join(bin, "korvet")
	if version := run(t, binary, "version"); !strings.Contains(version, "+"+commit[:12]) {
		t.Errorf("%q does not name the commit %s", version, commit)
	}
	broker := harness.Start(t, harness.Options{Binary: binary, DataDir: t.TempDir(), Own: true})
	job := &harness.Job{Seeds: []string{broker.Addr}, Topic: "trips", Partitions: 1}
	job.Value = func(i int) []byte { return fmt.Appendf(nil, `{"n":%d}`, i) }
	job.Create(t, "remote.storage.enable=true")
	job.Produce(t, 10_000)
	job.Verify(t)
	if _, page := broker.Get("/topics"); !strings.Contains(page, job.Topic) {
		t.Errorf("the console does not list the topic: %s", page)
	}
}

func run(t *testing.T, program string, args ...string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), program, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %v: %v\n%s", program, args, err, out)
	}
	return strings.TrimSpace(string(out))
}
