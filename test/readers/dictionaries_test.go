package readers_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/format"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/schema"
)

// copyAsOneFile copies what produce sends, up to an end offset.
func (w *world) copyAsOneFile(topic string, end int, produce func()) {
	w.setCopying(w.t, topic, false)
	produce()
	w.setCopying(w.t, topic, true)
	w.awaitEnd(topic, end)
}

// requireEncoding checks that some columns use an encoding in the first row group of a table.
func (w *world) requireEncoding(topic string, encoding format.Encoding, columns ...string) {
	data := must(os.ReadFile(strings.TrimPrefix(w.describeFiles(topic).Data[0].Location, "file://")))(w.t)
	file := must(parquet.OpenFile(bytes.NewReader(data), int64(len(data))))(w.t)

	used := map[string][]format.Encoding{}
	for _, c := range file.Metadata().RowGroups[0].Columns {
		used[strings.Join(c.MetaData.PathInSchema, ".")] = c.MetaData.Encoding
	}
	for _, column := range columns {
		if !slices.Contains(used[column], encoding) {
			w.t.Fatalf("%s has the encodings %v in %d rows, want %v", column, used[column], file.NumRows(), encoding)
		}
	}
}

// Engines skip row groups by their dictionaries, also those of a type that has been promoted since.
func TestEnginesReadDictionariesOfEveryType(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "file://"+t.TempDir(), "")
	o := &orders{topic: "repeats", format: schema.Avro, schema: avroOrders, repeats: 5}
	w.createTiered(o.topic, fromSchemas, withoutPrefix)
	for _, evolved := range []bool{false, true} {
		w.copyAsOneFile(o.topic, len(o.rows)+100, func() { w.serializeInPython([]*orders{o}, 100, evolved) })
	}
	w.requireEncoding(o.topic, format.RLEDictionary,
		"n", "price", "day", "at", "buyer.name", "tags.list.element", "attrs.key_value.key", "items.list.element.qty")

	all := w.nestedEngines()
	for _, e := range all {
		t.Run(e.name, func(t *testing.T) {
			if err := compareRows(t, e, o.topic, o.rows); err != nil {
				t.Error(err)
			}
			checkFilters(t, e, o.topic, o.rows, map[string]string{
				"n": "long", "ratio": "double", "price": "decimal", "day": "date", "at": "timestamptz",
				"note": "string", "buyer.name": "string", "buyer.visits": "long",
			})
		})
	}
	t.Run("rows that engines delete", func(t *testing.T) { w.deletesOrders(t, all, o) })
}

// changingRow has columns whose first page gets a dictionary, and whose later pages are of another kind.
func changingRow(i int) object {
	const firstPage = 2048
	long := func(n int) string { return fmt.Sprintf("%04d%s", n, strings.Repeat("x", 400)) }
	at := time.Date([]int{1900, 2250}[i%2], 1, 1, 0, 0, i, 1000*i, time.UTC)
	row := object{
		"overflows": long(i), "constant": "one", "amount": float64(i%7) - 3.5,
		"unicode": []string{"a", "é", "\uff5a", "😀"}[i%4], "at": at.Format("2006-01-02T15:04:05.000000"),
	}
	if i < firstPage {
		row["overflows"], row["ends"] = long(i%9), long(i%9)
	}
	return row
}

func TestEnginesReadChunksThatOutgrowTheirDictionary(t *testing.T) {
	t.Parallel()
	const topic, count = "changing", 9000
	w := newWorld(t, "file://"+t.TempDir(), "")
	w.createTiered(topic, "remote.storage.iceberg.columns=at:timestamp", withoutPrefix)

	var rows []object
	var records []*kgo.Record
	for i := range count {
		rows = append(rows, changingRow(i))
		sent := maps.Clone(rows[i])
		sent["at"] = fmt.Sprint(sent["at"], "Z")
		records = append(records, &kgo.Record{Topic: topic, Value: must(json.Marshal(sent))(t)})
	}
	w.copyAsOneFile(topic, count, func() {
		if err := w.client.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
			t.Fatal(err)
		}
	})
	w.requireEncoding(topic, format.RLEDictionary, "overflows", "ends", "constant", "amount", "unicode")
	w.requireEncoding(topic, format.DeltaLengthByteArray, "overflows")
	w.requireEncoding(topic, format.DeltaBinaryPacked, "at")

	for _, e := range engines(t, engineSettings{URI: w.uri()}) {
		t.Run(e.name, func(t *testing.T) {
			checkFilters(t, e, topic, rows, map[string]string{
				"overflows": "string", "ends": "string", "constant": "string", "unicode": "string", "amount": "double",
				"at": "timestamptz",
			})

			// The dictionary lacks this value, and yet the row group has it.
			last := object{"table": topic, "column": "overflows", "op": "=", "type": "string", "text": rows[count-1]["overflows"]}
			if a, err := e.try("where", last); err != nil || len(a.Found) != 1 {
				t.Errorf("the last row's value is in the rows %v: %v", a.Found, err)
			}
		})
	}
}
