package readers_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/test/harness/postgres"
)

// The values are random, so that PostgreSQL cannot compress them and stores them outside the row.
const largeValues = `CREATE TABLE customers (id int PRIMARY KEY, name text, body text, photo bytea, doc jsonb, tags text[],
		counts int[], refs uuid[]);
	INSERT INTO customers SELECT 1, 'a', string_agg(md5(i::text), ''), decode(string_agg(md5(i::text), ''), 'hex'),
		jsonb_agg(md5(i::text)), array_agg(md5(i::text)), array_agg(hashint4(i)), array_agg(md5(i::text)::uuid)
	FROM generate_series(1, 1000) i`

func TestDebeziumTablesThatDifferFromTheirSourceAreReported(t *testing.T) {
	if testing.Short() {
		t.Skip("starts Debezium")
	}
	home := install(t, "debezium")
	w, p := newWorld(t, "file://"+t.TempDir(), ""), postgres.Start(t, home)
	s := newShell(t, w.broker)
	captured := []string{"cdc_avro", "cdc_envelope", "cdc_plain"}
	for _, topic := range captured {
		w.createTiered(topic, changeEvents...)
	}
	must(p.SQL(largeValues))(t)
	w.startCapture(t, home, p)

	events := 0
	step := func(statements, wantMisfits string) {
		t.Helper()
		must(p.SQL(statements))(t)
		events++
		for _, topic := range captured {
			w.awaitEnd(topic, events)
			if got := s.misfits(w.broker, topic); got != wantMisfits {
				t.Errorf("%s, after %s:\n%s\nwant:\n%s", topic, statements, got, wantMisfits)
			}
		}
	}
	expectReport := func(text string, want ...bool) {
		t.Helper()
		for i, topic := range captured {
			if described := w.tables(t, "describe", topic); strings.Contains(described, text) != want[i] {
				t.Errorf("%q should be %v in: %s", text, want[i], described)
			}
		}
	}

	const cure, newKeys = "REPLICA IDENTITY FULL", "more than one schema"
	step("SELECT 1", "") // the snapshot
	expectReport(cure, false, false, false)

	var placeholders []string
	for _, column := range strings.Fields("body photo doc tags counts refs") {
		placeholders = append(placeholders, "0:1 "+column+"= placeholder")
	}
	step("UPDATE customers SET name = 'b'", strings.Join(placeholders, "\n"))
	expectReport(cure, true, true, true)
	awaitLogged(t, w.broker, cure)
	if diagnosis := s.doctor(w.broker, w.args...); !strings.Contains(diagnosis, cure) {
		t.Errorf("doctor printed: %s", diagnosis)
	}

	step("ALTER TABLE customers "+cure+"; UPDATE customers SET name = name", "")
	const query = "SELECT md5(body) AS sum FROM "
	for _, topic := range captured {
		if got, want := s.run("", "sql", "--csv", query+topic), "sum\n"+must(p.SQL(query+"customers"))(t); got != want {
			t.Errorf("%s has %s, want %s", topic, got, want)
		}
	}
	eventually(t, func() error { // The superseded rows count until their files are rewritten.
		if diagnosis := s.doctor(w.broker, w.args...); strings.Contains(diagnosis, cure) {
			return errors.New(diagnosis)
		}
		return nil
	})
	expectReport(newKeys, false, false, false)

	// The keys of plain JSON do not show their type, so only that table still has one row.
	step("ALTER TABLE customers ALTER id TYPE bigint; UPDATE customers SET name = 'c'", "")
	expectReport(newKeys, true, true, false)
	expectReport("2 live keys", true, true, false)
}
