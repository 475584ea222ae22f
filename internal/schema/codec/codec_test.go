package codec

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/twmb/avro"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/korvet-io/korvet/internal/schema"
)

const (
	orderAvro = `{"type":"record","name":"Order","fields":[
		{"name":"id","type":"long"},
		{"name":"paid","type":"boolean","default":true},
		{"name":"note","type":["null","string","double"]},
		{"name":"state","type":{"type":"enum","name":"State","symbols":["NEW","DONE"]},"default":"DONE"},
		{"name":"price","type":{"type":"bytes","logicalType":"decimal","precision":6,"scale":2},"default":"\u0001"},
		{"name":"tax","type":["null",{"type":"fixed","name":"Tax","size":4,"logicalType":"decimal","precision":6}]},
		{"name":"day","type":{"type":"int","logicalType":"date"},"default":1},
		{"name":"clock","type":{"type":"int","logicalType":"time-millis"},"default":0},
		{"name":"at","type":{"type":"long","logicalType":"timestamp-micros"},"default":-1},
		{"name":"uuid","type":["null",{"type":"fixed","name":"U","size":16,"logicalType":"uuid"}]},
		{"name":"wait","type":["null",{"type":"fixed","name":"D","size":12,"logicalType":"duration"}]},
		{"name":"blob","type":"bytes","default":""},
		{"name":"rates","type":{"type":"map","values":"float"},"default":{"a":1.5}},
		{"name":"parts","type":{"type":"array","items":"Order"},"default":[]}]}`
	defaultsJSON = `{"id":2,"paid":true,"note":null,"state":"DONE","price":0.01,"tax":null,"day":"1970-01-02",` +
		`"clock":"00:00:00","at":"1969-12-31T23:59:59.999999Z","uuid":null,"wait":null,"blob":"",` +
		`"rates":{"a":1.5},"parts":[]}`
	orderAvroJSON = `{"id":9007199254740993,"paid":false,"note":"é\n\u001b","state":"NEW","price":-1.28,"tax":-3,` +
		`"day":"2026-01-31","clock":"08:30:00.25","at":"2026-01-31T08:30:00.000001Z",` +
		`"uuid":"123e4567-e89b-12d3-a456-426614174000","wait":{"months":1,"days":2,"milliseconds":3},"blob":"AP8=",` +
		`"rates":{"x":0.1,"y":"-Infinity"},"parts":[` + defaultsJSON + `]}`

	orderProto = `syntax = "proto3"; package shop;
		import "google/protobuf/timestamp.proto"; import "google/protobuf/wrappers.proto";
		import "google/protobuf/struct.proto"; import "google/type/date.proto"; import "confluent/type/decimal.proto";
		message Order {
			uint64 id = 1; string full_name = 2; repeated sint32 sizes = 3; map<int32, Line> lines = 4;
			enum State { NEW = 0; DONE = 1; } State state = 5; google.protobuf.Timestamp at = 6;
			google.protobuf.Int64Value count = 7; google.protobuf.Struct extra = 8; google.type.Date day = 9;
			confluent.type.Decimal price = 10; oneof pay { bytes card = 11; bool cash = 12; } Order next = 100;
			message Line { double weight = 1; } }`
	orderProtoJSON = `{"id":18446744073709551615,"full_name":"é","sizes":[-1,2],"lines":{"7":{"weight":0.5}},` +
		`"state":"DONE","at":"2026-01-31T08:30:00Z","count":0,"extra":{"a":[null,1]},"day":"2026-01-31",` +
		`"price":-12.50,"card":"AP8="}`
	legacyProto = `syntax = "proto2";
		message Legacy { required int32 id = 1; repeated group Item = 2 { required string name = 3; } }`

	orderJSONSchema = `{"type":"object","required":["id"],"additionalProperties":false,"properties":{
		"id":{"type":"integer","minimum":1},"parts":{"items":{"$ref":"#"}},
		"note":{"oneOf":[{"type":"null"},{"type":"string","maxLength":3}]}}}`
)

func compile(t testing.TB, format schema.Format, text string) *schema.Schema {
	t.Helper()
	s, err := schema.Compile(context.Background(), schema.Definition{Format: format, Text: text}, nil)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return s
}

func encode(t testing.TB, s *schema.Schema, message, text string) schema.Envelope {
	t.Helper()
	data, _, err := Encoder{Schema: s, ID: schema.ID{Number: 7}, Message: message}.Encode([]byte(text))
	if err != nil {
		t.Fatalf("encode %s: %v", text, err)
	}
	e, err := schema.Parse(schema.Value, data, nil)
	if err != nil || e.ID.Number != 7 {
		t.Fatalf("envelope = %+v, %v", e, err)
	}
	return e
}

func TestJSONSurvivesEncodingAndDecoding(t *testing.T) {
	for _, c := range []struct {
		format                    schema.Format
		text, message, json, want string
	}{
		{schema.Avro, orderAvro, "", orderAvroJSON, orderAvroJSON},
		{schema.Avro, orderAvro, "", `{"id":2.0}`, defaultsJSON},
		{schema.Avro, `["int","string"]`, "", `{"string":"a"}`, `"a"`},
		{schema.Avro, `"bytes"`, "", `"AP8="`, `"AP8="`},
		{schema.Avro, `{"type":"long","logicalType":"timestamp-millis"}`, "", `9e18`, `9000000000000000000`},
		{schema.Avro, `{"type":"long","logicalType":"local-timestamp-nanos"}`, "", `1`,
			`"1970-01-01T00:00:00.000000001"`},
		{schema.Protobuf, orderProto, "", orderProtoJSON, orderProtoJSON},
		{schema.Protobuf, orderProto, "shop.Order", `{"id":"1","fullName":"a","at":null,"state":9}`,
			`{"id":1,"full_name":"a","sizes":[],"lines":{},"state":9}`},
		{schema.Protobuf, orderProto, "Line", `{"weight":"NaN"}`, `{"weight":"NaN"}`},
		{schema.Protobuf, legacyProto, "", `{"id":0,"item":[{"name":"a"}]}`, `{"id":0,"item":[{"name":"a"}]}`},
		{schema.JSON, orderJSONSchema, "", "{ \"id\": 1,\n\"note\": null }", `{"id":1,"note":null}`},
	} {
		s := compile(t, c.format, c.text)
		e := encode(t, s, c.message, c.json)
		got, err := AppendJSON([]byte("x"), s, e)
		if err = errors.Join(err, Validate(s, e)); err != nil || string(got) != "x"+c.want {
			t.Errorf("%s\n got %s, %v\nwant x%s", c.json, got, err, c.want)
		}
	}
}

func TestAnotherLibraryReadsOurAvro(t *testing.T) {
	var got map[string]any
	payload := encode(t, compile(t, schema.Avro, orderAvro), "", orderAvroJSON).Payload
	if rest, err := avro.MustParse(orderAvro).Decode(payload, &got); err != nil || len(rest) > 0 {
		t.Fatal(rest, err)
	}
	if got["id"] != int64(9007199254740993) || got["price"].(*big.Rat).FloatString(2) != "-1.28" ||
		got["tax"].(*big.Rat).FloatString(0) != "-3" || got["clock"] != 8*time.Hour+30*time.Minute+time.Second/4 ||
		!got["at"].(time.Time).Equal(time.Date(2026, 1, 31, 8, 30, 0, 1000, time.UTC)) {
		t.Errorf("decoded %v", got)
	}
}

func TestEncodeNamesTheField(t *testing.T) {
	a, p := compile(t, schema.Avro, orderAvro), compile(t, schema.Protobuf, orderProto)
	j := compile(t, schema.JSON, orderJSONSchema)
	for _, c := range []struct {
		s          *schema.Schema
		json, want string
	}{
		{a, `{}`, `field "id": it is missing and has no default`},
		{a, `{"id":1,"parts":[{"id":"x"}]}`, `field "parts[0].id": expected a 64-bit integer, found "x"`},
		{a, `{"id":1,"idd":1}`, `field "idd": the schema has no such field`},
		{a, `{"id":1,"price":0.001}`, `field "price": the decimal has more than 2 digits after the point`},
		{a, `{"id":1,"price":10000}`, `field "price": the decimal has more than 4 digits before the point`},
		{a, `{"id":1,"day":"monday"}`, `field "day": expected a date such as "2026-01-31", found "monday"`},
		{a, `{"id":1,"note":[]}`, `field "note": expected one of null, string, double, found an array`},
		{a, `{"id":1,}`, `invalid JSON: unexpected '}' at byte 8`},
		{p, `{"next":{"sizes":[1,1e10]}}`, `field "next.sizes[1]": expected sint32, found 1e10`},
		{p, `{"card":"","cash":true}`, `field "cash": "card" of the same oneof is set too`},
		{p, `{"at":"now"}`, `field "at": expected a time such as "2026-01-31T08:30:00Z", found "now"`},
		{j, `{"id":1,"parts":[{}]}`, `field "parts[0].id": it is required, but missing`},
		{j, `{"id":0}`, `field "id": 0 does not satisfy "minimum": 1`},
		{j, `{"id":1,"note":"long"}`, `field "note": "long" does not satisfy "maxLength": 3`},
		{j, `{"id":1,"x":{}}`, `field "x": the schema has no such field`},
	} {
		if _, err := encodeStrictly(c.s, schema.ID{}, "", []byte(c.json)); err == nil || err.Error() != c.want {
			t.Errorf("%s: got %v, want %s", c.json, err, c.want)
		}
	}
}

func TestBadDataIsRefusedInBoundedMemory(t *testing.T) {
	huge := string(binary.AppendVarint(nil, 1<<60))
	doubling := `{"type":"record","name":"R0","fields":[]}`
	for i := 1; i < 50; i++ {
		doubling = fmt.Sprintf(
			`{"type":"record","name":"R%d","fields":[{"name":"a","type":%s},{"name":"b","type":"R%d"}]}`,
			i, doubling, i-1)
	}
	var nested []byte
	for range maxDepth + 1 {
		nested = protowire.AppendBytes(protowire.AppendTag(nil, 100, protowire.BytesType), nested)
	}
	for _, c := range []struct {
		format           schema.Format
		text, data, want string
	}{
		{schema.Avro, orderAvro, "\x02\x02", `field "paid": 2 is not a boolean`},
		{schema.Avro, orderAvro, "\x02\x00\x06", `field "note": the index is 3, but the union has 3 choices`},
		{schema.Avro, orderAvro, "\x02\x00\x02" + huge, `field "note": its length is 1152921504606846976`},
		{schema.Avro, `"string"`, "\x02\xff", "not UTF-8"},
		{schema.Avro, `"int"`, "\x02\x02", "1 bytes follow"},
		{schema.Avro, `"int"`, huge, "out of range"},
		{schema.Avro, `{"type":"array","items":"null"}`, huge, "too many steps"},
		{schema.Avro, `{"type":"array","items":"int"}`, "\x01\x04\x02\x00", "a block states 2 bytes, but has 1"},
		{schema.Avro, doubling, "", "too many steps"},
		{schema.Avro, `{"type":"record","name":"N","fields":[{"name":"n","type":["null","N"]}]}`,
			strings.Repeat("\x02", 1<<20), `field "n.n.n.n.n.n...n.n.n.n.n.n": the data is nested`},
		{schema.Protobuf, orderProto, "\x00\x12" + huge, `field "full_name": the data ends too early`},
		{schema.Protobuf, orderProto, "\x00\x10\x01", `field "full_name": its wire type is 0, but the schema's is 2`},
		{schema.Protobuf, orderProto, "\x00\x1a\x01\x80", `field "sizes": the data ends too early`},
		{schema.Protobuf, orderProto, "\x02\x0a", "no message at the indexes [5]"},
		{schema.Protobuf, orderProto, "\x00" + string(nested), "levels deep"},
		{schema.Protobuf, legacyProto, "\x00\x08\x01\x13\x14", `field "item.name": it is required`},
		{schema.JSON, `{}`, strings.Repeat("[", 1<<20), "levels deep"},
		{schema.JSON, `{"minimum":0.5}`, "1e999999999", "exponent"},
		{schema.JSON, `{"type":"array","anyOf":[{"items":{"$ref":"#"}},{"items":{"$ref":"#"}}]}`,
			strings.Repeat("[", 99) + "1" + strings.Repeat("]", 99), "too many steps"},
	} {
		s, e := compile(t, c.format, c.text), schema.Envelope{Payload: []byte(c.data)}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		err := Validate(s, e)
		_, errJSON := AppendJSON(nil, s, e)
		runtime.ReadMemStats(&after)
		if err == nil || !strings.Contains(err.Error(), c.want) || errJSON == nil && c.format != schema.JSON {
			t.Errorf("%.40q: got %v and %v, want %s", c.data, err, errJSON, c.want)
		}
		if used := after.TotalAlloc - before.TotalAlloc; used > 4<<20 {
			t.Errorf("%.40q: allocated %d bytes", c.data, used)
		}
	}
}

// fuzzDecoding checks that what is valid can be shown, and that what is shown is JSON.
func fuzzDecoding(f *testing.F, s *schema.Schema, seed string, valid func(*testing.T, schema.Envelope)) {
	f.Add(encode(f, s, "", seed).Payload)
	f.Fuzz(func(t *testing.T, data []byte) {
		e := schema.Envelope{Payload: data}
		err := Validate(s, e)
		text, errJSON := AppendJSON(nil, s, e)
		if (err == nil) != (errJSON == nil) || err == nil && !json.Valid(text) {
			t.Fatalf("Validate: %v; AppendJSON: %s, %v", err, text, errJSON)
		}
		if err == nil {
			valid(t, e)
		}
	})
}

func FuzzAvro(f *testing.F) {
	s := compile(f, schema.Avro, orderAvro)
	fuzzDecoding(f, s, orderAvroJSON, func(t *testing.T, e schema.Envelope) {
		if e.Payload = e.Payload[:len(e.Payload)-1]; Validate(s, e) == nil {
			t.Fatal("the data is also valid without its last byte")
		}
	})
}

func FuzzProtobuf(f *testing.F) {
	s := compile(f, schema.Protobuf, orderProto)
	fuzzDecoding(f, s, orderProtoJSON, func(t *testing.T, e schema.Envelope) {
		message, data, _ := s.Message(e)
		if err := proto.Unmarshal(data, dynamicpb.NewMessage(message)); err != nil {
			t.Fatal(err)
		}
	})
}

func FuzzEncode(f *testing.F) {
	schemas := []*schema.Schema{
		compile(f, schema.Avro, orderAvro), compile(f, schema.Protobuf, orderProto),
		compile(f, schema.JSON, orderJSONSchema),
	}
	f.Add([]byte(orderAvroJSON))
	f.Add([]byte(orderProtoJSON))
	f.Add([]byte(`{"id":1,"at":"2026-01-31 08:30:00,5 +0100"}`))
	f.Add([]byte(`{"id":1,"parts":[{"id":2e0,"note":"\u00e9"}]}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		for _, s := range schemas {
			data, _, err := Encoder{Schema: s}.Encode(text)
			if err != nil {
				continue
			}
			e, _ := schema.Parse(schema.Value, data, nil)
			if err := Validate(s, e); err != nil && !errors.Is(err, errTooDeep) || !json.Valid(text) {
				t.Fatalf("%s: encoded as %q: %v", s.Format(), data, err)
			}
		}
	})
}
