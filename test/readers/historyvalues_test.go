package readers_test

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/health/inspect"
	"github.com/korvet-io/korvet/test/bench/load"
)

const visitsTopic = "visits"

var jsonWithHistory = []string{"remote.storage.iceberg.value.format=json", topicconfig.TableRetention + "=-1", withoutPrefix}

func (w *world) configure(topic, name, value string) {
	change := []kadm.AlterConfig{{Name: name, Value: &value}}
	if result := must(w.admin.AlterTopicConfigs(w.t.Context(), change, topic))(w.t)[0]; result.Err != nil {
		w.t.Fatal(result.Err, result.ErrMessage)
	}
}

// awaitHistory returns the size of the table of visits once its history has some rows and values.
func (w *world) awaitHistory(rows int64, values inspect.HistoryValues) int64 {
	var list []struct {
		Bytes  int64
		Left   struct{ Rows int64 }  `json:"table_history"`
		Values inspect.HistoryValues `json:"history_values"`
	}
	eventually(w.t, func() error {
		err := json.Unmarshal([]byte(w.tables(w.t, "describe", visitsTopic, "--json")), &list)
		if err == nil && (list[0].Left.Rows != rows || list[0].Values != values) {
			err = fmt.Errorf("the table has %+v, want %d rows with %+v", list[0], rows, values)
		}
		return err
	})
	return list[0].Bytes
}

// dropValues expires all visits, and returns the table's size before and after they have lost their values.
func (w *world) dropValues(want inspect.HistoryValues) (before, after int64) {
	rows := want.Dropped + want.Kept
	w.configure(visitsTopic, "retention.ms", "1")
	before = w.awaitHistory(rows, inspect.HistoryValues{})

	w.configure(visitsTopic, topicconfig.HistoryValues, topicconfig.DropValues)
	return before, w.awaitHistory(rows, want)
}

// newVisits has 20 rows of history. Offset 18 repeats a field and keeps its value, and offset 19 is a tombstone.
func newVisits(t *testing.T) *world {
	w := newWorld(t, "file://"+t.TempDir(), "")
	w.createTiered(visitsTopic, jsonWithHistory...)
	for i := range 18 {
		w.send(&kgo.Record{Topic: visitsTopic, Value: fmt.Appendf(nil, `{"n":%d,"who":"guest-%[1]d.","at":{"zip":%[1]d}}`, i)})
	}
	w.send(&kgo.Record{Topic: visitsTopic, Value: []byte(`{"n":0,"n":18}`)})
	w.send(&kgo.Record{Topic: visitsTopic})
	w.awaitEnd(visitsTopic, 20)

	w.dropValues(inspect.HistoryValues{Dropped: 18, Kept: 2})
	return w
}

// awaitVisits waits until a filter selects some offsets in every engine.
func (w *world) awaitVisits(all []*engine, column, op, typ, text string, offsets ...int64) {
	query := object{"table": "korvet." + visitsTopic, "column": column, "op": op, "type": typ, "text": text}
	hasOffset := func(row []int64, offset int64) bool { return row[1] == offset }
	for _, e := range all {
		eventually(w.t, func() error {
			got, err := e.try("where", query)
			if err != nil || !slices.EqualFunc(got.Found, offsets, hasOffset) {
				return fmt.Errorf("%s: %v finds %v (%v), want %v", e.name, query, got.Found, err, offsets)
			}
			return nil
		})
	}
}

func TestEnginesReadAndChangeHistoryWithoutValues(t *testing.T) {
	w := newVisits(t)
	all := engines(t, engineSettings{URI: w.uri()})
	w.awaitVisits(all, "value", "IS NULL", "binary", "", 19)
	w.awaitVisits(all, "n", ">=", "long", "16", 16, 17, 18)

	w.configure(visitsTopic, "remote.storage.iceberg.columns", "who:long,at.zip:long,n:double")
	w.awaitVisits(all, "at_zip", "=", "long", "7", 7)
	w.awaitVisits(all, "n", ">=", "double", "16.5", 17, 18)
	w.awaitVisits(all, "who_retired", "=", "string", "guest-7.", 7)

	deleted := int64(0)
	for _, e := range all {
		if slices.Contains([]string{"duckdb", "pyiceberg", "spark", "trino"}, e.name) {
			w.change(t, e, "delete", object{"table": visitsTopic, "partition": 0, "low": deleted, "high": deleted + 1})
			deleted++
		}
	}

	w.configure(visitsTopic, "remote.storage.iceberg.columns", "who:string,n:double")
	w.awaitVisits(all, "who", "=", "string", "guest-7.", 7)
	w.awaitVisits(all, "at_zip", "<", "long", fmt.Sprint(deleted+1), deleted)
	w.awaitVisits(all, "value", "IS NULL", "binary", "", 19)
}

// A live table derives the cells of a small table again if its newest records need a wider column.
func TestALiveTableKeepsTheCellsOfRowsWithoutValues(t *testing.T) {
	t.Parallel()
	w := newVisits(t)
	w.configure(visitsTopic, "retention.ms", "-1")
	w.setCopying(t, visitsTopic, false)
	w.send(&kgo.Record{Topic: visitsTopic, Value: []byte(`{"n":0.5,"who":"late"}`)})

	got, _, _ := newShell(t, w.broker).try("", "sql", "--csv", "SELECT count(who) AS guests FROM visits")
	if got != "guests\n19\n" {
		t.Errorf("the result is %q", got)
	}
}

func TestCommandsSeeHistoryWithoutValues(t *testing.T) {
	t.Parallel()
	w := newVisits(t)
	s := newShell(t, w.broker)
	expect := func(got, want string) {
		t.Helper()
		if !strings.Contains(got, want) {
			t.Errorf("%q is not in:\n%s", want, got)
		}
	}
	erase := func(search ...string) string {
		words := []string{"tables", "erase", visitsTopic, "--grace", "0", "--redis-uri", "redis://" + w.broker.RedisAddr}
		out, problems, _ := s.try("", slices.Concat(words, search, w.args)...)
		return out + problems
	}

	const totals = `SELECT sum(n), count(who), sum(octet_length(value)) FROM korvet.visits`
	expect(s.run("", "sql", "--csv", totals), "\n171,18,14\n")
	expect(w.tables(t, "describe", visitsTopic), "raw values in history: 18 dropped, 2 kept, 0 not checked")
	expect(w.tables(t, "verify", visitsTopic), " 0 problems")
	expect(erase("--filter", "value.at.zip == 8"), "matching rows: 1, the first in partition 0 at offset 8")

	s.run("", "sql", "DELETE FROM korvet.visits WHERE n = 7")
	expect(erase("--search", "guest-7.", "--json"), `"search_proven": true`)
	w.awaitHistory(19, inspect.HistoryValues{Dropped: 17, Kept: 2})
	expect(s.run("", "sql", "--csv", totals), "\n164,17,14\n")

	w.configure(visitsTopic, "remote.storage.iceberg.columns", "who:long")
	eventually(t, func() error {
		if listed := w.tables(t, "misfits", visitsTopic); !strings.Contains(listed, "guest-3.") {
			return fmt.Errorf("the misfits are %s", listed)
		}
		return nil
	})
}

var historyClicks = flag.Int("history-clicks", 240_000, "how many events the size of a history is measured with")

// It has the events and partitions of the table benchmark, for which Iceberg's Connect sink writes 37 bytes a row.
func TestHistoryWithoutValuesHasTheSizeOfPlainParquet(t *testing.T) {
	const partitions, mostBytes = 12, 1.15 * 37
	w := newWorld(t, "file://"+t.TempDir(), "")
	w.createTiered(visitsTopic, jsonWithHistory...)
	must(w.admin.UpdatePartitions(t.Context(), partitions, visitsTopic))(t)

	var lines bytes.Buffer
	if err := load.WriteClicks(&lines, *historyClicks); err != nil {
		t.Fatal(err)
	}
	var records []*kgo.Record
	for line := range bytes.Lines(lines.Bytes()) {
		key, value, _ := bytes.Cut(bytes.TrimSpace(line), []byte("|"))
		records = append(records, &kgo.Record{Topic: visitsTopic, Key: key, Value: value})
	}
	byKey := must(kgo.NewClient(kgo.SeedBrokers(w.broker.Addr)))(t)
	defer byKey.Close()
	if err := byKey.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}

	before, after := w.dropValues(inspect.HistoryValues{Dropped: int64(len(records))})
	rows := float64(len(records))
	t.Logf("%.1f bytes a row with values, and %.1f without", float64(before)/rows, float64(after)/rows)
	if float64(after)/rows > mostBytes {
		t.Errorf("want at most %.1f", mostBytes)
	}
}
