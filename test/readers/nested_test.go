package readers_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/test/harness"
)

const fromSchemas = "remote.storage.iceberg.value.format=schema"

// withoutPrefix keeps the names of Kafka's columns in a typed table. The engines' sessions select and delete rows by
// the columns named partition and offset.
const withoutPrefix = "remote.storage.iceberg.column.prefix="

// createTiered creates a tiered topic of one partition whose records leave Redis once they are copied.
func (w *world) createTiered(name string, settings ...string) {
	configs := map[string]*string{"remote.storage.enable": new("true"), "segment.ms": new("1000"), "local.retention.ms": new("1")}
	for _, setting := range settings {
		key, value, _ := strings.Cut(setting, "=")
		configs[key] = &value
	}
	must(w.admin.CreateTopic(w.t.Context(), 1, 1, configs, name))(w.t)
}

func (w *world) awaitEnd(table string, end int) {
	eventually(w.t, func() error {
		s, err := w.loadStateOf(table)
		if err == nil && s.ends[0] < int64(end) {
			err = fmt.Errorf("%s is copied up to %v, want %d", table, s.ends, end)
		}
		return err
	})
}

// tables runs a subcommand of korvet tables.
func (w *world) tables(t *testing.T, words ...string) string {
	return harness.Command(t, slices.Concat([]string{"tables"}, words, []string{"--redis-uri", "redis://" + w.broker.RedisAddr}, w.args)...)
}

// nestedEngines are the engines that are tested with nested columns.
func (w *world) nestedEngines() []*engine {
	all := engines(w.t, engineSettings{URI: w.uri()})
	return slices.DeleteFunc(all, func(e *engine) bool { return e.name == "polars" || e.name == "datafusion" })
}

// withoutEmpty drops empty lists, maps and structs from an object.
func withoutEmpty(v any) any {
	if list, ok := v.([]any); ok {
		list = slices.Clone(list)
		for i := range list {
			list[i] = withoutEmpty(list[i])
		}
		return list
	}

	row, ok := v.(object)
	if !ok {
		return v
	}
	row = maps.Clone(row)
	for name, v := range row {
		row[name] = withoutEmpty(v)
	}
	maps.DeleteFunc(row, func(_ string, v any) bool { return slices.Contains([]string{"[]", "map[]"}, fmt.Sprint(v)) })
	return row
}

// compareRows compares the columns that the wanted rows have with an engine's, in any order of rows.
func compareRows(t *testing.T, e *engine, table string, want []object) error {
	columns := object{}
	for _, row := range want {
		maps.Copy(columns, row)
	}
	a, err := e.try("select", object{"table": table, "columns": slices.Sorted(maps.Keys(columns))})
	if err != nil {
		return fmt.Errorf("%s: %s: %w", e.name, table, err)
	}
	text := func(row any) string {
		if e.name == "clickhouse" { // its arrays, maps and tuples cannot be null
			row = withoutEmpty(row)
		}
		if fields := row.(object); e.name == "pyiceberg" && columns["items"] != nil && fields["items"] == nil {
			fields = maps.Clone(fields)
			fields["items"], row = []any{}, fields // it reads a null list of structs as an empty one
		}
		return string(must(json.Marshal(row))(t))
	}
	var missing, extra []string
	for _, row := range a.Selected {
		extra = append(extra, text(row))
	}
	for _, row := range want {
		if i := slices.Index(extra, text(row)); i >= 0 {
			extra = slices.Delete(extra, i, i+1)
		} else {
			missing = append(missing, text(row))
		}
	}
	if len(missing)+len(extra) > 0 {
		return fmt.Errorf("%s: %s lacks %d rows like\n%s\nand has %d others like\n%s", e.name, table,
			len(missing), missing[:min(1, len(missing))], len(extra), extra[:min(1, len(extra))])
	}
	return nil
}

// field returns the text of a row's value at a path, or "" if it is null.
func field(row object, path string) string {
	if name, rest, nested := strings.Cut(path, "."); nested {
		inner, _ := row[name].(object)
		return field(inner, rest)
	}
	if row[path] == nil {
		return ""
	}
	return fmt.Sprint(row[path])
}

func selects(op, typ, text, constant string) bool {
	if text == "" || op == "IS NULL" {
		return text == "" && op == "IS NULL"
	}
	order := strings.Compare(text, constant)
	if typ == "long" || typ == "double" || typ == "decimal" {
		a, _ := new(big.Rat).SetString(text)
		b, _ := new(big.Rat).SetString(constant)
		order = a.Cmp(b)
	}
	return map[string]bool{"=": order == 0, "<": order < 0, ">=": order >= 0}[op]
}

// checkFilters compares each column with the values of rows from before and after the schema's change.
func checkFilters(t *testing.T, e *engine, table string, rows []object, types map[string]string) {
	for path, typ := range types {
		for _, f := range []struct {
			op   string
			from int
		}{{"=", 5}, {"<", 33}, {">=", len(rows) - 6}, {"IS NULL", 0}} {
			constant := strings.Replace(field(rows[f.from], path), "T", " ", 1)
			for i := len(rows) - 1; constant == ""; i-- {
				constant = field(rows[i], path)
			}
			if typ == "uuid" && f.op != "=" && f.op != "IS NULL" { // engines order them differently
				continue
			}
			var got, want []int64
			for i, row := range rows {
				if selects(f.op, typ, strings.Replace(field(row, path), "T", " ", 1), constant) {
					want = append(want, int64(i))
				}
			}
			a, err := e.try("where", object{"table": table, "column": path, "op": f.op, "type": typ, "text": constant})
			// For PyIceberg, all rows of a file with an int column are below a larger constant, even those with nulls.
			_, notInt := strconv.ParseInt(constant, 10, 32)
			withNulls := e.name == "pyiceberg" && typ == "long" && f.op == "<" && notInt != nil
			for _, found := range a.Found {
				if !withNulls || field(rows[found[1]], path) != "" {
					got = append(got, found[1])
				}
			}
			if err != nil || !slices.Equal(got, want) {
				t.Errorf("%s: %s %s %s: %d rows (%.300v), want %d", table, path, f.op, constant, len(got), err, len(want))
			}
		}
	}
}

// produceOrders fills three files of each topic. The second has records that cannot be decoded, and the third has the
// evolved schema.
func (w *world) produceOrders(topics []*orders) {
	copied := func() {
		for _, o := range topics {
			w.awaitEnd(o.topic, len(o.rows))
		}
	}
	for _, o := range topics {
		w.createTiered(o.topic, fromSchemas, withoutPrefix)
	}
	w.serializeInPython(topics, 25, false)
	copied()
	for _, o := range topics {
		if o.format != schema.Avro {
			w.serializeInGo(o, 15)
		}
		for _, value := range []string{"no schema", "\x00\x7f\x00\x00\x00unknown id", "\x00\x00\x00\x00\x01\xff"} {
			w.send(&kgo.Record{Topic: o.topic, Value: []byte(value)})
			o.rows = append(o.rows, object{"offset": len(o.rows)})
		}
	}
	copied()
	w.serializeInPython(topics, 25, true)
	copied()
}

func TestEnginesReadWhatSerializersWrote(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "file://"+t.TempDir(), "")
	topics := []*orders{
		{topic: "avro_orders", format: schema.Avro, schema: avroOrders},
		{topic: "protobuf_orders", format: schema.Protobuf, schema: protobufOrders, lacks: []string{"ratio", "ref", "price"}},
		{topic: "json_orders", format: schema.JSON, schema: jsonOrders, lacks: []string{"price", "big"}},
	}
	filters := []map[string]string{
		{
			"n": "long", "ratio": "double", "ref": "uuid", "price": "decimal", "big": "decimal", "day": "date", "at": "timestamptz",
			"note": "string", "buyer.name": "string", "buyer.visits": "long", "buyer.city": "string", "buyer.ref": "uuid",
		},
		{"buyer.visits": "long", "big": "decimal"},
		{"buyer.city": "string"},
	}
	w.produceOrders(topics)
	eventually(t, func() error {
		if n := w.broker.Metric("korvet_storage_archive_unfit_values_total"); n != 9 {
			return fmt.Errorf("%v unfit values, want the 9 records that cannot be decoded", n)
		}
		return nil
	})
	all := w.nestedEngines()
	for _, e := range all {
		t.Run(e.name, func(t *testing.T) {
			for i, o := range topics {
				if err := compareRows(t, e, o.topic, o.rows); err != nil {
					t.Error(err)
				}
				checkFilters(t, e, o.topic, o.rows, filters[i])
			}
		})
	}
	t.Run("rows that engines delete", func(t *testing.T) { w.deletesOrders(t, all, topics[0]) })
	if out := w.tables(t, "describe", topics[0].topic); !strings.Contains(out, "map<string, long>") {
		t.Errorf("tables describe printed:\n%s", out)
	}
}

// deletesOrders has engines delete rows from files of the first version. The catalog compares their rewrites' nested
// columns with the old files'.
func (w *world) deletesOrders(t *testing.T, all []*engine, o *orders) {
	// Offsets 25 to 27 have only nulls, of which PyIceberg's rewrite makes one an empty list.
	offsets := map[string][]int{"pyiceberg": {1, 26}, "duckdb": {2, 25, 27}, "spark": {4, 40}, "trino": {5}}
	for _, e := range all {
		for _, offset := range offsets[e.name] {
			e.do(t, "delete", object{"table": o.topic, "partition": 0, "low": offset, "high": offset + 1})
			o.rows = slices.DeleteFunc(o.rows, func(row object) bool { return row["offset"] == offset })
		}
	}
	for _, e := range all {
		if err := compareRows(t, e, o.topic, o.rows); err != nil {
			t.Error(err)
		}
	}
	if report := w.tables(t, "verify", o.topic); !strings.Contains(report, " 0 problems") {
		t.Errorf("tables verify printed:\n%s", report)
	}
}

func TestEnginesReadDeclaredPaths(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "file://"+t.TempDir(), "")
	w.createTiered("paths", withoutPrefix,
		"remote.storage.iceberg.columns=buyer.name:string,buyer.visits:long,price:decimal(10,2),day:date")
	var rows []object
	for range 2 {
		for range 25 {
			source := order(len(rows), false)
			w.send(&kgo.Record{Topic: "paths", Value: must(json.Marshal(source))(t)})
			row := object{"price": source["price"], "day": source["day"], "n": source["n"]}
			if buyer, ok := source["buyer"].(object); ok {
				row["buyer_name"], row["buyer_visits"] = buyer["name"], buyer["visits"]
			}
			rows = append(rows, row)
		}
		w.awaitEnd("paths", len(rows))
	}
	for _, e := range w.nestedEngines() {
		t.Run(e.name, func(t *testing.T) {
			if err := compareRows(t, e, "paths", rows); err != nil {
				t.Error(err)
			}
			checkFilters(t, e, "paths", rows, map[string]string{"buyer_visits": "long", "price": "decimal"})
		})
	}
	if out := w.tables(t, "describe", "paths"); !strings.Contains(out, `"buyer.name"`) {
		t.Errorf("tables describe printed:\n%s", out)
	}
}
