package decode

import (
	"bytes"
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/codec"
)

// sample is a schema with a value in plain JSON. Its id is its position in samples.
type sample struct {
	format      schema.Format
	text, value string
}

var samples = []sample{
	{schema.Avro, `{"type":"record","name":"Trip","fields":[
		{"name":"id","type":"long"}, {"name":"seats","type":"int"}, {"name":"paid","type":"boolean"},
		{"name":"km","type":"float"}, {"name":"fuel","type":"double"}, {"name":"photo","type":"bytes"},
		{"name":"driver","type":["null","string"]}, {"name":"tip","type":["null","int","string"]},
		{"name":"kind","type":{"type":"enum","name":"Kind","symbols":["BUS","TAXI"]}},
		{"name":"plate","type":{"type":"fixed","name":"Plate","size":3}},
		{"name":"fare","type":{"type":"bytes","logicalType":"decimal","precision":6,"scale":2}},
		{"name":"at","type":{"type":"long","logicalType":"timestamp-millis"}},
		{"name":"stops","type":{"type":"array","items":"string"}},
		{"name":"tolls","type":{"type":"map","values":"long"}},
		{"name":"back","type":["null","Trip"]}]}`,
		`{"id":81985529216486895,"seats":-4,"paid":true,"km":2.5,"fuel":0.125,"photo":"AAEC","driver":"Zoë",
		"tip":3,"kind":"TAXI","plate":"QUJD","fare":12.75,"at":"2025-03-01T10:00:00Z","stops":["north","","pier"],
		"tolls":{"bridge":200,"tunnel":-1},"back":null}`},
	{schema.Protobuf, `syntax = "proto3"; import "google/protobuf/timestamp.proto";
		message Trip {
			uint64 id = 1; sint32 seats = 2; bool paid = 3; float km = 4; double fuel = 5; bytes photo = 6;
			string driver = 7; oneof tip { int32 coins = 8; string note = 9; }
			enum Kind { BUS = 0; TAXI = 1; } Kind kind = 10; google.protobuf.Timestamp at = 11;
			repeated fixed32 zones = 12; map<string, int64> tolls = 13; Trip back = 14; }`,
		`{"id":81985529216486895,"seats":-4,"paid":true,"km":2.5,"fuel":0.125,"photo":"AAEC","driver":"Zoë","coins":3,
		"kind":"TAXI","at":"2025-03-01T10:00:00Z","zones":[1,70000],"tolls":{"bridge":200},"back":{"note":"none"}}`},
	{schema.JSON, `{"type":"object","properties":{
		"id":{"type":"integer"},"paid":{"type":"boolean"},"km":{"type":"number"},"driver":{"type":["string","null"]},
		"at":{"type":"string","format":"date-time"},"stops":{"type":"array","items":{"type":"string"}},
		"tolls":{"type":"object","additionalProperties":{"type":"integer"}},"back":{"$ref":"#"}}}`,
		`{"id":81985529216486895,"paid":true,"km":-2.5e+1,"driver":"Zo\u00eb \"Z\"","at":"2025-03-01T10:00:00Z",
		"stops":["north","","pier"],"tolls":{"bridge":200,"tunnel":0},"back":{"paid":false,"driver":null},"x":[{}]}`},
	{schema.Protobuf, `syntax = "proto2";
		message Old { required int32 id = 1; repeated group Leg = 2 { optional string name = 3; repeated int64 at = 4; } }`,
		`{"id":1,"leg":[{"name":"a","at":[1,2]},{}]}`},
	{schema.Avro, `{"type":"record","name":"Link","fields":[{"name":"next","type":["null","Link"]}]}`,
		`{"next":{"next":null}}`},
	{schema.Avro, `{"type":"array","items":{"type":"map","values":"null"}}`, `[{"a":null},{}]`},
}

// sampleRegistry holds the compiled samples.
type sampleRegistry []*schema.Schema

func (r sampleRegistry) Schema(_ context.Context, id schema.ID) (*schema.Schema, error) {
	if id.Number < 0 || int(id.Number) >= len(r) {
		return nil, schema.ErrNotFound
	}
	return r[id.Number], nil
}

// compileSamples returns the samples' schemas, and their values in the wire format.
func compileSamples(t testing.TB) (r sampleRegistry, values [][]byte) {
	for i, sample := range samples {
		s, err := schema.Compile(t.Context(), schema.Definition{Format: sample.format, Text: sample.text}, nil)
		if err != nil {
			t.Fatal(err)
		}
		value, warnings, err := codec.Encoder{Schema: s, ID: schema.ID{Number: int32(i)}}.Encode([]byte(sample.value))
		if err != nil || len(warnings) > 0 {
			t.Fatal(err, warnings)
		}
		r = append(r, s)
		values = append(values, value)
	}
	return r, values
}

// agree reports whether validation accepts a value. If so, the value must decode, unless it needs too many cells.
func agree(t *testing.T, r sampleRegistry, d *Decoder, value []byte) bool {
	t.Helper()
	decoded, err := d.Decode(t.Context(), r, schema.Value, value, nil)
	if err != nil {
		t.Fatal(err)
	}
	if !d.Outcome().Known {
		return false
	}
	envelope, _ := schema.Parse(schema.Value, value, nil)
	if codec.Validate(r[envelope.ID.Number], envelope) != nil {
		return false
	}
	if decoded.Type == nil && !d.Exceeded() {
		t.Fatalf("%q is valid, but has no cells", value)
	}
	return true
}

func FuzzValidValuesDecode(f *testing.F) {
	r, values := compileSamples(f)
	for _, value := range values {
		f.Add(value)
	}
	var d Decoder
	f.Fuzz(func(t *testing.T, value []byte) { agree(t, r, &d, value) })
}

// damage changes, inserts or removes up to three bytes after a value's schema id.
func damage(random *rand.Rand, value []byte) []byte {
	const idSize = 5
	const telling = "\x00\x01\x02\x03\x7f\x80\xff\"\\{}[],:.-+0eEu \n"
	value = slices.Clone(value)
	for n := 1 + random.IntN(3); n > 0 && len(value) > idSize; n-- {
		at := idSize + random.IntN(len(value)-idSize)
		c := telling[random.IntN(len(telling))]
		switch random.IntN(4) {
		case 0:
			value[at] = byte(random.Uint32())
		case 1:
			value[at] = c
		case 2:
			value = slices.Insert(value, at, c)
		default:
			value = slices.Delete(value, at, at+1)
		}
	}
	return value
}

func TestDamagedValuesDecodeIfTheyAreStillValid(t *testing.T) {
	r, values := compileSamples(t)
	random := rand.New(rand.NewPCG(1, 2))
	var d Decoder
	for i, value := range values {
		valid := 0
		for range 5000 {
			if agree(t, r, &d, damage(random, value)) {
				valid++
			}
		}
		if valid == 0 {
			t.Errorf("no variant of sample %d was valid", i)
		}
	}
}

func TestTheDeepestValidValuesDecode(t *testing.T) {
	r, _ := compileSamples(t)
	nested := map[byte]func(depth int) []byte{ // by schema id
		1: func(depth int) (message []byte) {
			for range depth {
				message = protowire.AppendBytes(protowire.AppendTag(nil, 14, protowire.BytesType), message)
			}
			return append([]byte{0}, message...)
		},
		2: func(depth int) []byte {
			return []byte(`{"x":` + strings.Repeat("[", depth) + "1" + strings.Repeat("]", depth) + "}")
		},
		4: func(depth int) []byte { return append(bytes.Repeat([]byte{2}, depth), 0) },
	}
	var d Decoder
	for id, payload := range nested {
		depth := maxDepth - 2
		for agree(t, r, &d, append([]byte{0, 0, 0, 0, id}, payload(depth)...)) {
			depth++
		}
		if depth < maxDepth {
			t.Errorf("sample %d is invalid at a depth of %d", id, depth)
		}
	}
}

func BenchmarkDecodeAndValidate(b *testing.B) {
	r, values := compileSamples(b)
	for i, name := range []string{"avro", "protobuf", "json"} {
		b.Run("decode "+name, func(b *testing.B) {
			var d Decoder
			var source schema.Source = r
			for b.Loop() {
				if v, err := d.Decode(b.Context(), source, schema.Value, values[i], nil); v.Type == nil {
					b.Fatal("no cells", err)
				}
			}
		})
		b.Run("validate "+name, func(b *testing.B) {
			envelope, _ := schema.Parse(schema.Value, values[i], nil)
			for b.Loop() {
				if err := codec.Validate(r[i], envelope); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
