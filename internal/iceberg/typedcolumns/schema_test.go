package typedcolumns

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/decode"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/schema"
)

// registry has schemas by id.
type registry []*schema.Schema

func (r *registry) Schema(_ context.Context, id schema.ID) (*schema.Schema, error) {
	if id.Number < 0 || int(id.Number) >= len(*r) {
		return nil, schema.ErrNotFound
	}
	return (*r)[id.Number], nil
}

// add registers a schema and returns the prefix of its records.
func (r *registry) add(t testing.TB, format schema.Format, text string) []byte {
	t.Helper()
	s, err := schema.Compile(t.Context(), schema.Definition{Format: format, Text: text}, nil)
	if err != nil {
		t.Fatal(err)
	}
	*r = append(*r, s)
	return slices.Clip(schema.AppendID(nil, schema.ID{Number: int32(len(*r) - 1)}))
}

// avro encodes numbers and strings as Avro does, after a prefix.
func avro(prefix []byte, parts ...any) []byte {
	b := slices.Clone(prefix)
	for _, part := range parts {
		switch v := part.(type) {
		case int:
			b = binary.AppendVarint(b, int64(v))
		case string:
			b = append(binary.AppendVarint(b, int64(len(v))), v...)
		}
	}
	return b
}

func avroRecord(fields string) string {
	return `{"type":"record","name":"R","fields":[` + fields + `]}`
}

func newSet(f Format) *Set {
	s := NewSet(fixed(), datafile.HeaderValueID, defaultLimits)
	s.SetFormat(f)
	return s
}

// learned returns the set as it is read from the table after it has learned records.
func learned(t testing.TB, s *Set, r *registry, records ...*record.Record) *Set {
	s.Shredder().Learn(t.Context(), r, slices.Values(records))
	next := backfilled(s)
	next.SetFormat(s.format)
	return next
}

type memoryFile struct{ bytes.Buffer }

func (m *memoryFile) ReadRange(_ context.Context, p []byte, off int64) error {
	copy(p, m.Bytes()[off:])
	return nil
}

// stored writes a record to a data file, and formats the cells that are read back and the number of unfit values.
func stored(t testing.TB, s *Set, r *registry, in *record.Record) string {
	t.Helper()
	sh, file := s.Shredder(), &memoryFile{}
	cells, _, err := sh.Split(t.Context(), r, in)
	if err != nil {
		t.Fatal(err)
	}
	typed := sh.Typed()
	w := datafile.NewWriter(file, 0, datafile.Options{PageBytes: 1 << 20, RowGroupBytes: 1 << 20, Typed: typed})
	err = errors.Join(w.Write(&datafile.Row{}), w.Write(&datafile.Row{Record: record.Record{Offset: 1}, Cells: cells}))
	if _, closed := w.Close(); err != nil || closed != nil {
		t.Fatal(err, closed)
	}
	f, err := datafile.OpenTyped(t.Context(), file, int64(file.Len()), typed)
	if err != nil {
		t.Fatal(err)
	}
	var out []string
	_, _, err = f.Read(t.Context(), file, datafile.Request{Offset: 1, Bytes: 1 << 30}, func(row *datafile.Row) bool {
		for i := range typed {
			if !typed[i].Same(&row.Cells[i], &cells[i]) {
				t.Errorf("%s was written as %+v and read as %+v", typed[i].Name, cells[i], row.Cells[i])
			}
			if v := (decode.Value{Type: decode.ColumnType(&typed[i]), Cell: &row.Cells[i]}); v.Cell.Valid {
				out = append(out, typed[i].Name+"="+string(v.AppendJSON(nil)))
			}
		}
		return true
	})
	if err != nil {
		t.Fatal(err)
	}
	return strings.Join(append(out, fmt.Sprint("unfit=", sh.Unfit())), " ")
}

func expect(t *testing.T, s *Set, r *registry, in *record.Record, columns, cells string) {
	t.Helper()
	if got := s.String(); got != columns {
		t.Errorf("columns are\n%s, want\n%s", got, columns)
	}
	if got := stored(t, s, r, in); got != cells {
		t.Errorf("cells are\n%s, want\n%s", got, cells)
	}
}

var orderAvro = avroRecord(`{"name":"offset","type":"int"},
	{"name":"total","type":{"type":"bytes","logicalType":"decimal","precision":30,"scale":2}},
	{"name":"at","type":{"type":"long","logicalType":"timestamp-millis"}},
	{"name":"id","type":{"type":"string","logicalType":"uuid"}},
	{"name":"lines","type":{"type":"array","items":["null",{"type":"record","name":"Line","fields":[
		{"name":"sku","type":"string"},{"name":"SKU","type":{"type":"array","items":"long"}}]}]}},
	{"name":"tags","type":{"type":"map","values":{"type":"int","logicalType":"date"}}},
	{"name":"either","type":["null","long","string"]},{"name":"next","type":["null","R"]}`)

const someUUID = "00112233-4455-6677-8899-aabbccddeeff"

func order(prefix []byte) []byte {
	return avro(prefix, 7, "\xff\x00", 1500, someUUID, 3, 1, "a", 2, 1, 2, 0, 0, 1, "b", 0, 0,
		2, "k", 1, "k", 2, 0, 2, "x", 0)
}

func TestAvroBecomesNestedColumns(t *testing.T) {
	r := &registry{}
	in := &record.Record{Value: order(r.add(t, schema.Avro, orderAvro)), Key: avro(r.add(t, schema.Avro, `"long"`), 9)}
	s := learned(t, newSet(Format{KeySchema: true}), r, in)
	expect(t, s, r, in, "value_offset int, total decimal(30, 2), at timestamp, id uuid, "+
		"lines list<struct<sku: string, SKU_2: list<long>>>, tags map<string, date>, "+
		"either struct<long: long, string: string>, next string, decoded_key long",
		`value_offset=7 total=-2.56 at="1970-01-01T00:00:01.5Z" id="`+someUUID+`" `+
			`lines=[{"sku":"a","SKU_2":[1,2]},null,{"sku":"b","SKU_2":[]}] tags={"k":"1970-01-03"} `+
			`either={"long":null,"string":"x"} decoded_key=9 unfit=0`)
	for _, bad := range [][]byte{in.Value[:20], []byte(`{"id":1}`), {0, 0, 0, 0, 99, 1}, append(in.Value, 0)} {
		if got := stored(t, s, r, &record.Record{Value: bad}); got != "unfit=1" {
			t.Errorf("%q gives %s", bad, got)
		}
	}
	if _, _, err := s.Shredder().Split(t.Context(), nil, in); !errors.Is(err, decode.ErrRegistry) {
		t.Errorf("without a registry: %v", err)
	}
}

func TestEvolutionKeepsFieldIDs(t *testing.T) {
	r := &registry{}
	version := func(fields string, values ...any) *record.Record {
		user := avroRecord(`{"name":"user","type":{"type":"record","name":"U","fields":[` + fields + `]}}`)
		return &record.Record{Value: avro(r.add(t, schema.Avro, user), values...)}
	}
	first := version(`{"name":"n","type":"int"}`, 1)
	s := learned(t, newSet(Format{}), r, first)
	second := version(`{"name":"city","type":"string"},{"name":"count","aliases":["n"],"type":"long"}`, "Rome", 1<<40)
	s = learned(t, s, r, second)
	third := version(`{"name":"count","type":"long"}`, 3)
	const columns = "user struct<n: long, city: string>"
	expect(t, s, r, second, columns, `user={"n":1099511627776,"city":"Rome"} unfit=0`)
	expect(t, learned(t, s, r, third), r, third, columns, `user={"n":3,"city":null} unfit=0`)
	if c := s.Columns()[0]; c.ID != 11 || c.Fields[0].ID != 12 || c.Fields[1].ID != 13 {
		t.Errorf("ids changed: %+v", c.Column)
	}
	s = learned(t, s, r, version(`{"name":"n","type":"string"}`, "many"))
	expect(t, s, r, first, "user struct<n: string, city: string>", `user={"n":"1","city":null} unfit=0`)
}

const orderProto = `syntax = "proto3"; import "google/protobuf/timestamp.proto";
	import "google/protobuf/struct.proto"; import "google/protobuf/wrappers.proto";
	message O { uint64 big = 1; sint32 zero = 2; optional string unset = 3; repeated sint64 list = 4;
		map<int32, Empty> m = 5; google.protobuf.Timestamp at = 6; google.protobuf.Struct any = 7;
		google.protobuf.BoolValue flag = 8; O next = 9; E e = 100; message Empty {} enum E { A = 0; B = 1; } }`

func protoOrder(t testing.TB, r *registry) []byte {
	prefix := r.add(t, schema.Protobuf, orderProto)
	m := dynamicpb.NewMessage((*r)[len(*r)-1].Protobuf().Messages().Get(0))
	err := protojson.Unmarshal([]byte(`{"big":"18446744073709551615","list":[-1,2],"m":{"4":{}},
		"at":"2026-01-02T03:04:05.000006Z","any":{"a":[1,null,"x"]},"flag":false,"e":"B"}`), m)
	data, failed := proto.Marshal(m)
	if err != nil || failed != nil {
		t.Fatal(err, failed)
	}
	return slices.Concat(prefix, []byte{0}, data)
}

func TestProtobufBecomesColumns(t *testing.T) {
	r := &registry{}
	in := &record.Record{Value: protoOrder(t, r)}
	s := learned(t, newSet(Format{}), r, in)
	const columns = "big decimal(20, 0), zero int, unset string, list list<long>, m map<int, string>, at timestamp, " +
		"any string, flag boolean, next string, e string"
	expect(t, s, r, in, columns, `big=18446744073709551615 zero=0 list=[-1,2] m={"4":"{}"} `+
		`at="2026-01-02T03:04:05.000006Z" any="{\"a\":[1,null,\"x\"]}" flag=false e="B" unfit=0`)
	renamed := &record.Record{Value: append(r.add(t, schema.Protobuf,
		`syntax = "proto3"; message O { sint32 other = 2; }`), 0, 2<<3, 3)}
	expect(t, learned(t, s, r, renamed), r, renamed, columns, "zero=-2 unfit=0")
}

const orderJSONSchema = `{"type":"object","properties":{"day":{"type":"string","format":"date"},"n":{"type":"integer"},
	"user":{"oneOf":[{"type":"null"},{"properties":{"w":{"type":"array","items":{"type":"number"}}}}]},
	"m":{"type":"object","additionalProperties":{"type":"boolean"}},"next":{"$ref":"#"},"any":{}}}`

const orderJSON = `{"day":"2026-01-02","n":"x","user":{"w":[1,2.5]},"m":{"a":true},"next":{"z":1},"any":[1]}`

func TestJSONSchemaBecomesColumns(t *testing.T) {
	r := &registry{}
	in := &record.Record{Value: append(r.add(t, schema.JSON, orderJSONSchema), orderJSON...)}
	expect(t, learned(t, newSet(Format{}), r, in), r, in,
		"day date, n long, user struct<w: list<double>>, m map<string, boolean>, next string, any string",
		`day="2026-01-02" user={"w":[1,2.5]} m={"a":true} next="{\"z\":1}" any="[1]" unfit=1`)
}

func TestDeclaredPathsDecimalsAndDates(t *testing.T) {
	s := newSet(Format{})
	s.Declare(byName(map[string]string{"user.id": "long", "p": "decimal(6,2)", "q": "decimal_bytes(6,2)", "user.d": "date"}))
	in := &record.Record{Value: []byte(`{"user":{"id":4,"d":"2026-01-02"},"p":1.5e1,"q":"/wA="}`)}
	expect(t, learned(t, s, nil, in), nil, in,
		"p decimal(6, 2), q decimal_bytes, user_d date, user_id long, user struct<id: long, d: date>",
		`p=15.00 q=-2.56 user_d="2026-01-02" user_id=4 user={"id":4,"d":"2026-01-02"} unfit=0`)
}

const connectEvent = `{"schema":{"type":"struct","fields":[{"field":"op","type":"string"},{"field":"after",
	"type":"struct","fields":[{"field":"at","type":"int64","name":"io.debezium.time.MicroTimestamp"},
	{"field":"p","type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"}}]}]},
	"payload":%s}`

func TestDebeziumEventsFillColumnsFromTheRow(t *testing.T) {
	r := &registry{}
	prefix := r.add(t, schema.Avro, avroRecord(`{"name":"after","type":["null",{"type":"record","name":"V","fields":[
		{"name":"d","type":{"type":"int","connect.name":"io.debezium.time.Date"}}]}]},{"name":"op","type":"string"}`))
	const deleted = `{"op":"d","after":null}`
	for _, c := range []struct{ created, deleted, columns, cells string }{
		{string(avro(prefix, 1, 1, "c")), string(avro(prefix, 0, "d")), "d date, _op string", `d="1970-01-02" _op="c"`},
		{`{"op":"c","after":{"id":1}}`, deleted, "_op string, id long", `_op="c" id=1`},
		{
			fmt.Sprintf(connectEvent, `{"op":"c","after":{"at":1,"p":"AQA="}}`), fmt.Sprintf(connectEvent, deleted),
			"at timestamp, p decimal(38, 2), _op string", `at="1970-01-01T00:00:00.000001" p=2.56 _op="c"`,
		},
	} {
		created, gone := &record.Record{Value: []byte(c.created)}, &record.Record{Value: []byte(c.deleted)}
		s := learned(t, newSet(Format{Debezium: true}), r, created)
		expect(t, s, r, created, c.columns, c.cells+" unfit=0")
		expect(t, s, r, gone, c.columns, `_op="d" unfit=0`)
		for in, want := range map[*record.Record]bool{created: false, gone: true} {
			if got, err := new(DeleteEvents).Is(t.Context(), r, in); got != want || err != nil {
				t.Errorf("%q is a delete event: %v, %v", in.Value, got, err)
			}
		}
	}
}

func TestFalseLengthsAndDeepNestingTakeLittleMemory(t *testing.T) {
	r := &registry{}
	nulls := r.add(t, schema.Avro, `{"type":"array","items":"null"}`)
	chain := r.add(t, schema.Avro, avroRecord(`{"name":"next","type":["null","R"]}`))
	text := r.add(t, schema.Avro, `"string"`)
	for _, value := range [][]byte{
		avro(nulls, 1<<60, 0), avro(text, 1<<40), append(append(chain, bytes.Repeat([]byte{2}, 1<<20)...), 0),
	} {
		var before, after runtime.MemStats
		sh := newSet(Format{}).Shredder()
		runtime.ReadMemStats(&before)
		_, _, err := sh.Split(t.Context(), r, &record.Record{Value: value})
		runtime.ReadMemStats(&after)
		if used := after.TotalAlloc - before.TotalAlloc; err != nil || sh.Unfit() != 1 || used > 16<<20 {
			t.Errorf("%.20q: %d unfit, %d bytes, %v", value, sh.Unfit(), used, err)
		}
	}
}

// FuzzRecordsWithSchemas checks that whatever is decoded can be written and read back.
func FuzzRecordsWithSchemas(f *testing.F) {
	r := &registry{}
	f.Add(order(r.add(f, schema.Avro, orderAvro)), false)
	f.Add(protoOrder(f, r), false)
	f.Add(append(r.add(f, schema.JSON, orderJSONSchema), orderJSON...), false)
	f.Add(fmt.Appendf(nil, connectEvent, `{"op":"c","after":{"at":1,"p":"AQA="}}`), true)
	f.Fuzz(func(t *testing.T, value []byte, debezium bool) {
		in := &record.Record{Value: value}
		stored(t, learned(t, newSet(Format{Debezium: debezium}), r, in), r, in)
	})
}
