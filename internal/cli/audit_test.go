package cli

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/security/audit/audittest"
)

func TestCommandsAreAuditedOnceWhetherOrNotABrokerRuns(t *testing.T) {
	t.Parallel()
	w := newTiered(t)
	file := filepath.Join(t.TempDir(), "audit.log")
	w.settings = append(w.settings, "--korvet.audit.file="+file)
	succeeds := func(code int, _, stderr string) {
		t.Helper()
		if code != 0 || strings.Contains(stderr, "audit") {
			t.Fatalf("exit %d: %s", code, stderr)
		}
	}

	broker := w.server()
	w.create("orders", 1)
	w.produce("orders", 0, 1)
	redistest.Eventually(t, "the recovery file", func() bool { return w.redis.Text("HEXISTS", "korvet:meta", "backup") == "1" })
	succeeds(w.run("tables", "rewrite", "orders", "--no-wait", "--bootstrap-server", "127.0.0.1:"+w.kafka))
	succeeds(w.run("upgrade", "--bootstrap-server", "127.0.0.1:"+w.kafka))
	broker.interrupt(syscall.SIGTERM)

	w.redis.Do("FLUSHALL")
	succeeds(w.korvet("recover", "--dry-run"))
	succeeds(w.korvet("recover"))
	succeeds(w.korvet("upgrade"))
	succeeds(w.korvet("tables", "rewrite", "orders", "--cancel"))
	succeeds(w.korvet("cluster", "acknowledge-losses"))
	succeeds(w.korvet("tables", "move", "--to", "file://"+t.TempDir()))
	w.korvet("tables", "erase", "orders", "--search", "hunter2", "--timeout", "1s") // No worker finishes it.
	w.server()

	want := []string{
		"change CreateTopics: create ok", "change IncrementalAlterConfigs: rewrite ok", "change UpdateFeatures: upgrade ok",
		"command korvet recover: recover ok", "command korvet upgrade: upgrade ok",
		"command korvet tables rewrite: cancel-rewrite ok", "command korvet cluster acknowledge-losses: acknowledge-losses ok",
		"command korvet tables move: move started", "command korvet tables move: move ok",
		"command korvet tables erase: erase started",
	}
	redistest.Eventually(t, "an empty queue", func() bool { return w.redis.Text("EXISTS", "korvet:audit") == "0" })
	var got []string
	for _, e := range audittest.Read(t, file) {
		got = append(got, fmt.Sprintf("%s %s: %s %s", e.Kind, e.Route, e.Action, e.Outcome))
		if strings.Contains(e.String(), "hunter2") {
			t.Errorf("the search is in %s", e)
		}
	}
	if len(got) != len(want)+1 || !slices.Equal(got[:len(want)], want) { // The erasure's outcome is the last.
		t.Errorf("got\n%s", strings.Join(got, "\n"))
	}
}

func TestEntryThatRedisDoesNotTakeGoesToTheFileOrIntoAWarning(t *testing.T) {
	t.Parallel()
	redis := redistest.Start(t)
	file := filepath.Join(t.TempDir(), "audit.log")
	c, _, err := config.Load(config.Sources{
		NoFile: true, Flags: []string{"--korvet.redis.uri=" + redis.URI(), "--korvet.audit.file=" + file},
	})
	if err != nil {
		t.Fatal(err)
	}
	var warnings []string
	command := direct.Command{Name: "korvet test", Warn: func(text string) { warnings = append(warnings, text) }}
	ctx := direct.WithCommand(context.Background(), command)

	direct.Audit(ctx, c, direct.Change("erase", "table", "a"), nil)
	if len(warnings) != 1 || !strings.Contains(warnings[0], `"object":"a"`) || redis.Text("DBSIZE") != "0" {
		t.Errorf("warnings %q, and %s keys in a Redis without an installation", warnings, redis.Text("DBSIZE"))
	}

	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	direct.Audit(ctx, c, direct.Change("erase", "table", "b"), nil)
	if entries := audittest.Read(t, file); len(entries) != 1 || entries[0].Object != "b" || len(warnings) != 1 {
		t.Errorf("entries %v, warnings %q", entries, warnings)
	}
}
