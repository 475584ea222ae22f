package schemaapi

import (
	"fmt"
	"strings"
	"testing"
)

func withField(field string) string {
	return `{"type":"record","name":"R","fields":[{"name":"f",` + field + `}]}`
}

func TestInlinedAvroFindsTheVersionWithReferences(t *testing.T) {
	s := start(t)
	const unit = `{"type":"enum","name":"Unit","namespace":"si","symbols":["KG","G"]}`
	const weight = `{"type":"record","name":"Weight","namespace":"si","fields":[{"name":"unit","type":%s},
		{"name":"n","type":"double","default":%s}]}`
	const box = `{"type":"record","name":"Box","namespace":"post","fields":[{"name":"unit","type":["null",%s]},
		{"name":"weights","type":{"type":"array","items":%s}}]}`
	s.expect("POST /subjects/unit/versions", body(unit), `"id":1,`)
	s.expect("POST /subjects/weight/versions", body(fmt.Sprintf(weight, `"Unit"`, "1.50"),
		`"references":[{"name":"si.Unit","subject":"unit","version":1}]`), `"id":2,`)
	s.expect("POST /subjects/box/versions", body(fmt.Sprintf(box, `"si.Unit"`, `"si.Weight"`),
		`"references":[{"name":"si.Weight","subject":"weight","version":1}]`), `"id":3,`)
	inlined := fmt.Sprintf(box, unit, fmt.Sprintf(weight, `"Unit"`, "1.5"))
	s.expect("POST /subjects/box", body(inlined), `"id":3,`)
	s.expect("POST /subjects/box/versions", body(inlined), `"id":3,"version":1`)
	s.expect("POST /subjects/box", body(strings.Replace(inlined, `"G"`, `"T"`, 1)), 40403)
	s.expect("POST /subjects/box", body(strings.Replace(inlined, "1.5", "2.5", 1)), 40403)
}

func TestAvroIsAcceptedIfJavaCanParseIt(t *testing.T) {
	s := start(t)
	for i, c := range []struct {
		text              string
		created, imported bool
	}{
		{withField(`"type":{"type":"fixed","name":"F","size":2,"logicalType":"decimal","precision":30}`), true, true},
		{withField(`"type":"long","default":"soon"`), true, true},
		{withField(`"type":"int","order":"IGNORE"`), true, true},
		{`{"type":"record","name":"R","namespace":"eu-west.db","fields":[]}`, true, true},
		{`{"type":"record","name":"R","namespace":"db.7$","fields":[]}`, false, true},
		{`{"type":"enum","name":"E","symbols":["1st","in use"]}`, false, true},
		{`{"type":"record","name":"R","fields":[{"name":"e-mail","type":"int"}]}`, false, true},
		{withField(`"type":"map","values":"int"`), false, false},
		{withField(`"type":"enum","symbols":["A"]`), false, false},
		{withField(`"type":{"type":"fixed","name":"F","size":"2"}`), false, false},
		{withField(`"type":"double","default":"none"`), false, false},
		{`{"type":{"type":"int"}}`, false, false},
	} {
		want := map[bool]any{true: `"version":1`, false: 42201}
		s.expect(fmt.Sprintf("POST /subjects/new%d/versions", i), body(c.text), want[c.created])
		s.expect(fmt.Sprint("PUT /mode/old", i), `{"mode":"IMPORT"}`, "IMPORT")
		s.expect(fmt.Sprintf("POST /subjects/old%d/versions", i), body(c.text, fmt.Sprint(`"id":`, 100*(i+1))), want[c.imported])
		s.expect(fmt.Sprint("DELETE /mode/old", i), "", "IMPORT")
		if c.imported { // its producers go on, and can change it
			s.expect(fmt.Sprintf("POST /subjects/old%d/versions", i), body(c.text), `"version":1`)
			s.expect(fmt.Sprintf("POST /subjects/old%d/versions", i), body(`{"doc":"2",`+c.text[1:]), `"version":2`)
		}
	}
}

func TestAvroIsServedWithoutComments(t *testing.T) {
	s := start(t)
	s.expect("POST /subjects/a/versions", body("// it's \"new\n{\"type\":\"int\", /* } */ \"see\":\"http://x/*\"} // end"), `"id":1,`)
	s.expect("GET /schemas/ids/1/schema", "", `{"type":"int","see":"http://x/*"}`)
	s.expect("POST /subjects/a/versions", body(`"int" /* open`), 42201)
}
