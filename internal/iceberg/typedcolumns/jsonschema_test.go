package typedcolumns

import (
	"testing"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/schema"
)

// impliedTypes has subschemas, each with a value and the result of columnC.
var impliedTypes = [][3]string{
	{`{"type":["null","integer"]}`, `1`, `long 1`},
	{`{"type":["integer","number"]}`, `1.5`, `double 1.5`},
	{`{"type":["integer","string"]}`, `1`, `string "1"`},
	{`{}`, `1`, `string "1"`},
	{`true`, `[1]`, `string "[1]"`},

	{`{"enum":[1,2,null]}`, `2`, `long 2`},
	{`{"enum":[1,2.5]}`, `2.5`, `double 2.5`},
	{`{"enum":["a","b"]}`, `"a"`, `string "a"`},
	{`{"enum":[1,"b"]}`, `1`, `string "1"`},
	{`{"const":true}`, `true`, `boolean true`},
	{`{"type":"number","enum":[1,2]}`, `2`, `double 2`},
	{`{"type":["integer","string"],"enum":[1,2]}`, `2`, `long 2`},
	{`{"oneOf":[{"const":1},{"const":2},false]}`, `2`, `long 2`},
	{`{"anyOf":[{"type":"integer"},{"const":"auto"}]}`, `"auto"`, `string "auto"`},
	{`{"anyOf":[{"type":"integer"},{"const":0.5}]}`, `0.5`, `double 0.5`},
	{`{"anyOf":[{"type":"array"},{"const":"all"}]}`, `"all"`, `string "all"`},
	{`{"anyOf":[{"properties":{"a":{}}},{"const":false}]}`, `false`, `string "false"`},

	{`{"$ref":"#/$defs/n"}`, `1`, `long 1`},
	{`{"$dynamicRef":"#n"}`, `1`, `long 1`},
	{`{"allOf":[{"type":["integer","string"]},{"$ref":"#/$defs/n"}]}`, `1`, `long 1`},
	{`{"if":{"minimum":0},"then":{"type":"integer"},"else":{"type":"number"}}`, `-0.5`, `double -0.5`},
	{`{"not":{"type":"integer"}}`, `0.5`, `string "0.5"`},
	{`{"minimum":0}`, `0.5`, `double 0.5`},
	{`{"minimum":0,"maxLength":3}`, `0.5`, `string "0.5"`},

	{`{"format":"date"}`, `"2026-01-02"`, `date "2026-01-02"`},
	{`{"$ref":"#/$defs/s","format":"uuid"}`, `"` + someUUID + `"`, `uuid "` + someUUID + `"`},
	{`{"allOf":[{"type":"string"},{"type":"string","format":"date"}]}`, `"2026-01-02"`, `date "2026-01-02"`},
	{`{"anyOf":[{"type":"string"},{"type":"string","format":"date"}]}`, `"soon"`, `string "soon"`},
	{`{"type":"string","contentEncoding":"base64"}`, `"AQI="`, `binary "AQI="`},
	{
		`{"oneOf":[{"properties":{"a":{"type":"string","format":"date-time"}}},
			{"properties":{"a":{"type":"string","format":"date-time"}}}]}`,
		`{"a":"2026-01-02T03:00:00+01:00"}`, `struct<a: timestamptz> {"a":"2026-01-02T02:00:00Z"}`,
	},

	{`{"items":{"enum":[1]}}`, `[1]`, `list<long> [1]`},
	{`{"type":"array","unevaluatedItems":{"type":"integer"}}`, `[1]`, `list<long> [1]`},
	{`{"prefixItems":[{"type":"integer"},{"type":"string"}]}`, `[1,"a"]`, `string "[1,\"a\"]"`},
	{`{"items":{"$ref":"#/properties/c"}}`, `[[]]`, `list<string> ["[]"]`},
	{`{"additionalProperties":{"type":"integer"}}`, `{"a":1}`, `map<string, long> {"a":1}`},
	{`{"type":"object","patternProperties":{"^a":{"type":"integer"}}}`, `{"a":1}`, `map<string, long> {"a":1}`},
	{`{"unevaluatedProperties":{"type":"integer"}}`, `{"a":1}`, `map<string, long> {"a":1}`},
	{`{"type":"object","required":["a"]}`, `{"a":1}`, `string "{\"a\":1}"`},
	{
		`{"properties":{"a":{"type":"string","format":"date"}},"if":{"required":["a"]},
			"then":{"properties":{"a":{"type":"string"},"b":{"type":"integer"}}},"else":{"properties":{"d":{"const":1}}}}`,
		`{"a":"2026-01-02","b":1}`, `struct<a: date, b: long, d: long> {"a":"2026-01-02","b":1,"d":null}`,
	},
	{
		`{"type":"object","dependentSchemas":{"a":{"properties":{"b":{"type":"boolean"}}}}}`,
		`{"a":1,"b":true}`, `struct<b: boolean> {"b":true}`,
	},
}

// withPropertyC returns a JSON Schema whose only property has a subschema.
func withPropertyC(subschema string) string {
	return `{"$schema":"https://json-schema.org/draft/2020-12/schema","properties":{"c":` + subschema + `},
		"$defs":{"n":{"$dynamicAnchor":"n","type":"integer"},"s":{"type":"string"}}}`
}

func propertyC(t *testing.T, r *registry, subschema, value string) *record.Record {
	return &record.Record{Value: append(r.add(t, schema.JSON, withPropertyC(subschema)), `{"c":`+value+`}`...)}
}

func TestEveryWayInWhichAJSONSchemaImpliesAType(t *testing.T) {
	for _, c := range impliedTypes {
		r := &registry{}
		in := propertyC(t, r, c[0], c[1])
		if got := columnC(t, learned(t, newSet(Format{}), r, in), r, in); got != c[2] {
			t.Errorf("%s gives %s, want %s", c[0], got, c[2])
		}
	}
}

func TestAColumnOfTextKeepsTheTextOfAnImpliedType(t *testing.T) {
	for subschema, value := range map[string]string{
		`{"format":"date-time"}`: `"2026-01-02T03:00:00+01:00"`, `{"minimum":0}`: `"none"`,
	} {
		r := &registry{}
		s := learned(t, newSet(Format{}), r, propertyC(t, r, `{}`, value))
		in := propertyC(t, r, subschema, value)
		if got := columnC(t, learned(t, s, r, in), r, in); got != "string "+value {
			t.Errorf("%s gives %s", subschema, got)
		}
	}
}

// FuzzJSONSchemas checks that the columns of any schema can be written and read back.
func FuzzJSONSchemas(f *testing.F) {
	for _, c := range impliedTypes {
		f.Add(c[0], c[1])
	}
	f.Fuzz(func(t *testing.T, subschema, value string) {
		definition := schema.Definition{Format: schema.JSON, Text: withPropertyC(subschema)}
		if _, err := schema.Compile(t.Context(), definition, nil); err != nil {
			return
		}

		r := &registry{}
		rewritten(t, newSet(Format{}), r, propertyC(t, r, subschema, value))
	})
}
