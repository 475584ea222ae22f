package readers_test

import (
	"cmp"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/test/harness"
)

// filterTypes are the columns that are filtered by, with their final types.
var filterTypes = map[string]string{
	"offset": "long", "timestamp": "timestamptz", "key": "binary", "value": "binary",
	"city": "string", "n": "long", "ok": "boolean", "tags": "string", "seen": "timestamptz",
	"price": "double",                   // widened in one commit
	"title": "string", "cost": "double", // widened in the background
}

const (
	filterTopic = "filters"
	filterRows  = 1500
	// filterPadding records make the table too large to be widened in one commit. They are in a partition of their own.
	filterPadding = 250_000
)

// filterRow is record i and the text of its columns; nulls are missing.
func filterRow(t *testing.T, i int) (*kgo.Record, map[string]string) {
	const layout = "2006-01-02 15:04:05.000"
	at := time.UnixMilli(1_700_000_000_000 + int64(i)*1001).UTC()
	seen := at.Add(time.Hour).Format(layout)
	fields := map[string]any{
		"city": []string{"Rome", "Oslo", "", "Llanfairpwllgwyngyll", "Zürich", "東京"}[i/40%6], "n": i - 700, "ok": i%300 < 100,
		"tags": []int{i % 5}, "seen": seen + "Z", "price": i % 50, "title": i % 20, "cost": i % 9, "filler": filler(i),
	}
	if i >= filterRows/3 {
		fields["price"] = float64(i%50) / 4
	}
	if i >= filterRows/3*2 {
		fields["title"], fields["cost"] = fmt.Sprint("Red ", i%20), float64(i)+0.5
	}
	r := &kgo.Record{Topic: filterTopic, Timestamp: at}
	row := map[string]string{"offset": strconv.Itoa(i), "timestamp": at.Format(layout)}
	if i%11 == 0 {
		return r, row
	}
	var err error
	if r.Value, err = json.Marshal(fields); err != nil {
		t.Fatal(err)
	}
	r.Key = []byte{byte(i / 6), 0xff}
	row["key"], row["value"] = hex.EncodeToString(r.Key), hex.EncodeToString(r.Value)
	for name, v := range fields {
		row[name] = fmt.Sprint(v)
	}
	row["seen"] = seen
	return r, row
}

// matching lists the offsets of the rows that a filter selects.
func matching(rows []map[string]string, column, op, constant string) (offsets []int64) {
	for i, row := range rows {
		text, valid := row[column]
		order := strings.Compare(text, constant)
		if typ := filterTypes[column]; typ == "long" || typ == "double" {
			a, _ := strconv.ParseFloat(text, 64)
			b, _ := strconv.ParseFloat(constant, 64)
			order = cmp.Compare(a, b)
		}
		if op == "IS NULL" && !valid || valid && (op == "=" && order == 0 || op == "<" && order < 0 || op == ">=" && order >= 0) {
			offsets = append(offsets, int64(i))
		}
	}
	return offsets
}

// Engines skip files, row groups and pages by their statistics, which a full scan never reads.
func TestFilteredQueriesOnEveryColumnType(t *testing.T) {
	w := newWorld(t, "file://"+t.TempDir(), "", "--korvet.storage.remote.iceberg.row-group-size=256KB")
	configs := map[string]*string{
		"remote.storage.enable": new("true"), "segment.ms": new("1000"), "remote.storage.iceberg.columns": new("seen:timestamp,tags:string"),
		"remote.storage.iceberg.column.prefix": new(""),
	}
	if _, err := w.admin.CreateTopic(t.Context(), 2, 1, configs, filterTopic); err != nil {
		t.Fatal(err)
	}
	var rows []map[string]string
	for round := range 3 {
		if round == 2 {
			w.copyRecords(filterPadding, func() *kgo.Record { return &kgo.Record{Topic: filterTopic, Partition: 1} })
		}
		w.copyRecords(filterRows/3, func() *kgo.Record {
			r, row := filterRow(t, len(rows))
			rows = append(rows, row)
			return r
		})
	}
	w.awaitDescribed(func(d described) bool { return slices.Contains(d.Columns, describedColumn{"title_retired", "long"}) })
	var padding kadm.Offsets
	padding.AddOffset(filterTopic, 1, filterPadding, -1)
	if _, err := w.admin.DeleteRecords(t.Context(), padding); err != nil {
		t.Fatal(err)
	}
	w.awaitDescribed(func(d described) bool { return d.Rows == filterRows && d.Backfill.Files == 0 })
	all := engines(t, engineSettings{URI: w.uri()})
	for _, e := range all {
		t.Run(e.name, func(t *testing.T) {
			for column := range filterTypes {
				for op, from := range map[string]int{"=": 125, "<": 725, ">=": 1205, "IS NULL": 1} {
					checkWhere(t, e, rows, column, op, rows[from][column])
				}
			}
		})
	}
	t.Run("clustered", func(t *testing.T) { w.filtersClustered(t, all, rows) })
}

func checkWhere(t *testing.T, e *engine, rows []map[string]string, column, op, constant string) {
	t.Helper()
	a, err := e.try("where", map[string]any{"table": filterTopic, "column": column, "op": op, "type": filterTypes[column], "text": constant})
	var got []int64
	for _, found := range a.Found {
		got = append(got, found[1])
	}
	if want := matching(rows, column, op, constant); err != nil || !slices.Equal(got, want) {
		t.Errorf("%s %s %.40s: %d rows (%v), want %d", column, op, constant, len(got), err, len(want))
	}
}

// copyRecords produces n records to one partition and waits until the table has them.
func (w *world) copyRecords(n int, next func() *kgo.Record) {
	records := make([]*kgo.Record, n)
	for i := range records {
		records[i] = next()
	}
	if err := w.client.ProduceSync(w.t.Context(), records...).FirstErr(); err != nil {
		w.t.Fatal(err)
	}
	last := records[n-1]
	eventually(w.t, func() error {
		s, err := w.loadStateOf(last.Topic)
		if err == nil && s.ends[last.Partition] <= last.Offset {
			err = fmt.Errorf("copied up to %v", s.ends)
		}
		return err
	})
}

// described is a part of what korvet tables describe prints.
type described struct {
	Rows     int
	Columns  []describedColumn
	Backfill struct{ Files int }

	Clustering struct {
		Column, Warning string
		Files, Rows     int
	}
}

type describedColumn struct{ Name, Type string }

func (w *world) awaitDescribed(ready func(described) bool) {
	eventually(w.t, func() error {
		var list []described
		out := harness.Command(w.t, append([]string{"tables", "describe", filterTopic, "--json", "--redis-uri", "redis://" + w.broker.RedisAddr}, w.args...)...)
		if err := json.Unmarshal([]byte(out), &list); err != nil || len(list) != 1 {
			w.t.Fatalf("tables describe printed %s: %v", out, err)
		}
		if !ready(list[0]) {
			return fmt.Errorf("the table is %+v", list[0])
		}
		return nil
	})
}
