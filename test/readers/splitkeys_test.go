package readers_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/health/inspect"
	"github.com/korvet-io/korvet/test/harness"
)

func TestVerifyFindsKeysInSeveralPartitionsAndItsCureWorks(t *testing.T) {
	if testing.Short() {
		t.Skip("needs DuckDB")
	}
	t.Parallel()
	store := "--korvet.storage.remote.path=file://" + t.TempDir()
	b := harness.Start(t, harness.Options{Args: []string{store, "--korvet.storage.worker.tick-interval=200ms"}})
	s := newShell(t, b)
	s.run("", "topics", "create", "user-plans", "--table", "json", "--partitions", "2",
		"--config", "cleanup.policy=compact", "--config", "segment.ms=1000")
	s.run(`a|{"n":1}`+"\n"+`b|{"n":2}`, "produce", "user-plans", "-K", "|", "--partition", "0")
	s.run(`a|{"n":3}`+"\n"+`c|{"n":4}`, "produce", "user-plans", "-K", "|", "--partition", "1")
	w := &world{t: t, broker: b}
	w.awaitCopiedTo(t, "user-plans", map[int32]int64{0: 2, 1: 2})

	verify := []string{"tables", "verify", "user-plans", "--redis-uri", b.Redis.URI(), store}
	out := s.run("", append(verify, "--json")...)
	var reports []inspect.Report
	if err := json.Unmarshal([]byte(out), &reports); err != nil || reports[0].SplitKeys == nil {
		t.Fatalf("%v: %s", err, out)
	}

	cure := reports[0].SplitKeys.Cure
	out = s.run("", verify...)
	if !strings.Contains(out, `"a" is in partitions [0 1]`) || !strings.Contains(out, cure) {
		t.Errorf("the report lacks the key or the cure: %s", out)
	}

	s.run("", "sql", cure)
	if out := s.run("", verify...); strings.Contains(out, "several partitions") {
		t.Errorf("after the cure: %s", out)
	}
	if out := s.run("", "sql", "--csv", `SELECT n FROM korvet."`+reports[0].Table+`" ORDER BY n`); out != "n\n2\n3\n4\n" {
		t.Errorf("after the cure, the table has %q", out)
	}
}
