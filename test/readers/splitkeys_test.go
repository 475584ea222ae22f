package readers_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/health/inspect"
	"github.com/korvet-io/korvet/internal/redis/redistest"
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

func TestALiveTableHasOneRowForEachKeyAfterTombstonesExpireAndARestart(t *testing.T) {
	if testing.Short() {
		t.Skip("needs DuckDB")
	}
	t.Parallel()
	b := harness.Start(t, harness.Options{Own: true, Args: []string{
		"--korvet.storage.remote.path=file://" + t.TempDir(), "--korvet.storage.worker.tick-interval=200ms",
	}})
	s := newShell(t, b)
	s.run("", "topics", "create", "stock", "--table", "auto", "--partitions", "3", "--config", "cleanup.policy=compact",
		"--config", "segment.ms=1000", "--config", "delete.retention.ms=0")
	s.run(`tea|{"n":1}`+"\n"+`rice|{"n":2}`, "produce", "stock", "-K", "|", "--partition", "1")
	s.run(`tea|{"n":3}`+"\nrice|\nsalt|", "produce", "stock", "-K", "|", "--tombstones", "--partition", "0")
	expect := func(query, want string) {
		t.Helper()
		if got := s.run("", "sql", "--csv", query); got != want {
			t.Errorf("%s: got %q, want %q", query, got, want)
		}
	}
	expect("SELECT n FROM stock", "n\n3\n")

	redistest.Eventually(t, "the end of the tombstone that hides nothing", func() bool {
		return strings.Contains(s.run("", "tables", "describe", "stock"), "3 live keys, 0 dead rows, 1 tombstone")
	})
	b.Stop()
	b.Restart()
	expect("SELECT n FROM stock", "n\n3\n")
	expect("SELECT n FROM korvet.stock ORDER BY n", "n\n1\n2\n3\n")

	s.run("", "sql", "DELETE FROM korvet.stock WHERE _kafka_key IN (SELECT _kafka_key FROM stock WHERE n = 3)")
	expect("SELECT count(*) AS n FROM stock", "n\n0\n")
}
