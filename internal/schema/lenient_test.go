package schema

import (
	"fmt"
	"maps"
	"reflect"
	"testing"
)

func TestConfluentsOptionsNeedNoImport(t *testing.T) {
	for _, head := range []string{"", "package io.confluent.demo;", "package shop-db.2024.orders;"} {
		s := mustCompile(t, Protobuf, `syntax = "proto3"; `+head+` option (team) = "x";
			message Row { option (confluent.message_meta).doc = "a-b.c"; option (table) = {name: "rows" size: 1.e3};
				int32 floor = 1 [(mask.it) = -1, (confluent.field_meta) = {params: [{key: "connect.type", value: "int8"}]}];
				string user_id = 2; string userId = 3; }`)
		params := FieldParams(s.Protobuf().Messages().Get(0).Fields().Get(0))
		if !maps.Equal(params, map[string]string{"connect.type": "int8"}) {
			t.Errorf("%s: params = %v", head, params)
		}
	}
}

func TestProtobufThatCannotBeDecodedIsStillRefused(t *testing.T) {
	for _, text := range []string{
		`message M { optional int32 a = 1 [default = "x"]; }`,
		`syntax = "proto3"; message M { Missing a = 1; }`,
		`syntax = "proto3"; message M { int32 a-b = 1; }`,
		`syntax = "proto3"; enum E { A = 1; }`,
		`syntax = "proto3"; import "default";`,
	} {
		if _, err := compile(Protobuf, text); err == nil {
			t.Errorf("accepted %s", text)
		}
	}
}

func TestIndexesCountWhatTheSchemaSpells(t *testing.T) {
	const rest = `message A { string s = 1; } message B { int64 n = 1; message C {} } }`
	asMap := mustCompile(t, Protobuf, `syntax = "proto3"; message M { map<string, bool> m = 1; `+rest)
	asEntry := mustCompile(t, Protobuf, `syntax = "proto3"; message M { repeated mEntry m = 1;
		message mEntry { option map_entry = true; string key = 1; bool value = 2; } `+rest)
	text, number := []byte{0x0a, 1, 'x'}, []byte{0x08, 1}
	for _, c := range []struct {
		schema  *Schema
		indexes []int
		data    []byte
		want    string
		own     bool // korvet writes these indexes too
	}{
		{asMap, []int{0, 0}, text, "M.A", true},
		{asMap, []int{0, 1}, nil, "M.B", true},
		{asMap, []int{0, 1, 0}, nil, "M.B.C", true},
		{asMap, []int{0, 1}, text, "M.A", false},
		{asMap, []int{0, 2}, number, "M.B", false},
		{asEntry, []int{0, 1}, nil, "M.A", true},
		{asEntry, []int{0, 2, 0}, nil, "M.B.C", true},
		{asEntry, []int{0, 0}, text, "M.A", false},
		{asEntry, []int{0, 1}, number, "M.B", false},
		{asEntry, []int{0, 1, 0}, nil, "M.B.C", false},
	} {
		prefix := []byte{byte(2 * len(c.indexes))}
		for _, index := range c.indexes {
			prefix = append(prefix, byte(2*index))
		}
		m, _, err := c.schema.Message(Envelope{Payload: append(prefix, c.data...)})
		if err != nil || string(m.FullName()) != c.want {
			t.Fatalf("%v with %q is %v, %v; want %s", c.indexes, c.data, m, err, c.want)
		}
		if written := c.schema.AppendIndexes(nil, m); (string(written) == string(prefix)) != c.own {
			t.Errorf("the indexes of %s are %v", c.want, written)
		}
	}
}

func TestInvalidAvroAnnotationsLeaveTheValidOnes(t *testing.T) {
	fields := []string{
		`"type":{"type":"bytes","logicalType":"decimal","precision":7,"scale":3},"default":"\u00ff"`,
		`"type":["null","float"],"default":1.5,"aliases":["old"]`,
		`"type":{"type":"map","values":{"type":"array","items":"long"}},"default":{"k":[1]}`,
		`"type":{"type":"record","name":"P","fields":[{"name":"x","type":"int"}]},"default":{"x":2}`,
		`"type":{"type":"enum","name":"E","symbols":["A"]},"default":"A"`,
	}
	text := `{"type":"record","name":"R","fields":[`
	for i, field := range fields {
		text += fmt.Sprintf(`{"name":"f%d",%s},`, i, field)
	}
	valid := mustCompile(t, Avro, text+`{"name":"z","type":"int"}]}`).Avro()
	repaired := mustCompile(t, Avro, text+`{"name":"z","default":null,
		"type":{"type":"bytes","logicalType":"decimal","precision":64,"scale":127,"connect.name":"n"}}]}`).Avro()
	for i := range fields {
		want, got := valid.Fields[i], repaired.Fields[i]
		same := reflect.DeepEqual(want.Default, got.Default) && reflect.DeepEqual(want.Aliases, got.Aliases)
		if !same || !got.HasDefault || got.Type.Logical != want.Type.Logical || got.Type.Scale != want.Type.Scale {
			t.Errorf("got %#v, want %#v", got, want)
		}
	}
	last := repaired.Fields[len(fields)]
	if last.Type.Logical != "" || last.Type.Props["connect.name"] != "n" || !last.HasDefault || last.Default != (unfitDefault{}) {
		t.Errorf("got %+v of type %+v", last, last.Type)
	}
}
