package readers_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
)

// namesakes is a topic whose records have a field for each of Kafka's columns, with values that the column never has.
// Some have the column's type, so that an engine that confuses the two gives a wrong result instead of an error.
type namesakes struct {
	*world
	rows []int // Kafka's offsets of the table's rows
	end  int
}

const (
	namesakesTopic = "namesakes"
	fieldPartition = 7
	fieldOffsets   = 1000 // the field offset is this much above Kafka's
)

func (n *namesakes) next() *kgo.Record {
	i := n.end
	n.end++
	n.rows = append(n.rows, i)

	fields := object{
		"partition": fieldPartition, "offset": fieldOffsets + i, "timestamp": time.Date(1900+i, 1, 1, 0, 0, 0, 0, time.UTC),
		"append_time": i, "key": fmt.Sprint("field ", i%10), "headers": i%2 == 0,
		// Engines have columns of these names, and some use them to apply deletes.
		"filename": "a.txt", "file_path": "/a", "pos": -i, "file_row_number": -i, "file_index": -i, "rowid": -i,
	}
	if i >= 10 { // The first file has only Kafka's column of this name.
		fields["value"] = i % 10
	}
	return &kgo.Record{Topic: namesakesTopic, Key: []byte{byte(i % 5)}, Value: must(json.Marshal(fields))(n.t)}
}

func (w *world) setPrefix(topic, prefix string) {
	w.configure(topic, topicconfig.ColumnPrefixName, prefix)
	eventually(w.t, func() error {
		if columns := w.describeFiles(topic).Columns; !slices.Contains(columns, describedColumn{prefix + "partition", "int"}) {
			return fmt.Errorf("the columns are %v", columns)
		}
		return nil
	})
}

type describedFiles struct {
	described
	Data []struct{ Location string }
}

func (w *world) describeFiles(topic string) describedFiles {
	var list []describedFiles
	if err := json.Unmarshal([]byte(w.tables(w.t, "describe", topic, "--json")), &list); err != nil {
		w.t.Fatal(err)
	}
	return list[0]
}

// check filters by fields and by Kafka's columns. Each query returns the columns named partition and offset.
func (n *namesakes) check(step string, all []*engine, namespace, kafka string) {
	field, partition, shift := "", fieldPartition, fieldOffsets
	if kafka == "" {
		field, partition, shift = "value_", 0, 0
	}
	every := func(int) bool { return true }
	none := func(int) bool { return false }
	filters := []struct {
		column, op, typ, text string
		selects               func(i int) bool
	}{
		{field + "timestamp", "<", "timestamptz", "1925-01-01 00:00:00.000", func(i int) bool { return i < 25 }},
		{field + "offset", ">=", "long", "1005", func(i int) bool { return i >= 5 }},
		{field + "partition", "=", "long", "7", every},
		{field + "partition", "=", "long", "0", none},
		{field + "value", "=", "long", "3", func(i int) bool { return i >= 10 && i%10 == 3 }},
		{field + "value", "IS NULL", "long", "", func(i int) bool { return i < 10 }},
		{field + "key", "=", "string", "field 4", func(i int) bool { return i%10 == 4 }},
		{field + "headers", "=", "boolean", "true", func(i int) bool { return i%2 == 0 }},
		{"filename", "=", "string", "a.txt", every},
		{"file_row_number", "<", "long", "-4", func(i int) bool { return i > 4 }},
		{kafka + "timestamp", ">=", "timestamptz", "2020-01-01 00:00:00.000", every},
		{kafka + "offset", "<", "long", "25", func(i int) bool { return i < 25 }},
		{kafka + "partition", "=", "long", "0", every},
		{kafka + "key", "=", "binary", "02", func(i int) bool { return i%5 == 2 }},
		{kafka + "value", "IS NULL", "binary", "", none},
	}

	for _, f := range filters {
		var want [][]int64
		for _, i := range n.rows {
			if f.selects(i) {
				want = append(want, []int64{int64(partition), int64(shift + i)})
			}
		}

		query := object{"table": namespace + "." + namesakesTopic, "column": f.column, "op": f.op, "type": f.typ, "text": f.text}
		for _, e := range all {
			got, err := e.try("where", query)
			if err != nil || !slices.EqualFunc(got.Found, want, slices.Equal) {
				n.t.Errorf("%s: %s: %s %s %s: %d rows %.60s (%.300v), want %d",
					step, e.name, f.column, f.op, f.text, len(got.Found), fmt.Sprint(got.Found), err, len(want))
			}
		}
	}
}

// deleteByFields has each engine that can do so delete one row of a file from before the prefix.
func (n *namesakes) deleteByFields(all []*engine) {
	for i, e := range all {
		if !slices.Contains([]string{"duckdb", "pyiceberg", "spark", "trino"}, e.name) {
			continue
		}

		row := 9 + i
		n.change(n.t, e, "delete", object{
			"table": namesakesTopic, "partition": fieldPartition, "low": fieldOffsets + row, "high": fieldOffsets + row + 1,
		})
		n.rows = slices.DeleteFunc(n.rows, func(offset int) bool { return offset == row })
	}
}

func TestEnginesFollowNamesThatPassToOtherColumns(t *testing.T) {
	n := &namesakes{world: newWorld(t, "file://"+t.TempDir(), "",
		"--korvet.storage.remote.iceberg.merge.enabled=false", "--korvet.storage.remote.iceberg.key-bloom-filter=true")}
	n.createTiered(namesakesTopic, "remote.storage.iceberg.columns=timestamp:timestamp", withoutPrefix)
	all := engines(t, engineSettings{URI: n.uri()})
	n.copyRecords(10, n.next)
	n.copyRecords(10, n.next)
	n.check("without a prefix", all, "korvet", "")

	files := n.describeFiles(namesakesTopic).Data
	n.setPrefix(namesakesTopic, "_kafka_")
	n.check("older files", all, "korvet", "_kafka_")

	n.copyRecords(10, n.next)
	n.check("older and newer files", all, "korvet", "_kafka_")
	if now := n.describeFiles(namesakesTopic).Data; files[0].Location == "" || !slices.Equal(now[:len(files)], files) {
		t.Errorf("the files were %v and are %v", files, now)
	}

	n.setPrefix(namesakesTopic, "")
	n.check("prefix removed", all, "korvet", "")

	// With this prefix, a column has the name of the partition field.
	n.setPrefix(namesakesTopic, "kafka_")
	n.deleteByFields(all)
	all = slices.DeleteFunc(all, func(e *engine) bool { return e.name == "polars" }) // It refuses position deletes.
	n.check("after deletes", all, "korvet", "kafka_")

	n.setCopying(t, namesakesTopic, false)
	n.send(n.next())
	n.check("live", all, "korvet_live", "kafka_")
	if report := n.tables(t, "verify", namesakesTopic); !strings.Contains(report, "0 problems") {
		t.Error(report)
	}
}

func TestPrintedConditionsUseTheServersPrefix(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "file://"+t.TempDir(), "", "--korvet.storage.remote.iceberg.column-prefix=server_")
	s := newShell(t, w.broker)
	w.createTiered("visits", "remote.storage.iceberg.value.format=json")
	s.run(`{"partition":0,"offset":1,"who":"ada"}`+"\n"+`{"partition":0,"offset":0,"who":"bob"}`, "produce", "visits")
	w.awaitEnd("visits", 2)

	erase := []string{"tables", "erase", "visits", "--search", "ada", "--json", "--redis-uri", "redis://" + w.broker.RedisAddr}
	out, problems, _ := s.try("", append(erase, w.args...)...)
	var report struct{ Remaining []struct{ Where string } }
	if err := json.Unmarshal([]byte(out), &report); err != nil || len(report.Remaining) == 0 {
		t.Fatalf("%v: %s%s", err, out, problems)
	}

	query := `SELECT who, "offset" FROM korvet.visits WHERE ` + report.Remaining[0].Where
	if got := s.run("", "sql", "--csv", query); got != "who,offset\nada,1\n" {
		t.Errorf("%s gave %q", query, got)
	}
}
