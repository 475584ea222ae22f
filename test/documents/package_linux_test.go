package documents

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/config"
)

func TestThePackageRunsAChildRedisUnlessAVariableNamesAnother(t *testing.T) {
	sources := config.Sources{File: deployDir + "package/korvet.yml"}
	c := mustLoad(t, sources)
	if !c.Redis.Child || !c.Overflows() || !strings.HasPrefix(c.Redis.DataDir, "/var/lib/korvet/") {
		t.Errorf("child %v in %q, overflow %v", c.Redis.Child, c.Redis.DataDir, c.Overflows())
	}

	sources.Env = []string{"KORVET_REDIS_URI=redis://redis.example"}
	c = mustLoad(t, sources)
	if c.Redis.Child || c.Overflows() {
		t.Errorf("with %s: child %v, overflow %v", sources.Env, c.Redis.Child, c.Overflows())
	}
}

func TestInstallingThePackageKeepsTheRedisThatHasTheData(t *testing.T) {
	const (
		settings  = "etc/korvet/korvet.yml"
		tables    = "var/lib/korvet/tables/file"
		childData = "var/lib/korvet/data/redis.json"
		child     = ""
		own       = "redis://redis.example"
		none      = "no settings"
	)
	for name, c := range map[string]struct {
		args  string
		files []string
		uri   string
	}{
		"a new .deb":                    {"configure", nil, child},
		"a new .rpm":                    {"1", nil, child},
		"settings that were prepared":   {"configure", []string{settings}, own},
		"an upgrade of the .deb":        {"configure 0.6.0", []string{settings, tables}, own},
		"an upgrade of the .rpm":        {"2", []string{settings, tables}, own},
		"a removed .rpm":                {"1", []string{settings + ".rpmsave", tables}, own},
		"purged, with a separate Redis": {"configure", []string{tables}, none},
		"purged, with a child":          {"configure", []string{tables, childData}, child},
	} {
		root := t.TempDir()
		writeBelow(t, root, "usr/share/korvet/korvet.yml", read(t, deployDir+"package/korvet.yml"))
		writeBelow(t, root, "etc/korvet/environment", "")
		for _, file := range c.files {
			writeBelow(t, root, file, "korvet.redis.uri: "+own)
		}

		script := exec.Command(deployDir+"package/postinstall.sh", strings.Fields(c.args)...)
		script.Env = append(os.Environ(), "DPKG_ROOT="+root)
		out, err := script.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v: %s", name, err, out)
		}

		path := filepath.Join(root, settings)
		if c.uri == none {
			if _, err := os.Stat(path); err == nil || !strings.Contains(string(out), "that Redis's uri") {
				t.Errorf("%s: settings were written, or the script does not say what to do: %s", name, out)
			}
			continue
		}

		got := mustLoad(t, config.Sources{File: path}).Redis
		if got.URI != c.uri || got.Child != (c.uri == child) {
			t.Errorf("%s: uri %q, child %v, want uri %q", name, got.URI, got.Child, c.uri)
		}
	}
}

func writeBelow(t *testing.T, root, name, content string) {
	t.Helper()
	path := filepath.Join(root, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}
