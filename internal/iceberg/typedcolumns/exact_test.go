package typedcolumns

import (
	"bytes"
	"encoding/json"
	"math/big"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/schema"
)

// withoutValue returns a record's row after its value is dropped, or nil if it must keep it.
func withoutValue(t testing.TB, s *Set, r *registry, value []byte) *datafile.Row {
	t.Helper()
	sh := s.Shredder()
	cells, _, err := sh.Split(t.Context(), r, &record.Record{Value: value})
	if err != nil {
		t.Fatal(err)
	}
	if !sh.HoldsValue() {
		return nil
	}
	return &datafile.Row{Record: record.Record{Value: []byte{}}, Cells: slices.Clone(cells)}
}

func storedOf(s *Set) *Stored {
	schema, _ := table(s)
	return NewStored(schema)
}

func expectHeld(t *testing.T, s *Set, r *registry, prefix []byte, want map[string]bool) {
	t.Helper()
	for value, held := range want {
		if got := withoutValue(t, s, r, append(slices.Clone(prefix), value...)) != nil; got != held {
			t.Errorf("%q: held is %t with the columns %s", value, got, s)
		}
	}
}

func TestColumnsHoldJSONOnlyIfNothingIsLost(t *testing.T) {
	s := newSet(Format{})
	s.Declare(byName(map[string]string{
		"at": "timestamp", "day": "date", "price": "decimal(9,2)", "id": "long", "code": "string", "o.a": "long",
	}))
	first := `{"at":1,"n":1,"x":0.5,"s":"a","b":true,"o":{"a":1,"k":1},"op":"c","after":{},"schema":{},"payload":{}}`
	s = learned(t, s, nil, &record.Record{Value: []byte(first)})

	expectHeld(t, s, &registry{}, nil, map[string]bool{
		` {"n":-3, "x":12.50,"s":"\u00e9","b":false,"o":{"a":1,"k":1}} `: true,

		`{"n":2,"x":1e3,"s":""}`: true, `{"n":9007199254740993}`: true, `{"x":0.30000000000000004}`: true,
		`{"n":1,"s":null,"never":null}`: true, `{"op":"add","payload":{}}`: true,
		`{"at":"2026-03-01T00:00:00.120Z"}`: true, `{"at":1772323200000}`: true, `{"day":"2026-03-01"}`: true,
		`{"price":"12.50"}`: true,

		``: false, `{}`: false, `{"n":null}`: false, `[1]`: false, `{"n":1} x`: false, `{"n":1,"other":1}`: false,
		`{"n":1,"n":2}`: false, `{"n":1,"\u006e":1}`: false, `{"s":"a","n":1,"n":null}`: false,
		`{"x":0.12345678901234567890}`: false, `{"x":1e-999}`: false, `{"n":1.00000000000000000001}`: false,
		`{"n":1,"x":9007199254740993}`: false, `{"n":1,"x":NaN}`: false, `{"n":1,"x":""}`: false,
		`{"s":1}`: false, `{"s":{}}`: false, `{"code":7}`: false, `{"id":"7"}`: false, `{"n":1,"price":0.125}`: false,
		"{\"n\":1,\"s\":\"\xff\"}": false, "{\"n\":1,\"\xff\":1}": false, `{"n":1,"s":"\ud800"}`: false,
		`{"at":"2026-03-01T00:00:00.1234567Z"}`: false, `{"at":"2026-03-01T00:00:00+01:00"}`: false,
		`{"at":1.00001}`: false, `{"at":"1.00001"}`: false, `{"day":"2026-03-01T08:00:00Z"}`: false,
		`{"o.a":1,"o":{"a":2}}`: false, `{"op":"c","after":{}}`: false, `{"schema":{},"payload":{}}`: false,
		"\x00\x00\x00\x00\x07{\"n\":1}": false,
	})
}

func TestColumnsHoldRecordsWithSchemasOnlyIfNothingIsLost(t *testing.T) {
	datum := func(parts ...any) string { return string(avro(nil, parts...)) }
	for _, c := range []struct {
		format         schema.Format
		text, ordinary string
		lossy          []string
	}{
		{
			schema.Avro,
			avroRecord(`{"name":"s","type":"string"},{"name":"at","type":{"type":"long","logicalType":"timestamp-nanos"}},
				{"name":"m","type":{"type":"map","values":"long"}},{"name":"u","type":["null","long","string"]},
				{"name":"next","type":["null","R"]}`),
			datum("a", 1000, 1, "k", 1, 0, 0, 0),
			[]string{
				datum("a", 0, 0, 2, "x", 0), // a branch of a union
				datum("a", 1001, 0, 0, 0), datum("\xff", 0, 0, 0, 0), datum("a", 0, 2, "k", 1, "k", 2, 0, 0, 0),
				datum("a", 0, 0, 0, 0, 0), datum("a", 0, 0, 0, 1, "b", 0, 0, 0, 0),
			},
		},
		{
			schema.Protobuf,
			`syntax = "proto3"; import "google/protobuf/timestamp.proto";
			message M { int32 n = 1; google.protobuf.Timestamp at = 2; oneof o { bool a = 3; bool b = 4; }
				repeated int32 list = 5; }`,
			"\x00\x08\x07\x12\x02\x08\x01\x18\x01\x28\x01\x28\x02",
			[]string{
				"\x00\x08\x07\x48\x01", "\x00\x12\x02\x48\x01", "\x00\x12\x02\x10\x01", "\x00\x08\x07\x08\x06",
				"\x00\x18\x01\x20\x01", "\x00\x08\x80\x80\x80\x80\x80\x01", "\x00\x18\x02",
			},
		},
		{
			schema.JSON,
			`{"type":"object","properties":{"x":{"type":"number"},"at":{"type":"string","format":"date-time"},
				"m":{"type":"object","additionalProperties":{"type":"integer"}},
				"list":{"type":"array","items":{"type":"object","properties":{"s":{"type":"string"}}}}}}`,
			`{"x":1.10,"at":"2026-03-01T00:00:00Z","m":{"k":1},"list":[{"s":"a"},null]}`,
			[]string{
				`{"x":1,"extra":1}`, `{"list":[{"s":"a","extra":1}]}`, `{"list":[{"s":"a","s":"b"}]}`, `{"list":[{"s":1}]}`,
				`{"x":9007199254740993}`, `{"x":"1"}`, `{"at":"2026-03-01T00:00:00-05:00"}`, `{"m":{"k":1,"k":1}}`,
			},
		},
	} {
		r := &registry{}
		prefix := r.add(t, c.format, c.text)
		s := learned(t, newSet(Format{}), r, &record.Record{Value: append(prefix, c.ordinary...)})

		want := map[string]bool{c.ordinary: true}
		for _, value := range c.lossy {
			want[value] = false
		}
		expectHeld(t, s, r, prefix, want)
		expectHeld(t, s, &registry{}, prefix, map[string]bool{c.ordinary: false})
	}
}

func TestEnvelopesEventsAndFieldsBeyondTheLimitsAreNotHeld(t *testing.T) {
	r := &registry{}
	long := avroRecord(`{"name":"n","type":"int"},{"name":"` + strings.Repeat("x", 2000) + `","type":"int"}`)
	nested := `{"type":"record","name":"Outer","fields":[{"name":"inner","type":` + long + `}]}`
	for value, format := range map[string]Format{
		`{"schema":{"type":"struct","fields":[{"field":"n","type":"int32"}]},"payload":{"n":1}}`: {},

		`{"op":"u","before":{"n":1},"after":{"n":2}}`:     {Debezium: true},
		string(avro(r.add(t, schema.Avro, long), 1, 2)):   {},
		string(avro(r.add(t, schema.Avro, nested), 1, 2)): {},
	} {
		s := learned(t, newSet(format), r, &record.Record{Value: []byte(value)})
		if len(s.Columns()) == 0 || withoutValue(t, s, r, []byte(value)) != nil {
			t.Errorf("%q is held by the columns %s", value, s)
		}
	}
}

func TestNestedCellsFillTheColumnsThatReplaceThem(t *testing.T) {
	version := func(typ string) string {
		return avroRecord(`{"name":"user","type":{"type":"record","name":"U","fields":[{"name":"n","type":"` + typ + `"},
			{"name":"N","type":{"type":"array","items":"` + typ + `"}},{"name":"m","type":{"type":"map","values":"int"}}]}}`)
	}
	r := &registry{}
	old := &record.Record{Value: avro(r.add(t, schema.Avro, version("long")), 7, 2, 8, 9, 0, 1, "k", 1, 0)}
	s := learned(t, newSet(Format{}), r, old)
	row, cells := withoutValue(t, s, r, old.Value), storedOf(s)
	if got := string(cells.AppendJSON(nil, row)); got != `{"user":{"n":7,"N":[8,9],"m":{"k":1}}}` {
		t.Errorf("searches see %s", got)
	}

	s.Declare(byName(map[string]string{"user.m.k": "double"}))
	s = learned(t, s, r, &record.Record{Value: avro(r.add(t, schema.Avro, version("string")), "a", 0, 0)})
	want, _, _ := s.Shredder().Split(t.Context(), r, old)
	got, err := s.Shredder().SplitRow(t.Context(), r, cells, row)
	if err != nil {
		t.Fatal(err)
	}
	for i, c := range s.Shredder().Typed() {
		if !got[i].Valid || !c.Same(&got[i], &want[i]) {
			t.Errorf("%s is %+v, want %+v", c.Name, got[i], want[i])
		}
	}
}

func TestDatesAreRespelledAtAnyDepth(t *testing.T) {
	r := &registry{}
	prefix := r.add(t, schema.Avro, avroRecord(`{"name":"n","type":"int"},
		{"name":"user","type":{"type":"record","name":"U","fields":[{"name":"born","type":{"type":"int","logicalType":"date"}}]}},
		{"name":"friends","type":{"type":"array","items":"U"}}`))
	s := learned(t, newSet(Format{}), r, &record.Record{Value: avro(prefix, 1, 2, 0)})
	if got := storedOf(s).Respelled(); !slices.Equal(got, []string{"born", "friends"}) {
		t.Errorf("the names are %q", got)
	}
}

// fieldsOf reads an object with the standard library, without its nulls and with its own numbers as exact fractions.
func fieldsOf(object []byte) (fields map[string]any, err error) {
	d := json.NewDecoder(bytes.NewReader(object))
	d.UseNumber()
	err = d.Decode(&fields)

	for name, value := range fields {
		switch value := value.(type) {
		case nil:
			delete(fields, name)
		case json.Number:
			exact, ok := new(big.Rat).SetString(string(value))
			if !ok { // a zero with a huge exponent
				exact = new(big.Rat)
			}
			fields[name] = json.Number(exact.String())
		}
	}
	return fields, err
}

func FuzzHeldCellsHaveEveryField(f *testing.F) {
	f.Add([]byte(`{"a":1.50,"b":"\u00e9","c":[1,{"d":null}],"e":null,"f":-12e3,"g":true}`))
	f.Add([]byte(`{"a":0.1000000000000000055,"a":1}`))
	f.Add([]byte(`{"schema 1: x":1}`))
	f.Fuzz(func(t *testing.T, value []byte) {
		s := learned(t, newSet(Format{}), nil, &record.Record{Value: value})
		row := withoutValue(t, s, nil, value)
		want, err := fieldsOf(value)
		if row == nil || err != nil {
			return
		}

		text := storedOf(s).AppendJSON(nil, row)
		got, err := fieldsOf(text)
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q has become %q (%v)", value, text, err)
		}
	})
}
