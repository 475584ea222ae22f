package readers_test

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/korvet-io/korvet/internal/schema"
)

// object is a row or a struct, in the form of python/nested.py.
type object = map[string]any

// The schemas have two versions. The second has long in place of INT and double in place of FLOAT, and the fields
// between < and >.
const (
	avroOrders = `{"type":"record","name":"Order","fields":[
		{"name":"n","type":"INT"},{"name":"ratio","type":"FLOAT"},
		{"name":"ref","type":{"type":"string","logicalType":"uuid"}},
		{"name":"price","type":{"type":"bytes","logicalType":"decimal","precision":10,"scale":2}},
		{"name":"big","type":{"type":"bytes","logicalType":"decimal","precision":20,"scale":0}},
		{"name":"day","type":{"type":"int","logicalType":"date"}},
		{"name":"at","type":{"type":"long","logicalType":"timestamp-micros"}},
		{"name":"tags","type":{"type":"array","items":"string"}},
		{"name":"attrs","type":{"type":"map","values":"INT"}},
		{"name":"items","type":{"type":"array","items":{"type":"record","name":"Item","fields":[
			{"name":"sku","type":"string"},{"name":"qty","type":"INT"}<,{"name":"color","type":["null","string"],"default":null}>]}}},
		{"name":"buyer","default":null,"type":["null",{"type":"record","name":"Buyer","fields":[
			{"name":"name","type":"string"},<{"name":"city","type":["null","string"],"default":null},>{"name":"visits","type":"INT"},
			{"name":"ref","type":{"type":"string","logicalType":"uuid"}}]}]}
		<,{"name":"note","type":["null","string"],"default":null}>]}`
	protobufOrders = `syntax = "proto3"; import "google/protobuf/timestamp.proto"; import "google/type/date.proto";
		message Item { string sku = 1; INT qty = 2; <string color = 3;> }
		message Order {
			message Buyer { string name = 1; INT visits = 2; string ref = 3; <string city = 4;> }
			INT n = 1; uint64 big = 2; google.type.Date day = 3; google.protobuf.Timestamp at = 4;
			repeated string tags = 5; map[string, INT] attrs = 6; repeated Item items = 7; Buyer buyer = 8; <string note = 9;>
		}`
	jsonOrders = `{"title":"Order","type":"object","additionalProperties":false,"properties":{
		"n":{"type":"integer"},"ratio":{"type":"number"},"ref":{"type":"string","format":"uuid"},
		"day":{"type":"string","format":"date"},"at":{"type":"string","format":"date-time"},
		"tags":{"type":"array","items":{"type":"string"}},"attrs":{"type":"object","additionalProperties":{"type":"integer"}},
		"items":{"type":"array","items":{"type":"object","additionalProperties":false,"properties":{
			"sku":{"type":"string"},"qty":{"type":"integer"}<,"color":{"type":"string"}>}}},
		"buyer":{"type":"object","additionalProperties":false,"properties":{
			"name":{"type":"string"},<"city":{"type":"string"},>"visits":{"type":"integer"},"ref":{"type":"string","format":"uuid"}}}
		<,"note":{"type":"string"}>}}`
)

// orders is a topic of one partition, and the rows that its table must have.
type orders struct {
	topic  string
	format schema.Format
	schema string
	lacks  []string // the fields that the format has no type for
	rows   []object

	repeats int // how many rows in turn have the same values; 0 means one
}

func (o *orders) schemaText(evolved bool) string {
	text, names := o.schema, []string{"INT", "long", "FLOAT", "double", "<", "", ">", ""}
	if !evolved {
		names[1], names[3] = "int", "float"
		for strings.Contains(text, "<") {
			text = text[:strings.Index(text, "<")] + text[strings.Index(text, ">")+1:]
		}
	}
	if o.format == schema.Protobuf {
		names[1] = map[bool]string{false: "int32", true: "int64"}[evolved]
		names = append(names, "[", "<", "]", ">")
	}
	return strings.NewReplacer(names...).Replace(text)
}

// order is the row at an offset. Most values rise with it, so that engines can skip files by their bounds.
func order(i int, evolved bool) object {
	at := time.Date(1969, 12, 1+i, 1, 2, 3, 1000*i, time.UTC)
	ref, n := uuid.NewSHA1(uuid.Nil, []byte{byte(i)}).String(), i-30
	buyer := object{"name": fmt.Sprint("Zoë ", 100+i), "visits": n, "ref": ref}
	row := object{
		"n": n, "ratio": float64(n) + 0.25, "ref": ref, "price": fmt.Sprintf("%d.50", 7*n), "big": fmt.Sprint(uint64(i) << 57),
		"day": at.Format(time.DateOnly), "at": at.Format("2006-01-02T15:04:05.000000"),
	}
	tags, attrs, items := []any{}, object{}, []any{}
	for k := range i % 3 {
		item := object{"sku": fmt.Sprint("A-", k), "qty": i + k}
		if evolved {
			item["color"] = "red"
		}
		tags, attrs[fmt.Sprint("k", k)], items = append(tags, fmt.Sprint("t", i+k)), n, append(items, item)
	}
	row["tags"], row["attrs"], row["items"] = tags, attrs, items
	if evolved {
		row["n"], row["note"], buyer["visits"], buyer["city"] = n<<33, fmt.Sprint("note ", i), n<<33, []string{"Oslo", "Rome"}[i%2]
	}
	if i%7 != 3 {
		row["buyer"] = buyer
	}
	return row
}

// next adds n rows, and returns them as the serializer takes them.
func (o *orders) next(n int, evolved bool) (inputs []object) {
	for range n {
		row := order(len(o.rows)/max(o.repeats, 1), evolved)
		for _, name := range o.lacks {
			delete(row, name)
		}
		input := maps.Clone(row)
		if o.format != schema.Avro {
			input["at"] = fmt.Sprint(row["at"], "Z")
		}
		if o.format == schema.Protobuf {
			day, _ := time.Parse(time.DateOnly, row["day"].(string))
			input["day"] = object{"year": day.Year(), "month": day.Month(), "day": day.Day()}
		}
		row["offset"] = len(o.rows)
		o.rows, inputs = append(o.rows, row), append(inputs, input)
	}
	return inputs
}

func must[T any](value T, err error) func(testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return value
	}
}

func protobufFile(t *testing.T, text string) protoreflect.FileDescriptor {
	return must(schema.Compile(t.Context(), schema.Definition{Format: schema.Protobuf, Text: text}, nil))(t).Protobuf()
}

// registryURL is where serializers register schemas.
func (w *world) registryURL() string { return w.broker.URL("") }

// serializeInPython produces n rows to each topic with confluent-kafka.
func (w *world) serializeInPython(topics []*orders, n int, evolved bool) {
	t, jobs := w.t, []object{}
	for _, o := range topics {
		text := o.schemaText(evolved)
		if o.format == schema.Protobuf {
			file := protodesc.ToFileDescriptorProto(protobufFile(t, text))
			text = base64.StdEncoding.EncodeToString(must(proto.Marshal(file))(t))
		}
		jobs = append(jobs, object{"topic": o.topic, "format": o.format, "schema": text, "rows": o.next(n, evolved)})
	}
	python := filepath.Join(install(t, "serializers"), "python", "bin", "python")
	cmd := exec.CommandContext(t.Context(), python, "-B", "python/serialize.py", w.broker.Addr, w.registryURL())
	cmd.Stdin = bytes.NewReader(must(json.Marshal(jobs))(t))
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("serialize.py: %v\n%s", err, out)
	}
}

// register adds a schema to a topic's subject with franz-go, and returns its id.
func (w *world) register(topic string, typ sr.SchemaType, text string) int {
	client := must(sr.NewClient(sr.URLs(w.registryURL())))(w.t)
	return must(client.RegisterSchema(w.t.Context(), topic+"-value", sr.Schema{Schema: text, Type: typ}, -1, -1))(w.t)
}

// serializeInGo produces n rows of the first version of a JSON or Protobuf schema with franz-go.
func (w *world) serializeInGo(o *orders, n int) {
	t, text := w.t, o.schemaText(false)
	var serde sr.Serde
	if o.format == schema.JSON {
		serde.Register(w.register(o.topic, sr.TypeJSON, text), object{}, sr.EncodeFn(json.Marshal))
	} else {
		descriptor := protobufFile(t, text).Messages().ByName("Order")
		encode := func(v any) ([]byte, error) {
			message := dynamicpb.NewMessage(descriptor)
			if err := protojson.Unmarshal(must(json.Marshal(v))(t), message); err != nil {
				return nil, err
			}
			return proto.Marshal(message)
		}
		serde.Register(w.register(o.topic, sr.TypeProtobuf, text), object{}, sr.Index(descriptor.Index()), sr.EncodeFn(encode))
	}
	for _, input := range o.next(n, false) {
		w.send(&kgo.Record{Topic: o.topic, Value: must(serde.Encode(input))(t)})
	}
}

func (w *world) send(r *kgo.Record) { must(w.client.ProduceSync(w.t.Context(), r).First())(w.t) }
