package upgrade

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/apache/iceberg-go/table"
	"github.com/twmb/franz-go/pkg/kgo"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/decode"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/test/harness"
)

// typedTables runs a broker with a remote tier in a directory, and reads its tables.
type typedTables struct {
	*testing.T
	broker *harness.Broker
	tier   string // the flag
}

type describedTable struct {
	Data []struct {
		Location string
		Deletes  bool
	}
	Backfill struct{ Files int }
}

func (tt *typedTables) command(args ...string) string {
	out, _ := run(tt.T, harness.Binary(tt), append(args, "--redis-uri", tt.broker.Redis.URI(), tt.tier)...)
	return out
}

func (tt *typedTables) doctor() string {
	_, port, _ := strings.Cut(tt.broker.HTTPAddr, ":")
	return tt.command("doctor", "--bootstrap-server", tt.broker.Addr, "--korvet.http.port="+port)
}

func (tt *typedTables) describe(topic string) describedTable {
	var list []describedTable
	check(tt.T, json.Unmarshal([]byte(tt.command("tables", "describe", topic, "--json")), &list))
	return list[0]
}

type wholeFile []byte

func (f wholeFile) ReadRange(_ context.Context, p []byte, off int64) error {
	copy(p, f[off:])
	return nil
}

// columns returns a table's typed columns as the catalog has them.
func (tt *typedTables) columns(topic string) (typed []datafile.Column) {
	status, body := tt.broker.Get("/iceberg/v1/namespaces/korvet/tables/" + topic)
	if status == http.StatusNotFound {
		return nil
	}

	var loaded struct{ Metadata json.RawMessage }
	check(tt.T, json.Unmarshal([]byte(body), &loaded))
	m := must(table.ParseMetadataBytes(loaded.Metadata))(tt.T)
	for _, c := range typedcolumns.NewSet(m.CurrentSchema(), m.LastColumnID(), typedcolumns.Limits{}).Columns() {
		if c.Role == typedcolumns.Primary {
			typed = append(typed, c.Column)
		}
	}
	return typed
}

func cellText(column *datafile.Column, c *datafile.Cell) string {
	text, _ := decode.Value{Type: decode.ColumnType(column), Cell: c}.Text(nil)
	if column.Kind == datafile.Int || column.Kind == datafile.Long {
		return fmt.Sprintf("%s=int(%s)", column.Name, text.Bytes)
	}
	return fmt.Sprintf("%s=%s", column.Name, text.Bytes)
}

// rows formats the cells in a table's data files, in offset order. With names, it shows only those columns.
func (tt *typedTables) rows(topic string, names ...string) string {
	files := tt.describe(topic).Data
	typed := tt.columns(topic)
	var rows []string
	for _, f := range files {
		if f.Deletes {
			continue
		}
		data := wholeFile(must(os.ReadFile(strings.TrimPrefix(f.Location, "file://")))(tt.T))
		file := must(datafile.OpenTyped(tt.Context(), data, int64(len(data)), typed))(tt.T)
		_, _, err := file.Read(tt.Context(), data, datafile.Request{Bytes: 1 << 30}, func(row *datafile.Row) bool {
			var cells []string
			for i, c := range row.Cells {
				shown := len(names) == 0 || slices.Contains(names, typed[i].Name)
				if c.Valid && shown {
					cells = append(cells, cellText(&typed[i], &c))
				}
			}
			slices.Sort(cells)
			rows = append(rows, strings.Join(cells, " "))
			return true
		})
		check(tt.T, err)
	}
	return strings.Join(rows, "; ")
}

func (tt *typedTables) awaitRows(topic, want string, names ...string) {
	tt.Helper()
	got := ""
	defer func() { tt.Logf("%s has the rows %q", topic, got) }()
	redistest.Eventually(tt, topic+" has the rows "+want, func() bool {
		got = tt.rows(topic, names...)
		return got == want && tt.describe(topic).Backfill.Files == 0
	})
}

func (tt *typedTables) request(method, path string, body map[string]any) []byte {
	text := bytes.NewReader(must(json.Marshal(body))(tt.T))
	request := must(http.NewRequestWithContext(tt.Context(), method, tt.broker.URL(path), text))(tt.T)
	request.Header.Set("Content-Type", "application/json")
	response := must(tt.broker.HTTPClient().Do(request))(tt.T)
	defer response.Body.Close()
	var answer struct{ ID int32 }
	if err := json.NewDecoder(response.Body).Decode(&answer); err != nil || response.StatusCode != http.StatusOK {
		tt.Fatalf("%s %s: %s, %v", method, path, response.Status, err)
	}
	return schema.AppendID(nil, schema.ID{Number: answer.ID})
}

// register adds a version of Connect's Protobuf and returns the prefix of its records.
func (tt *typedTables) register(topic, fields string) []byte {
	return append(tt.registerAs(topic, "PROTOBUF", `syntax = "proto3"; message Value { `+fields+` }`), 0)
}

func (tt *typedTables) registerAs(topic, format, text string) []byte {
	body := map[string]any{"schemaType": format, "schema": text}
	return slices.Clip(tt.request(http.MethodPost, "/subjects/"+topic+"-value/versions", body))
}

func (tt *typedTables) create(topic, settings string) {
	job := &harness.Job{Seeds: []string{tt.broker.Addr}, Topic: topic, Partitions: 1}
	job.Create(tt.T, strings.Fields("remote.storage.enable=true remote.storage.iceberg.target.lag.ms=1000 "+settings)...)
}

func (tt *typedTables) produce(topic, key string, value []byte) {
	r := &kgo.Record{Topic: topic, Key: []byte(key), Value: value}
	must(connect(tt.T, tt.broker.Addr).ProduceSync(tt.Context(), r).First())(tt.T)
}

func withText(message []byte, number protowire.Number, text string) []byte {
	return protowire.AppendString(protowire.AppendTag(slices.Clone(message), number, protowire.BytesType), text)
}

func TestColumnsThatFormat3FilledWronglyAreRepaired(t *testing.T) {
	tt := &typedTables{T: t, tier: "--korvet.storage.remote.path=file://" + t.TempDir()}
	tt.broker = harness.Start(t, harness.Options{
		Own: true, Binary: oldRelease(t, harness.Format3), Args: []string{tt.tier, secondTicks},
	})
	tt.create("rooms", "remote.storage.iceberg.value.format=schema")
	tt.create("late", "remote.storage.iceberg.value.format=schema")
	tt.create("parts", "remote.storage.iceberg.value.unwrap=debezium cleanup.policy=compact")
	tt.request(http.MethodPut, "/config", map[string]any{"compatibility": "NONE"})

	first := tt.register("rooms", "int32 floor = 1; string wing = 2;")
	tt.produce("rooms", "a", withText(append(first, 1<<3, 4), 2, "east"))
	tt.produce("late", "a", withText(append(schema.AppendID(nil, schema.ID{Number: 5000}), 0), 1, "west"))
	tt.produce("parts", "1", []byte(`{"op":"c","after":"{\"_id\": {\"$oid\": \"0a\"},\"part\": \"bolt\"}"}`))
	awaitCopied := func(topic string) {
		redistest.Eventually(t, "the old release copies "+topic, func() bool {
			return len(tt.describe(topic).Data) > 0
		})
	}
	awaitCopied("rooms")
	second := tt.register("rooms", "string wing = 1; string view = 2;")
	tt.produce("rooms", "b", withText(withText(second, 1, "north"), 2, "lake"))
	redistest.Eventually(t, "the old release fills the wrong columns", func() bool {
		return tt.rows("rooms") == "floor=4 wing=east; floor=north wing=lake"
	})
	awaitCopied("late")
	awaitCopied("parts")

	tt.broker.Upgrade()
	tt.awaitRows("rooms", "floor=int(4) wing=east; view=lake wing=north")
	tt.awaitRows("parts", "_id=0a _op=c part=bolt")

	const reason = "1 record has no columns: the registry does not have the value&#39;s schema (missing ids: 5000)"
	redistest.Eventually(t, "the console says why a record has no columns", func() bool {
		_, page := tt.broker.Get("/topics/late/table")
		return strings.Contains(page, reason)
	})
	for _, out := range []string{tt.command("tables", "describe", "late"), tt.doctor()} {
		if !strings.Contains(out, strings.ReplaceAll(reason, "&#39;", "'")) {
			t.Errorf("the output lacks the reason:\n%s", out)
		}
	}
	tt.request(http.MethodPut, "/mode/late-value", map[string]any{"mode": "IMPORT"})
	tt.request(http.MethodPost, "/subjects/late-value/versions", map[string]any{
		"schemaType": "PROTOBUF", "schema": `syntax = "proto3"; message Late { string wing = 1; }`,
		"id": 5000, "version": 1,
	})
	tt.awaitRows("late", "wing=west")
	if out := tt.doctor(); strings.Contains(out, "no columns") {
		t.Errorf("doctor still reports records without columns:\n%s", out)
	}
}

func TestColumnsOfFormat4KeepTheirTypesAndAreCompleted(t *testing.T) {
	tt := &typedTables{T: t, tier: "--korvet.storage.remote.path=file://" + t.TempDir()}
	tt.broker = harness.Start(t, harness.Options{
		Own: true, Binary: oldRelease(t, harness.Format4), Args: []string{tt.tier, secondTicks},
	})
	for _, topic := range []string{"sales", "fees", "levels", "loans"} {
		tt.create(topic, "remote.storage.iceberg.value.format=schema")
	}

	const card = `{"type":"record","name":"Card","fields":[{"name":"issuer","type":"string"}]}`
	fee := append(tt.register("fees", `VariableScaleDecimal fee = 1;
		message VariableScaleDecimal { int32 scale = 1; bytes value = 2; }`), "\x0a\x06\x08\x02\x12\x02\x04\xd2"...)
	level := append(tt.registerAs("levels", "JSON", `{"properties":{"level":{"enum":[1,2]}},
		"if":{"required":["level"]},"then":{"properties":{"n":{"type":"integer"}}}}`), `{"level":2,"n":3}`...)
	tt.produce("sales", "a", append(tt.registerAs("sales", "AVRO", card), "\x02a"...))
	tt.produce("sales", "b", append(tt.registerAs("sales", "AVRO", `[`+card+`,"long"]`), "\x00\x02b"...))
	tt.produce("fees", "a", fee)
	tt.produce("levels", "a", level)
	tt.produce("loans", "a", []byte(`{"payload":{"due":20000},"schema":{"type":"struct",
		"fields":[{"field":"due","type":"int32","name":"org.apache.kafka.connect.data.Date"}]}}`))

	const feeRow = `fee={"scale":2,"value":"BNI="}`
	for topic, want := range map[string]string{
		"sales": `issuer=a; Card={"issuer":"b"}`, "fees": feeRow, "levels": "level=2", "loans": "",
	} {
		redistest.Eventually(t, "the old release copies "+topic, func() bool {
			return len(tt.describe(topic).Data) > 0 && tt.rows(topic) == want
		})
	}

	tt.broker.Upgrade()
	tt.awaitRows("sales", `Card={"issuer":"a"} issuer=a; Card={"issuer":"b"} issuer=b`)
	tt.awaitRows("levels", "level=2 n=int(3)")
	tt.awaitRows("loans", "due=2024-10-04")
	tt.produce("fees", "b", fee)
	tt.awaitRows("fees", feeRow+"; "+feeRow)
	if kind := tt.columns("fees")[0].Kind; kind != datafile.Struct {
		t.Errorf("the column fee has become of kind %v", kind)
	}
}
