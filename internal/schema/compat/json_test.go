package compat

import (
	"testing"

	"github.com/korvet-io/korvet/internal/schema"
)

const (
	propertyA = "'a':{'type':'string'}"
	propertyB = "'b':{'type':'integer'}"
	draft2020 = "'$schema':'https://json-schema.org/draft/2020-12/schema',"
)

func open(properties string) string { return "{'type':'object','properties':{" + properties + "}}" }

func closed(properties string) string {
	return "{'type':'object','additionalProperties':false,'properties':{" + properties + "}}"
}

func TestJSONValues(t *testing.T) {
	checkChanges(t, schema.JSON, Options{}, []change{
		{"annotations", "{'title':'a'}", "{'description':'b','default':1}", "", ""},
		{"booleans", "false", "true", "", "$: the reader allows no value"},
		{"number", "{'type':'integer'}", "{'type':'number'}", "", "type integer cannot read the writer's type number"},
		{"more types", "{'type':'string'}", "{'type':['string','null']}", "", "type null or string"},
		{"enum", "{'enum':[1,'a']}", "{'enum':['a',1.0,2.5]}", "", "values [2.5]"},
		{"const", "{'const':'a'}", "{'type':'string'}", "", "enum or const"},
		{"minimum", "{'minimum':1}", "{'minimum':0.5}", "", "minimum of 1 "},
		{"exclusive", "{'exclusiveMaximum':5}", "{'maximum':5}", "", "exclusiveMaximum of 5"},
		{"multiple", "{'multipleOf':0.2}", "{'multipleOf':0.1}", "", "multipleOf of 0.2"},
		{"length", "{'minLength':2,'maxLength':3}", "{'maxLength':4}", "", "maxLength of 3"},
		{"keyword of another type", "{'type':'null'}", "{'type':'null','maxLength':4}", "", ""},
		{"pattern", "{'pattern':'a'}", "{'pattern':'b'}", `pattern "b"`, `pattern "a"`},
		{"format", "{'format':'date'}", "{}", "", ""},
		{"other format", "{'format':'date'}", "{'format':'email'}", "", ""},
		{"items", "{'items':{'type':'integer'}}", "{'items':{'type':'number'}}", "", "$[]: "},
		{"unique", "{'uniqueItems':true,'maxItems':2}", "{}", "", "unique items"},
		{
			"tuple", "{'items':[{}],'additionalItems':false}",
			"{" + draft2020 + "'prefixItems':[{},{'type':'null'}],'items':false}", "", "$[1]: ",
		},
		{"contains", "{'contains':{'const':1}}", "{'contains':{'type':'integer'}}", "", "contains"},
		{"not", "{'not':{'type':'number'}}", "{'not':{'type':'integer'}}", "", `"not"`},
		{"then", "{'if':{'minimum':1},'then':{'maximum':2}}", "{'if':{'minimum':1},'then':{}}", "", "$(then)"},
		{"if", "{'if':{'minimum':1},'then':false}", "{'if':{'minimum':2},'then':false}", `"if"`, `"if"`},
	})
}

func TestJSONObjects(t *testing.T) {
	const both = propertyA + "," + propertyB
	unevaluated := func(properties string) string {
		return "{" + draft2020 + "'unevaluatedProperties':false,'allOf':[" + open(properties) + "]}"
	}
	checkChanges(t, schema.JSON, Options{}, []change{
		{"added to open", open(propertyA), open(both), "$.b: the reader adds the property to an open object", ""},
		{"untyped added to open", open(propertyA), open(propertyA + ",'b':{}"), "", ""},
		{"added to closed", closed(propertyA), closed(both), "", "$.b: the reader lacks the writer's property"},
		{"opened", closed(propertyA), open(propertyA), "", "$: the reader forbids additional"},
		{"required", "{'required':['a','b']}", "{'required':['a']}", "", "$.b: the reader requires"},
		{
			"required with a default", closed(propertyA),
			"{'required':['b']," + closed(propertyA + ",'b':{'type':'integer','default':0}")[1:], "", "$.b: the reader lacks",
		},
		{
			"default of null", open("'a':{'default':null}"), "{'required':['a']," + open("'a':{'default':null}")[1:], "", "",
		},
		{"nested", open("'o':" + open(propertyA)), open("'o':" + open("'a':{'type':'null'}")), "$.o.a: ", "$.o.a: "},
		{
			"typed additional", "{'additionalProperties':{'type':'integer'}}",
			"{'additionalProperties':{'type':'number'},'properties':{" + propertyB + "}}", "", "$.*: ",
		},
		{
			"property to pattern", closed(propertyA),
			"{'type':'object','additionalProperties':false,'patternProperties':{'^a':{'type':'string'}}}", "", "$./^a/: ",
		},
		{"names", "{'propertyNames':{'maxLength':1}}", "{}", "", "$(propertyNames): "},
		{"dependency", "{'dependencies':{'a':['b']}}", "{" + draft2020 + "'dependentRequired':{'a':[]}}", "", "[b]"},
		{"dependent schema", "{'dependencies':{'a':{'required':['b']}}}", "{}", "", "$(with a).b: "},
		{"unevaluated", unevaluated(both), unevaluated(propertyA), "$.b: the reader lacks", ""},
	})
}

func TestJSONCombinations(t *testing.T) {
	tree := func(leaf string) string {
		return open("'children':{'items':{'$ref':'#'}},'value':{'type':'" + leaf + "'}")
	}
	either := "'oneOf':[{'required':['a']},{'required':['b']}"
	// While A is tried, B seems compatible because it refers back to A. A then fails, and so must B.
	mutual := func(leaf, first string) string {
		return "{'properties':{'p':" + first + ",'q':{'$ref':'#/definitions/B'}},'definitions':{" +
			"'A':" + open("'b':{'$ref':'#/definitions/B'},'z':{'type':'"+leaf+"'}") + "," +
			"'B':" + open("'a':{'$ref':'#/definitions/A'}") + "}}"
	}
	checkChanges(t, schema.JSON, Options{}, []change{
		{"to oneOf", "{'type':'string'}", "{'oneOf':[{'type':'null'},{'type':'string'}]}", "", "type null"},
		{"types to anyOf", "{'type':['null','string']}", "{'anyOf':[{'type':'string'},{'type':'null'}]}", "", ""},
		{"reordered", "{'oneOf':[{'const':1},{'const':2}]}", "{'oneOf':[{'const':2},{'const':1}]}", "", ""},
		{"oneOf to anyOf", "{" + either + "]}", "{'anyOf':[{'required':['a']},{'required':['b']}]}", "", "oneOf where"},
		{"new branch", "{'type':'object'," + either + "]}", "{'type':'object'," + either + ",{'required':['c']}]}",
			"", "requires"},
		{"allOf", "{'allOf':[{'minimum':1},{'maximum':2}]}", "{'allOf':[{'maximum':3}]}", "", "minimum of 1"},
		{"to $ref", open(propertyA), "{'$ref':'#/definitions/x','definitions':{'x':" + open(propertyA) + "}}", "", ""},
		{"recursive", tree("integer"), tree("number"), "", "$.value: "},
		{
			"failed assumption", mutual("number", "{'$ref':'#/definitions/A'}"),
			mutual("integer", "{'anyOf':[{'$ref':'#/definitions/A'},{}]}"), "$.q.a.z: ", "$.p",
		},
	})
}

func TestJSONLenient(t *testing.T) {
	const both = propertyA + "," + propertyB
	parts := func(first string) string { return "{'allOf':[" + open(first) + "," + open(propertyB) + "]}" }
	checkChanges(t, schema.JSON, Options{Lenient: true}, []change{
		{"open", open(propertyA), open(both), "", ""},
		{"closed", closed(propertyA), closed(both), "", ""},
		{"required", open(""), "{'type':'object','required':['a'],'properties':{" + propertyA + "}}", "requires", ""},
		{"closing", open(propertyA), closed(both), "", ""},
		{"typed additional", open(propertyA), "{'type':'object','additionalProperties':{'type':'null'}}", "", ""},
		{"other additional", "{'additionalProperties':{'type':'null'}}", "{'additionalProperties':{'type':'string'}}", "$.*", "$.*"},
		{"changed type", open(propertyA), open("'a':{'type':'null'}"), "$.a: ", "$.a: "},
		{"changed type in allOf", parts(propertyA), parts("'a':{'type':'null'}"), "$.a: ", "$.a: "},
	})
}
