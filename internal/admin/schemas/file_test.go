package schemas

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/schema"
)

const (
	tripAvro  = `{"type":"record","name":"Trip","fields":[]}`
	tripJSON  = `{"type":"object","properties":{"schema":{"type":"string"}}}`
	tripProto = "syntax = \"proto3\";\nmessage Trip {}\n"
)

func TestFilesGiveTheSchemaThatTheyHold(t *testing.T) {
	avro, proto := strconv.Quote(tripAvro), strconv.Quote(tripProto)
	const ownProperty = `{"type":"record","name":"Trip","schema":"public","fields":[]}`
	for _, c := range []struct {
		name, content string
		format        schema.Format
		text          string // empty: the content
	}{
		{"t.avsc", tripAvro, schema.Avro, ""},
		{"t.json", "// Licence\n" + tripAvro, schema.Avro, ""},
		{"t.json", `["null",` + tripAvro + `]`, schema.Avro, ""},
		{"t.json", `{"type":"array","items":` + tripAvro + `}`, schema.Avro, ""},
		{"t.json", `{"type":"enum","name":"E","symbols":["A"]}`, schema.Avro, ""},
		{"t.json", ownProperty, schema.Avro, ""},
		{"t.json", tripJSON, schema.JSON, ""},
		{"t.json", `{"type":"array","items":{"type":"string"}}`, schema.JSON, ""},
		{"t.json", `{"schema":"http://json-schema.org/draft-07/schema#","properties":{}}`, schema.JSON, ""},
		{"t.json", `{"title":"Anything"}`, schema.JSON, ""},
		{"t.json", `{"$defs":{"a":{}}}`, schema.JSON, ""},
		{"t.json", `{"schema":` + avro + `}`, schema.Avro, tripAvro},
		{"t.avsc", `{"subject":"s","version":3,"id":9,"schema":` + avro + `}`, schema.Avro, tripAvro},
		{"-", `{"schema":"\"string\""}`, schema.Avro, `"string"`},
		{"-", `{"schema":` + tripAvro + `}`, schema.Avro, tripAvro},
		{"-", `{"schema":` + strconv.Quote(tripJSON) + `}`, schema.JSON, tripJSON},
		{"-", `{"schemaType":"JSON","schema":"{\"type\":\"string\"}"}`, schema.JSON, `{"type":"string"}`},
		{"t.json", `{"type":"PROTOBUF","id":1,"schema":` + proto + `}`, schema.Protobuf, tripProto},
		{"t.json", `[{"schema":` + proto + `}]`, schema.Protobuf, tripProto},
		{"t.json", avro, schema.Avro, tripAvro},
	} {
		if c.text == "" {
			c.text = c.content
		}
		got, err := File{Name: c.name, Content: []byte(c.content)}.Document(func(w string) { t.Error(w) })
		if err != nil || got.Format != c.format || got.Text != c.text {
			t.Errorf("%s: got %s %q, %v", c.content, got.Format, got.Text, err)
		}
	}
}

func TestAnEnvelopeKeepsItsReferencesAndContract(t *testing.T) {
	const body = `{"schemaType":"AVRO","schema":"\"Stop\"","references":[{"name":"Stop","subject":"stops","version":2}],` +
		`"metadata":{"properties":{"owner":"ops"}},"ruleSet":{"encodingRules":[{"name":"seal"}]}}`
	d, err := File{Name: "-", Content: []byte(body)}.Document(nil)
	sent, _ := json.Marshal(d)
	if err != nil || string(sent) != body {
		t.Errorf("got %s, %v", sent, err)
	}
}

func TestOtherJSONIsNoSchema(t *testing.T) {
	for _, c := range []struct {
		content string
		stated  schema.Format
		want    string
	}{
		{`{"id":1,"title":"Oslo"}`, "", `accepts every value, because it has no constraint and "id"`},
		{`{"protocol":"Trips","types":[]}`, "", "accepts every value"},
		{`{"id":1}`, schema.JSON, "warning: as a JSON Schema the file accepts every value"},
		{`{"schema":{"type":"struct"},"payload":{}}`, "", "Kafka Connect"},
		{`[{"schema":"1"},{"schema":"2"}]`, "", "lists 2 schemas"},
		{`{"schemaType":"JSON","schema":"{}"}`, schema.Avro, "is of type JSON"},
		{`{"schemaType":"XML","schema":"{}"}`, "", "unknown schema type"},
		{`{"schema":"{}","references":{}}`, "", "references"},
	} {
		warning := ""
		_, err := File{Name: "t.json", Content: []byte(c.content), Format: c.stated}.Document(func(w string) {
			warning = "warning: " + w
		})
		if got := fmt.Sprint(warning, err); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %s", c.content, got, c.want)
		}
	}
}

func TestSyntaxErrorsCountTheLinesOfComments(t *testing.T) {
	d := Document{Format: schema.Avro, Text: "/* a\nb */\n{\"doc\": \"http://x\",\n}"}
	if err := d.SyntaxError(); !strings.Contains(fmt.Sprint(err), "line 4") {
		t.Error(err)
	}
}

func FuzzFile(f *testing.F) {
	f.Add(`{"schema":` + strconv.Quote(tripAvro) + `}`)
	f.Add("/* a */" + tripAvro)
	f.Fuzz(func(t *testing.T, content string) {
		d, err := File{Name: "t.json", Content: []byte(content)}.Document(func(string) {})
		if err == nil && d.Format == "" {
			t.Error("no format")
		}
		_ = d.SyntaxError() // it must not panic
	})
}
