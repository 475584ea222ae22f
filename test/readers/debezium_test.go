package readers_test

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/test/harness"
	"github.com/korvet-io/korvet/test/harness/postgres"
	"github.com/korvet-io/korvet/test/harness/program"
)

var changeEvents = []string{"remote.storage.iceberg.value.unwrap=debezium", "cleanup.policy=compact"}

func TestADeleteEventRemovesItsRowAndReachesConsumers(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "file://"+t.TempDir(), "")
	w.createTiered("changes", changeEvents...)
	const deleted = `{"op":"d","before":{"id":2},"after":null}`
	for i, event := range [][2]string{
		{"1", `{"op":"c","after":{"id":1,"city":"Rome"}}`}, {"2", `{"op":"c","after":{"id":2,"city":"Oslo"}}`},
		{"2", deleted}, {"1", `{"op":"u","after":{"id":1,"city":"Bern"}}`},
	} {
		if w.send(&kgo.Record{Topic: "changes", Key: []byte(event[0]), Value: []byte(event[1])}); i%2 == 1 {
			w.awaitEnd("changes", i+1)
		}
	}
	duckdb := newEngine(t, "duckdb", engineSettings{URI: w.uri(), Home: install(t, "engines")})
	if err := compareRows(t, duckdb, "changes", []object{{"id": 1, "city": "Bern", "_op": "u"}}); err != nil {
		t.Error(err)
	}
	eventually(t, func() error {
		local, err := w.admin.ListLocalLogStartOffsets(t.Context(), "changes")
		if start := local["changes"][0].Offset; err == nil && start < 4 {
			err = fmt.Errorf("Redis has the records from offset %d", start)
		}
		return err
	})
	consumer := must(kgo.NewClient(kgo.SeedBrokers(w.broker.Addr), kgo.ConsumeTopics("changes")))(t)
	defer consumer.Close()
	values := map[int64]string{}
	for values[3] == "" {
		fetches := consumer.PollFetches(t.Context())
		if err := fetches.Err(); err != nil {
			t.Fatal(err)
		}
		fetches.EachRecord(func(r *kgo.Record) { values[r.Offset] = string(r.Value) })
	}
	if len(values) != 2 || values[2] != deleted {
		t.Errorf("consumers got %v", values)
	}
	if report := w.tables(t, "verify", "changes"); !strings.Contains(report, "compacted: 1 live key") || !strings.Contains(report, " 0 problems") {
		t.Errorf("tables verify printed:\n%s", report)
	}
}

const (
	plainTypes = "remote.storage.iceberg.columns=born:date,seen:timestamp,opened:timestamp_us,price:decimal_bytes(10,2),fee:decimal(10,2)"

	createCustomers = `CREATE TABLE customers (id int PRIMARY KEY, name text, born date, seen timestamptz,
		opened timestamp, price numeric(10,2), ref uuid, tags text[], active boolean, visits bigint, fee numeric)`
	insertCustomers = `INSERT INTO customers SELECT i, 'Zoë ' || i, date '1969-12-01' + i,
		timestamptz '2026-01-02 03:04:05.123456+02' + i * interval '1 hour', timestamp '2026-01-02 03:04:05.000001' + i * interval '1 day',
		(i - 10) * 1.25, gen_random_uuid(), ARRAY['a', 't' || i], i %% 2 = 0, i::bigint << 33, i - 10.25
		FROM generate_series(%d, %d) i`
	// selectCustomers gives the form of python/nested.py.
	selectCustomers = `SELECT jsonb_agg(jsonb_strip_nulls(to_jsonb(c) || jsonb_build_object('price', price::text, 'fee', fee::text,
		'seen', to_char(seen, 'YYYY-MM-DD"T"HH24:MI:SS.US'), 'opened', to_char(opened, 'YYYY-MM-DD"T"HH24:MI:SS.US')))) FROM customers c`
)

// compareWithSource compares the tables of Capture.java's topics with PostgreSQL's. prefix has their namespace.
func compareWithSource(t *testing.T, e *engine, p postgres.Server, prefix string) error {
	var rows []object
	decoder := json.NewDecoder(strings.NewReader(must(p.SQL(selectCustomers))(t)))
	decoder.UseNumber()
	if err := decoder.Decode(&rows); err != nil {
		t.Fatal(err)
	}
	for _, table := range []string{"_avro", "_envelope", "_plain"} {
		if err := compareRows(t, e, prefix+table, rows); err != nil {
			return err
		}
	}
	return nil
}

// startCapture runs Capture.java, which describes the flattenings.
func (w *world) startCapture(t *testing.T, home string, p postgres.Server, flattenings ...string) {
	capture := exec.Command("java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
		"-cp", filepath.Join(home, "debezium", "*"), "java/debezium/Capture.java", p.Port, w.broker.Addr, w.registryURL())
	capture.Args = append(capture.Args, flattenings...)
	capture.SysProcAttr = harness.EndWithParent()
	program.Start(t, capture)
	t.Cleanup(func() { _ = capture.Process.Kill() })
}

// awaitProduced waits until the first partition of each topic has a number of records.
func (w *world) awaitProduced(records int, topics ...string) {
	eventually(w.t, func() error {
		ends, err := w.admin.ListEndOffsets(w.t.Context(), topics...)
		for _, topic := range topics {
			if end := ends[topic][0].Offset; err == nil && end < int64(records) {
				err = fmt.Errorf("%s has %d records, want %d", topic, end, records)
			}
		}
		return err
	})
}

func TestDebeziumTablesEqualTheirSource(t *testing.T) {
	if testing.Short() {
		t.Skip("starts Debezium")
	}
	home := install(t, "debezium")
	w, p := newWorld(t, "file://"+t.TempDir(), ""), postgres.Start(t, home)
	w.createTiered("cdc_avro", changeEvents...)
	w.createTiered("cdc_envelope", changeEvents...)
	w.createTiered("cdc_plain", append(slices.Clone(changeEvents), plainTypes)...)
	must(p.SQL(createCustomers + ";" + fmt.Sprintf(insertCustomers, 1, 20)))(t)
	w.startCapture(t, home, p)
	all := slices.DeleteFunc(w.nestedEngines(), func(e *engine) bool { return !slices.Contains(short, e.name) })
	duckdb := all[slices.IndexFunc(all, func(e *engine) bool { return e.name == "duckdb" })]
	captured := []string{"cdc_avro", "cdc_envelope", "cdc_plain"}
	events := 0
	for _, step := range []struct {
		sql    string
		events int
	}{
		{"SELECT 1", 20}, // the snapshot
		{fmt.Sprintf(insertCustomers, 21, 40) + `; UPDATE customers SET price = -price, tags = NULL, name = NULL WHERE id % 4 = 0;
			DELETE FROM customers WHERE id % 5 = 0`, 20 + 10 + 8},
		{`ALTER TABLE customers ADD COLUMN city text; UPDATE customers SET city = 'Rome' WHERE id < 5;
			INSERT INTO customers (id, city) VALUES (5, 'Oslo'); UPDATE customers SET id = 100 WHERE id = 6;
			DELETE FROM customers WHERE id = 1`, 4 + 1 + 2 + 1},
	} {
		must(p.SQL(step.sql))(t)
		events += step.events
		w.awaitProduced(events, captured...)
		if err := compareWithSource(t, duckdb, p, "korvet_live.cdc"); err != nil {
			t.Errorf("live, after %d events: %v", events, err)
		}
		for _, table := range captured {
			w.awaitEnd(table, events)
		}
		for _, e := range all {
			if err := compareWithSource(t, e, p, "korvet.cdc"); err != nil {
				t.Errorf("after %d events: %v", events, err)
			}
		}
	}
	for _, topic := range captured {
		w.setCopying(t, topic, false)
	}
	for _, statement := range []string{"UPDATE customers SET city = 'Bern' WHERE id = 2", "DELETE FROM customers WHERE id = 3"} {
		must(p.SQL(statement))(t)
		events++
		w.awaitProduced(events, captured...)
		if err := compareWithSource(t, duckdb, p, "korvet_live.cdc"); err != nil {
			t.Errorf("live, after %s: %v", statement, err)
		}
	}
	if compareWithSource(t, duckdb, p, "korvet.cdc") == nil {
		t.Error("the changes were copied, so the live tables had nothing to add")
	}
}
