package typedcolumns

import (
	"fmt"
	"slices"
	"strconv"
	"testing"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/schema"
)

const (
	// strictDocument is in the mode that Debezium writes, and canonicalDocument has the same values.
	strictDocument = `{"_id": {"$oid": "64b7f0c2a1b2c3d4e5f60718"},"n": 3,"big": {"$numberLong": "9007199254740993"},
		"w": 1.0,"at": {"$date": 1500},"price": {"$numberDecimal": "19.90"},"raw": {"$binary": "AQI=","$type": "00"},
		"id": {"$binary": "ABEiM0RVZneImaq7zN3u/w==","$type": "04"},"ok": true,"none": null,
		"ship": {"on": {"$date": -1000},"boxes": [{"$numberLong": "5"}]},"re": {"$regex": "a","$options": ""}}`
	canonicalDocument = `{"_id":{"$oid":"64b7f0c2a1b2c3d4e5f60718"},"n":{"$numberInt":"3"},
		"big":{"$numberLong":"9007199254740993"},"w":{"$numberDouble":"1.0"},"at":{"$date":{"$numberLong":"1500"}},
		"price":{"$numberDecimal":"19.90"},"raw":{"$binary":{"base64":"AQI=","subType":"00"}},
		"id":{"$uuid":"` + someUUID + `"},"ok":true,"none":{"$undefined":true},
		"ship":{"on":{"$date":"1969-12-31T23:59:59Z"},"boxes":[5]},"re":{"$regex":"a","$options":""}}`
)

// documentEncodings returns functions that encode an event of MongoDB. An empty document is none.
func documentEncodings(t testing.TB, r *registry) map[string]func(op, document string) []byte {
	plain := func(op, document string) []byte {
		if document == "" {
			return fmt.Appendf(nil, `{"op":%q,"after":null}`, op)
		}
		return fmt.Appendf(nil, `{"op":%q,"after":%s}`, op, strconv.Quote(document))
	}
	avroID := r.add(t, schema.Avro,
		avroRecord(`{"name":"after","type":["null","string"]},{"name":"op","type":"string"}`))
	protoID := r.add(t, schema.Protobuf, `syntax = "proto3"; message Envelope { string after = 1; string op = 2; }`)
	jsonID := r.add(t, schema.JSON, `{"properties":{"after":{"type":["null","string"]},"op":{"type":"string"}}}`)
	return map[string]func(op, document string) []byte{
		"JSON":        plain,
		"JSON Schema": func(op, document string) []byte { return slices.Concat(jsonID, plain(op, document)) },
		"envelope": func(op, document string) []byte {
			return fmt.Appendf(nil, `{"schema":{"type":"struct","fields":[{"field":"op","type":"string"},
				{"field":"after","type":"string","name":"io.debezium.data.Json"}]},"payload":%s}`, plain(op, document))
		},
		"Avro": func(op, document string) []byte {
			if document == "" {
				return avro(avroID, 0, op)
			}
			return avro(avroID, 1, document, op)
		},
		"Protobuf": func(op, document string) []byte {
			return protoBytes(protoBytes(append(protoID, 0), 1, []byte(document)), 2, []byte(op))
		},
	}
}

func TestDocumentsOfMongoDBBecomeColumns(t *testing.T) {
	const columns = "_id string, n long, big long, w double, at timestamp, price string, raw binary, id uuid, " +
		"ok boolean, ship string, re string, _op string"
	const cells = `_id="64b7f0c2a1b2c3d4e5f60718" n=3 big=9007199254740993 w=1 at="1970-01-01T00:00:01.5Z" ` +
		`price="19.90" raw="AQI=" id="` + someUUID + `" ok=true ` +
		`ship="{\"on\":\"1969-12-31T23:59:59Z\",\"boxes\":[5]}" ` +
		`re="{\"$regex\":\"a\",\"$options\":\"\"}" _op="c" unfit=0`
	r := &registry{}
	for name, encode := range documentEncodings(t, r) {
		t.Run(name, func(t *testing.T) {
			created, gone := &record.Record{Value: encode("c", strictDocument)}, &record.Record{Value: encode("d", "")}
			s := learned(t, newSet(Format{Debezium: true}), r, created)
			expect(t, s, r, created, columns, cells)
			expect(t, s, r, &record.Record{Value: encode("c", canonicalDocument)}, columns, cells)
			expect(t, s, r, gone, columns, `_op="d" unfit=0`)
			for in, want := range map[*record.Record]bool{created: false, gone: true} {
				if got, err := new(DeleteEvents).Is(t.Context(), r, in); got != want || err != nil {
					t.Errorf("%q is a delete event: %v, %v", in.Value, got, err)
				}
			}
		})
	}
}

func TestDocumentsWidenAndFillDeclaredColumns(t *testing.T) {
	r := &registry{}
	encode := documentEncodings(t, r)["JSON"]
	s := newSet(Format{Debezium: true})
	s.Declare(byName(map[string]string{"price": "decimal(6,2)", "ship.on": "timestamp"}))
	first := &record.Record{Value: encode("r", `{"n":1,"price":{"$numberDecimal":"1.5"},"ship":{"on":{"$date":1000}}}`)}
	second := &record.Record{Value: encode("u", `{"n":2.5,"w":{"$numberDouble":"NaN"}}`)}
	s = learned(t, learned(t, s, r, first), r, second)
	const columns = "price decimal(6, 2), ship_on timestamp, ship string, _op string, n double, w double"
	expect(t, s, r, first, columns,
		`price=1.50 ship_on="1970-01-01T00:00:01Z" ship="{\"on\":\"1970-01-01T00:00:01Z\"}" _op="r" n=1 unfit=0`)
	expect(t, s, r, second, columns, `_op="u" n=2.5 unfit=1`)
}

func FuzzDocuments(f *testing.F) {
	f.Add(strictDocument)
	f.Add(canonicalDocument)
	f.Add(`{"a":1,"a":{"$date":{}},"":{"$binary":[]},"b":[{"$date":NaN},{"$oid":{"$oid":1}}]}`)
	r := &registry{}
	encode := documentEncodings(f, r)["Avro"]
	f.Fuzz(func(t *testing.T, document string) {
		in := &record.Record{Value: encode("c", document)}
		stored(t, learned(t, newSet(Format{Debezium: true}), r, in), r, in)
	})
}

func TestProtobufOptionsNameDebeziumsTimes(t *testing.T) {
	named := func(name string) string {
		return `[(confluent.field_meta) = { params: [{ key: "connect.name", value: "io.debezium.time.` + name + `" }] }]`
	}
	r := &registry{}
	prefix := r.add(t, schema.Protobuf, `syntax = "proto3"; import "confluent/meta.proto";
		import "google/protobuf/wrappers.proto"; message Value { int32 born = 1 `+named("Date")+`;
		google.protobuf.Int64Value seen = 2 `+named("MicroTimestamp")+`; repeated int32 opens = 3 `+named("Time")+`;
		optional int64 left = 4 `+named("Timestamp")+`; int64 plain = 5; }`)
	in := &record.Record{Value: append(prefix, 0, 1<<3, 2, 2<<3|2, 2, 1<<3, 9, 3<<3, 100, 5<<3, 4)}
	expect(t, learned(t, newSet(Format{}), r, in), r, in,
		"born date, seen timestamp, opens list<string>, left timestamp, plain long",
		`born="1970-01-03" seen="1970-01-01T00:00:00.000009" opens=["00:00:00.1"] plain=4 unfit=0`)
}

func TestATallySaysWhyRecordsGotNoColumns(t *testing.T) {
	r := &registry{}
	known, unknown := r.add(t, schema.Avro, avroRecord(`{"name":"n","type":"int"}`)), []byte{0, 0, 0, 0, 9, 2}
	values, changes := Format{}, Format{Debezium: true}
	keys := Format{RawValues: true, KeySchema: true}
	for i, c := range []struct {
		format Format
		data   []byte
		want   Reason
	}{
		{values, []byte(`{"n":1}`), filled}, {values, nil, filled}, {values, []byte(`[1]`), NotJSON},
		{values, avro(known, 1), filled}, {values, unknown, UnknownSchema},
		{values, avro(known, 1, 1), Mismatch}, {values, []byte(`{"schema":{"type":"int32"},"payload":"x"}`), filled},
		{values, []byte(`{"schema":null,"payload":{}}`), filled},
		{changes, []byte(`{"op":"d"}`), filled}, {changes, []byte(`{"op":"t"}`), filled},
		{changes, []byte(`{"n":1}`), NotChange}, {changes, avro(known, 1), NotChange}, {changes, unknown, UnknownSchema},
		{changes, []byte(`{"op":"u","after":null}`), NoRow}, {changes, []byte(`{"op":"u","after":"x"}`), NoRow},
		{keys, avro(known, 1), filled}, {keys, []byte("k"), KeyNoSchema}, {keys, unknown, KeyUnknownSchema},
		{keys, known, KeyMismatch},
	} {
		in := &record.Record{Key: c.data, Value: c.data}
		sh := learned(t, newSet(c.format), r, in).Shredder()
		var got, want Tally
		if _, _, err := sh.Split(t.Context(), r, in); err != nil {
			t.Fatal(err)
		}
		sh.Count(&got)
		if c.want != filled {
			want.Unfilled[c.want] = 1
		}
		misses := c.want == UnknownSchema || c.want == KeyUnknownSchema
		if got.Unfilled != want.Unfilled || misses != slices.Equal(got.Missing(), []schema.ID{{Number: 9}}) {
			t.Errorf("case %d: %v and missing %v, want %v", i, got.Unfilled, got.Missing(), want.Unfilled)
		}
	}
}

func TestAFrequentMissingSchemaOutlastsRandomBytes(t *testing.T) {
	var tally Tally
	for i := range int32(10 * maxCounted) {
		tally.countMissing(schema.ID{Number: 100 + i})
		if i > 2*maxCounted && i%100 == 0 {
			tally.countMissing(schema.ID{Number: 7})
		}
	}
	if got := tally.Missing(); len(got) > MaxMissing || got[0].Number != 7 || len(tally.missing) > maxCounted {
		t.Errorf("%v of %d counted ids", got, len(tally.missing))
	}
}
