package codec

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/schema"
)

func TestTemplatesCanBeEncoded(t *testing.T) {
	now := time.Date(2026, 3, 4, 5, 6, 7, 8, time.UTC)
	for _, c := range []struct {
		format     schema.Format
		text, want string
	}{
		{schema.Avro, orderAvro, `"at": "2026-03-04T05:06:07Z"`},
		{schema.Avro, `{"type":"record","name":"N","fields":[{"name":"next","type":["N","null"]}]}`, `"next": null`},
		{schema.Avro, `{"type":"record","name":"N","fields":[{"name":"edges","type":{"type":"array","items":
			{"type":"record","name":"E","fields":[{"name":"to","type":"N"}]}}},{"name":"up","type":["null","E"]}]}`,
			"\"edges\": [],\n  \"up\": null"},
		{schema.Avro, `"string"`, `""`},
		{schema.Protobuf, orderProto, `"state": "NEW"`},
		{schema.Protobuf, legacyProto, `"name": ""`},
		{schema.JSON, orderJSONSchema, `"id": 1`},
		{schema.JSON, `{"properties":{"self":{"$ref":"#"},"day":{"type":["null","string"],"format":"date"},
			"size":{"enum":[9007199254740993]}}}`, "\"day\": \"2026-03-04\",\n  \"size\": 9007199254740993"},
	} {
		s := compile(t, c.format, c.text)
		template := MessageTemplate(s, "", now)
		if _, err := encodeStrictly(s, schema.ID{Number: 1}, "", []byte(template)); err != nil ||
			!strings.Contains(template, c.want) {
			t.Errorf("%v, want %s in:\n%s", err, c.want, template)
		}
	}
}

func TestTemplatesMeetTheConstraintsOfJSONSchemas(t *testing.T) {
	const base = `"definitions":{"b":{"properties":{"id":{"type":"integer"}},"required":["id"]}}`
	for _, c := range []struct{ text, want string }{
		{`{"type":"string","minLength":2}`, `"xx"`},
		{`{"type":"string","default":null}`, `""`},
		{`{"type":"string","format":"email"}`, `"name@example.com"`},
		{`{"type":"string","format":"time"}`, `"00:00:00Z"`},
		{`{"type":"string","format":"uuid"}`, `"00000000-0000-0000-0000-000000000000"`},
		{`{"type":"string","pattern":"^[A-Z]{3}$","examples":["EUR"]}`, `"EUR"`},
		{`{"type":"number","minimum":0.01}`, `0.01`},
		{`{"type":"number","minimum":-90,"maximum":90}`, `0`},
		{`{"type":"number","exclusiveMinimum":0,"exclusiveMaximum":1}`, `0.5`},
		{`{"type":"integer","exclusiveMinimum":0,"maximum":1}`, `1`},
		{`{"type":"integer","exclusiveMinimum":0,"multipleOf":5}`, `5`},
		{`{"type":"integer","exclusiveMaximum":0}`, `-1`},
		{`{"type":"array","minItems":2,"items":{"type":"boolean"}}`, `[false,false]`},
		{`{"properties":{"old":false,"edge":{"properties":{"to":{"$ref":"#"}},"required":["to"]}}}`, `{}`},
		{`{"properties":{"next":{"anyOf":[{"$ref":"#"},{"type":"null"}]}},"required":["next"]}`, `{"next":null}`},
		{`{` + base + `,"allOf":[{"$ref":"#/definitions/b"},{"properties":{"owner":{"$ref":"#/definitions/b"}}}]}`,
			`{"id":0,"owner":{"id":0}}`},
	} {
		s := compile(t, schema.JSON, c.text)
		template := MessageTemplate(s, "", time.Unix(0, 0))
		got := strings.Join(strings.Fields(template), "")

		_, err := encodeStrictly(s, schema.ID{Number: 1}, "", []byte(template))
		if err != nil || got != c.want {
			t.Errorf("%s: %s (%v), want %s", c.text, got, err, c.want)
		}
	}
}

func TestTemplateOfAnExponentialSchemaIsEmpty(t *testing.T) {
	text := `{"type":"record","name":"R0","fields":[{"name":"a","type":"int"}]}`
	for i := 1; i < 14; i++ {
		text = fmt.Sprintf(`{"type":"record","name":"R%d","fields":[{"name":"a","type":%s},{"name":"b","type":"R%[3]d"},
			{"name":"c","type":"R%[3]d"},{"name":"d","type":"R%[3]d"}]}`, i, text, i-1)
	}
	if template := MessageTemplate(compile(t, schema.Avro, text), "", time.Now()); template != "" {
		t.Errorf("a template of %d bytes", len(template))
	}
}
