package schema

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"

	"github.com/korvet-io/korvet/internal/record"
)

// compile compiles text with references given as pairs of name and text. Each references those before it.
func compile(format Format, text string, references ...string) (*Schema, error) {
	var refs []Reference
	targets := map[string]Definition{}
	for pair := range slices.Chunk(references, 2) {
		targets[pair[0]] = Definition{format, pair[1], slices.Clone(refs)}
		refs = append(refs, Reference{pair[0], pair[0], 1})
	}
	return Compile(context.Background(), Definition{format, text, refs},
		func(_ context.Context, ref Reference) (Definition, error) { return targets[ref.Subject], nil })
}

func mustCompile(t *testing.T, format Format, text string, references ...string) *Schema {
	t.Helper()
	s, err := compile(format, text, references...)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestAvroNamesResolveAcrossReferencesAndCycles(t *testing.T) {
	root := mustCompile(t, Avro, `{"type":"record","name":"Node","namespace":"my-app","aliases":["Old"],"fields":[
		{"name":"next","type":["null","Node"],"default":null},
		{"name":"price","type":"b.Price"},{"name":"currency","type":"a.Currency"}]}`,
		"a.Currency", `{"type":"enum","name":"a.Currency","symbols":["EUR","USD"]}`,
		"b.Price", `{"type":"record","name":"Price","namespace":"b","fields":[{"name":"currency","type":"a.Currency"},
			{"name":"amount","type":{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}}]}`).Avro()
	price := root.Fields[1].Type
	if root.Name != "my-app.Node" || root.Aliases[0] != "my-app.Old" || root.Fields[0].Type.Branches[1] != root {
		t.Errorf("root = %+v", root)
	}
	if amount := price.Fields[1].Type; amount.Logical != "decimal" || amount.Precision != 9 || amount.Scale != 2 {
		t.Errorf("amount = %+v", amount)
	}
	if currency := root.Fields[2].Type; currency != price.Fields[0].Type || currency.Kind != AvroEnum {
		t.Errorf("currency = %+v", currency)
	}
}

const orderProto = `syntax = "proto3"; package shop;
	import "item.proto"; import "google/type/date.proto"; import "google/protobuf/timestamp.proto";
	import "confluent/meta.proto"; import "confluent/type/decimal.proto";
	message First {}
	message Order {
		map<string, Item> items = 1; google.type.Date day = 2; google.protobuf.Timestamp at = 3;
		confluent.type.Decimal total = 4 [(confluent.field_meta) = {params: [{key: "scale", value: "2"}]}];
		message Line { optional int32 n = 1; }
	}`

const itemProto = `syntax = "proto3"; package shop; message Item { string sku = 1; }`

func TestProtobufCompilesFromTextAndFromADescriptor(t *testing.T) {
	fromText := mustCompile(t, Protobuf, orderProto, "item.proto", itemProto)
	data, err := proto.Marshal(protodesc.ToFileDescriptorProto(fromText.Protobuf()))
	if err != nil {
		t.Fatal(err)
	}
	fromDescriptor := mustCompile(t, Protobuf, base64.StdEncoding.EncodeToString(data), "item.proto", itemProto)
	for _, s := range []*Schema{fromText, fromDescriptor} {
		for _, path := range [][]int{{1, 1}, {1, 0}} { // with and without the map's entry
			if m, err := s.MessageAt(path); err != nil || m.FullName() != "shop.Order.Line" {
				t.Errorf("message at %v = %v, %v", path, m, err)
			}
		}
		params := FieldParams(s.Protobuf().Messages().Get(1).Fields().ByName("total"))
		if !maps.Equal(params, map[string]string{"scale": "2"}) {
			t.Errorf("params = %v", params)
		}
		if _, err := s.MessageAt([]int{2}); err == nil {
			t.Error("found a third message")
		}
	}
}

func TestProtobufAcceptsMapsAsJavaPrintsThem(t *testing.T) {
	s := mustCompile(t, Protobuf, `syntax = "proto3"; message M { repeated TagsEntry tags = 1;
		message TagsEntry { option map_entry = true; string key = 1; int32 value = 2; } }`)
	if !s.Protobuf().Messages().Get(0).Fields().Get(0).IsMap() {
		t.Error("tags is not a map")
	}
}

func TestJSONKeepsOrderAndKeywordsAcrossReferences(t *testing.T) {
	s := mustCompile(t, JSON, `{"$id":"https://example.com/s/order.json","properties":{
		"z z":{"type":"integer","connect.type":"int16"},"a":{"$ref":"item.json"},"p":{"pattern":"^(?!x)"}}}`,
		"item.json", `{"properties":{"y":{"type":"string"},"b":true}}`)
	root := s.JSON()
	if got := fmt.Sprint(s.JSONProperties(root), s.JSONProperties(root.Properties["a"].Ref)); got != "[z z a p] [y b]" {
		t.Errorf("properties = %s", got)
	}
	if got := s.JSONKeywords(root.Properties["z z"])["connect.type"]; got != "int16" {
		t.Errorf("connect.type = %v", got)
	}
	if root.Validate(map[string]any{"a": map[string]any{"y": true}}) == nil {
		t.Error("the referenced schema was not applied")
	}
}

func TestInvalidDefinitionsAreRejected(t *testing.T) {
	for _, c := range []struct {
		format     Format
		text, want string
	}{
		{Avro, "", "empty"},
		{Avro, `"Missing"`, "Missing"},
		{Avro, `"` + strings.Repeat("a", MaxSize) + `"`, "limit"},
		{Avro, strings.Repeat("[", MaxDepth+1), "nested"},
		{Protobuf, `syntax = "proto3"; import "go.mod";`, "not among the schema's references"},
		{Protobuf, `syntax = "proto3"; message M { int32 a = 1; int32 b = 1; }`, "same tag"},
		{Protobuf, "garbage", "neither"},
		{Protobuf, "option (a) = " + strings.Repeat("{a:", 1000), "nested"},
		{JSON, `{"$ref":"schema_test.go"}`, "not among the schema's references"},
		{JSON, `{"$ref":"https://other.invalid/a.json"}`, "not among the schema's references"},
		{JSON, `{"type":"thing"}`, "type"},
		{JSON, `{"maximum":1e999999999}`, "exponent"},
		{JSON, `{} {}`, "text follows"},
		{JSON, `{"type":`, "unexpected EOF"},
		{"XML", "<a/>", "unknown schema type"},
	} {
		if _, err := compile(c.format, c.text); !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s %.40q: %v, want %q", c.format, c.text, err, c.want)
		}
	}
}

func TestIDIsFoundInThePayloadOrTheLastHeader(t *testing.T) {
	s := mustCompile(t, Protobuf, orderProto, "item.proto", itemProto)
	line, _ := s.MessageAt([]int{1, 1})
	for _, id := range []ID{{Number: 7}, {GUID: uuid.New()}} {
		prefix := s.AppendIndexes(AppendID(nil, id), line)
		headers := record.AppendHeader([]byte{6}, Value.Header(), AppendID(nil, ID{Number: 1}))
		headers = record.AppendHeader(record.AppendHeader(headers, Value.Header(), prefix), "other", nil)
		for _, r := range []record.Record{
			{Value: append(slices.Clone(prefix), "data"...)}, {Value: []byte("data"), Headers: headers},
		} {
			e, err := Parse(Value, r.Value, r.Headers)
			if err != nil || e.ID != id {
				t.Fatalf("id = %v, %v, want %v", e.ID, err, id)
			}
			if m, payload, err := s.Message(e); err != nil || m != line || string(payload) != "data" {
				t.Errorf("message = %v, %q, %v", m, payload, err)
			}
		}
		if _, err := Parse(Key, []byte("plain text, long enough"), headers); !errors.Is(err, ErrNoID) {
			t.Errorf("key: %v", err)
		}
	}
}

func FuzzParse(f *testing.F) {
	s, err := compile(Protobuf, orderProto, "item.proto", itemProto)
	if err != nil {
		f.Fatal(err)
	}
	f.Add([]byte{0, 0, 0, 0, 1, 4, 2, 2, 8, 1}, []byte(nil))
	f.Add([]byte("data"), record.AppendHeader([]byte{2}, Value.Header(), []byte{0, 0, 0, 0, 1, 0}))
	f.Fuzz(func(t *testing.T, data, headers []byte) {
		e, err := Parse(Value, data, headers)
		if err != nil {
			return
		}
		if _, payload, err := s.Message(e); err == nil && !strings.HasSuffix(string(data), string(payload)) {
			t.Errorf("payload %q is not the end of %q", payload, data)
		}
	})
}

func FuzzCompile(f *testing.F) {
	f.Add(`{"type":"record","name":"A","fields":[{"name":"a","type":["null","A"]}]}`)
	f.Add(`/**/{"type":"record","name":"$","fields":[{"name":"a","type":["int","bytes"],"default":[]}]}//`)
	f.Add(`package a-b.1; message M { optional .a-b.1.M m = 1 [(x) = {y: 1}]; }`)
	f.Add(`{"properties":{"a":{"$ref":"#"}}}`)
	f.Add(itemProto + " /* { */ // [")
	f.Fuzz(func(t *testing.T, text string) {
		for _, format := range []Format{Avro, Protobuf, JSON} {
			s, err := compile(format, text)
			if err != nil && !errors.Is(err, ErrInvalid) {
				t.Errorf("%s: %v", format, err)
			}
			if err == nil && s.Flaw(true) != nil && s.Flaw(false) == nil {
				t.Errorf("%s: only an import is refused: %v", format, s.Flaw(true))
			}
		}
	})
}
