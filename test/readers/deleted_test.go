package readers_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/test/harness"
)

// clusterWorld starts three brokers whose topic keeps its copied records in Redis and in the tail caches.
func clusterWorld(t *testing.T, layout string, args ...string) (*world, *harness.Production) {
	p := harness.StartProduction(t, harness.Profile{Brokers: 3, FileTier: true, Args: args})
	w := &world{t: t, broker: p.Brokers[0], maker: newMaker(topic, partitions), args: slices.Concat(p.Settings, args)}
	var err error
	w.client, err = kgo.NewClient(kgo.SeedBrokers(p.Seeds()...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(w.client.Close)
	w.admin = kadm.NewClient(w.client)
	configs := map[string]*string{
		"remote.storage.enable": new("true"), "remote.storage.iceberg.target.lag.ms": new("1000"),
		"storage.layout": &layout, "message.timestamp.after.max.ms": new("9223372036854775807"),
	}
	if _, err := w.admin.CreateTopic(t.Context(), partitions, 1, configs, topic); err != nil {
		t.Fatal(err)
	}
	w.produce(w.maker.make(3000))
	w.awaitCopied()
	w.awaitConsumed(t)
	return w, p
}

// awaitRows waits until an engine reads exactly the remaining records.
func (w *world) awaitRows(t *testing.T, e *engine) {
	t.Helper()
	eventually(t, func() error {
		rows := e.do(t, "read", map[string]any{"table": table, "snapshot": nil})
		if d := rows.differs(summarize(w.produced)); d != "" {
			return fmt.Errorf("%s: %s", e.name, d)
		}
		return nil
	})
}

// quickly shortens the delays of deletion. The small target file size makes rewrites count as expensive.
var quickly = []string{
	"--korvet.storage.worker.tick-interval=1s", "--korvet.storage.remote.metadata-max-age=1s",
	"--korvet.storage.remote.iceberg.target-file-size=1MB",
}

func TestTrimmedRowsLeaveSQLAndStayDeletedAfterRecovery(t *testing.T) {
	w, p := clusterWorld(t, "record", quickly...)
	all := engines(t, engineSettings{URI: w.uri()})
	command := func(words ...string) string {
		words = append(words, "--redis-uri", "redis://"+w.broker.RedisAddr)
		return harness.Command(t, append(words, w.args...)...)
	}
	for _, start := range []int64{10, 30, 50} { // the first is rewritten, and the others leave position deletes
		w.trim(t, start)
		w.remove(0, 0, start)
		w.awaitRows(t, all[0])
	}
	described := strings.Join(strings.Fields(command("tables", "describe", topic, "--json")), "")
	rows := fmt.Sprintf(`"rows":%d,`, len(w.produced))
	for _, want := range []string{`"delete_files":2`, `"start":50,"first":50`, rows} {
		if !strings.Contains(described, want) {
			t.Errorf("tables describe lacks %s: %s", want, described)
		}
	}
	w.readAll(t, all, "polars")
	if report := command("tables", "verify", topic); strings.Contains(report, "deleted by an engine") {
		t.Errorf("tables verify blames an engine: %s", report)
	}
	for _, b := range p.Brokers {
		b.Stop()
	}
	p.Redis.Do("FLUSHALL")
	command("recover")
	for _, b := range p.Brokers {
		b.Restart()
	}
	if err := w.consumeAll(); err != nil {
		t.Errorf("after recovery: %v", err)
	}
	w.outlivesTheLog(t, all)
}

// erases lets PyIceberg (copy-on-write) and DuckDB (merge-on-read) delete rows through two brokers.
func (w *world) erases(t *testing.T, p *harness.Production) {
	for i, name := range []string{"pyiceberg", "duckdb"} {
		e := newEngine(t, name, engineSettings{URI: p.Brokers[i+1].URL("/iceberg"), Home: install(t, "engines")})
		if name == "pyiceberg" {
			w.change(t, e, "overwrite", map[string]any{"table": table, "changed": false}) // of partition 0
		}
		w.change(t, e, "delete", map[string]any{"table": table, "partition": i + 1, "low": 500, "high": 510})
		w.remove(int32(i+1), 500, 510)
	}
	w.awaitConsumed(t)
	for _, b := range p.Brokers {
		for line := range strings.Lines(b.Logs()) {
			if strings.Contains(line, "dropping the local copies") && strings.Contains(line, "partition=0") {
				t.Errorf("a rewrite flushed Redis: %s", line)
			}
		}
	}
}

func TestConsumersStopGettingRowsThatEnginesDelete(t *testing.T) {
	for _, layout := range []string{"record", "shared"} {
		t.Run(layout, func(t *testing.T) {
			w, p := clusterWorld(t, layout, quickly...)
			w.erases(t, p)
		})
	}
}

func TestDeletionsWithDefaultSettings(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for default ticks")
	}
	w, p := clusterWorld(t, "record")
	w.trim(t, 100)
	w.remove(0, 0, 100)
	w.awaitRows(t, newEngine(t, "duckdb", engineSettings{URI: w.uri(), Home: install(t, "engines")}))
	w.erases(t, p)
}
