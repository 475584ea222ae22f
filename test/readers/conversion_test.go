package readers_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/test/harness"
)

const olderKind = "remote.storage.iceberg.value.format=json"

// newReleasedWorld starts the last release, whose tables of the kinds json and debezium have older rules.
func newReleasedWorld(t *testing.T) (*world, *shell) {
	w := &world{t: t, args: []string{
		"--korvet.storage.remote.path=file://" + t.TempDir(), "--korvet.storage.worker.tick-interval=200ms",
		"--korvet.storage.worker.lease-duration=10s", "--korvet.sql.duckdb-dir=" + harness.InstalledDuckDB(t),
	}}
	w.broker = harness.Start(t, harness.Options{Own: true, Binary: harness.Release(t, harness.Format8), Args: w.args})
	w.client = must(kgo.NewClient(kgo.SeedBrokers(w.broker.Addr)))(t)
	t.Cleanup(w.client.Close)
	w.admin = kadm.NewClient(w.client)
	return w, newShell(t, w.broker).with("TZ=UTC")
}

func (w *world) awaitAnswer(query, want string) {
	w.t.Helper()
	eventually(w.t, func() error {
		if got := w.askBroker(query); got != fmt.Sprintf("[[%q]]", want) {
			return fmt.Errorf("%s gives %s, want %s", query, got, want)
		}
		return nil
	})
}

func columnsQuery(table string) string {
	return "SELECT string_agg(column_name || ' ' || column_type, ', ') FROM (DESCRIBE " + table + ") " +
		"WHERE column_name NOT SIMILAR TO '(_kafka_)?(partition|append_time|key|headers)|_kafka_timestamp'"
}

func TestALargeTableAnswersThroughoutItsConversion(t *testing.T) {
	t.Parallel()
	w, s := newReleasedWorld(t)
	w.createTiered("trips", olderKind)
	const trip = `{"id":%d,"began":"2026-03-01T10:00:00+02:00","seen":"2026-03-01 08:30","day":"2026-03-01","to":{"city":"Rome"}}`
	s.run(linesOf(largeRows, trip), "produce", "trips")
	w.awaitEnd("trips", largeRows)

	// As text, this time would be the earlier one.
	s.run(`{"id":0,"began":"2026-03-01T09:00:00.1234567Z","seen":"2026-03-02T00:00:01","day":"N/A","to":{"city":"Oslo"},"late":5}`,
		"produce", "trips")
	w.awaitEnd("trips", largeRows+1)

	answers := map[string]string{
		`SELECT concat_ws(' ', count(*), sum(late), max("offset")) FROM %s`:                 "260001 5 260000",
		"SELECT concat_ws(' | ', min(began), max(began)) FROM %s":                           "2026-03-01 08:00:00+00 | 2026-03-01 09:00:00.123456+00",
		"SELECT concat_ws(' | ', min(seen), max(seen), count(day)) FROM %s":                 "2026-03-01 08:30:00 | 2026-03-02 00:00:01 | 260000",
		`SELECT count(*)::VARCHAR FROM %s WHERE json_extract_string("to", 'city') = 'Rome'`: "260000",
	}

	// Without a worker, the first query converts the table, and no file is rewritten.
	w.broker.AddArgs(withoutWorker, "--korvet.sql.timeout=1m")
	w.broker.Upgrade()
	for _, table := range []string{"trips", "korvet.trips"} {
		for query, want := range answers {
			w.expectEverywhere(s, fmt.Sprintf(query, table), want)
		}
	}

	w.restartWith("--korvet.storage.worker.enabled=true")
	const converted = `[["id BIGINT, began TIMESTAMP WITH TIME ZONE, seen TIMESTAMP, day DATE, to STRUCT(city VARCHAR), ` +
		`late BIGINT, offset BIGINT, timestamp TIMESTAMP WITH TIME ZONE, value BLOB"]]`
	eventually(t, func() error {
		columns := w.askBroker(columnsQuery("korvet.trips"))
		for query, want := range answers {
			if got := w.askBroker(fmt.Sprintf(query, "trips")); got != fmt.Sprintf("[[%q]]", want) {
				t.Fatalf("%s gives %s with the columns %s", query, got, columns)
			}
		}
		if columns != converted {
			return fmt.Errorf("the columns are %s", columns)
		}
		return nil
	})
	w.tables(t, "verify", "trips")
}

func TestADryRunListsWhatAnUpgradeConverts(t *testing.T) {
	t.Parallel()
	w, s := newReleasedWorld(t)
	w.createTiered("changes", "remote.storage.iceberg.value.unwrap=debezium", "cleanup.policy=compact")
	w.createTiered("visits", olderKind)
	w.createTiered("current", fromAnything)
	s.run(`{"before":null,"after":{"id":1,"value":7},"source":{},"op":"c"}`, "produce", "changes", "--key", "1")
	s.run(`{"Day":"2026-03-01","user-agent":"x"}`+"\n"+`{"day":"2026-03-02"}`, "produce", "visits")
	s.run(`{"day":"2026-03-01"}`, "produce", "current")
	for topic, end := range map[string]int{"changes": 1, "visits": 2, "current": 1} {
		w.awaitEnd(topic, end)
	}

	for _, way := range [][]string{{"-b", w.broker.Addr}, {"--redis-uri", w.broker.Redis.URI(), w.args[0]}} {
		out, said, _ := s.try("", append([]string{"upgrade", "--dry-run"}, way...)...)
		listed := strings.Join(strings.Fields(out), " ")
		for _, change := range []string{"value_value long value -", "value binary _kafka_value -", "Day string - date", "day_2 string Day date"} {
			if !strings.Contains(listed, change) {
				t.Errorf("with %s, the dry run lacks %q:\n%s%s", way[0], change, out, said)
			}
		}
		if strings.Contains(out, "current") || strings.Count(out, "_kafka_offset") != 1 {
			t.Errorf("with %s, the dry run lists too much:\n%s", way[0], out)
		}
	}

	w.broker.Upgrade()
	w.expectEverywhere(s, "SELECT value::VARCHAR FROM changes", "7")
	w.awaitAnswer(columnsQuery("korvet.changes"), "_op VARCHAR, id BIGINT, value BIGINT, _kafka_offset BIGINT, _kafka_value BLOB")
	w.awaitAnswer(columnsQuery("korvet.visits"), "Day DATE, user_agent VARCHAR, offset BIGINT, timestamp TIMESTAMP WITH TIME ZONE, value BLOB")
	w.expectEverywhere(s, "SELECT (max(day) - min(day))::VARCHAR FROM visits", "1")
	if out := s.run("", "upgrade", "--dry-run"); strings.Contains(out, "will be rewritten") {
		t.Errorf("after the conversion, the dry run says: %s", out)
	}

	s.run(`{"timestamp":"2026-03-03T08:00:00"}`, "produce", "visits")
	w.expectEverywhere(s, "SELECT concat_ws(' ', max(timestamp), max(_kafka_offset)) FROM visits", "2026-03-03 08:00:00 2")
}

func TestAConversionKeepsWhatOnlyTheCellsOfAHistoryHave(t *testing.T) {
	t.Parallel()
	w, s := newReleasedWorld(t)
	w.createTiered("history", olderKind, "retention.ms=2000", "remote.storage.iceberg.retention.ms=-1",
		"remote.storage.iceberg.history.values=drop")
	s.run(linesOf(300, `{"n":%d,"began":"2026-03-01T10:00:00.123456789+02:00","to":{"zip":1}}`)+`{"to":{"zip":"N1"}}`, "produce", "history")
	w.awaitEnd("history", 301)
	eventually(t, func() error {
		if out := w.tables(t, "describe", "history"); !strings.Contains(out, "301 dropped") {
			return fmt.Errorf("the values are not dropped: %s", out)
		}
		return nil
	})

	w.broker.Upgrade()
	w.awaitAnswer("SELECT concat_ws(' ', sum(n), max(began)) FROM korvet.history", "45150 2026-03-01 08:00:00.123456+00")
	w.awaitAnswer("SELECT column_type FROM (DESCRIBE korvet.history) WHERE column_name = 'to'", "STRUCT(zip BIGINT)")
	w.tables(t, "rewrite", "history")
	w.expectEverywhere(s, "SELECT concat_ws(' ', max(began_retired), count(*) FILTER (to_retired LIKE '%N1%')) FROM korvet.history",
		"2026-03-01T10:00:00.123456789+02:00 1")
}
