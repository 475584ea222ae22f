package schemaapi

import (
	"crypto/md5"
	"reflect"
	"strings"
	"testing"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/sr"
)

const (
	owner   = `"metadata":{"properties":{"owner":"billing"}}`
	encrypt = `"ruleSet":{"domainRules":[{"name":"hide","kind":"TRANSFORM","mode":"WRITEREAD","type":"ENCRYPT","tags":["PII"],"disabled":false}]}`
)

func TestAContractIsServedAndIsPartOfTheGUID(t *testing.T) {
	s, ctx := start(t), t.Context()
	sent := sr.Schema{
		Schema:         `"int"`,
		SchemaMetadata: &sr.SchemaMetadata{Tags: map[string][]string{"p": {"A", "B"}}, Properties: map[string]string{"k": "v", "j": "u"}, Sensitive: []string{"k"}},
		SchemaRuleSet: &sr.SchemaRuleSet{DomainRules: []sr.SchemaRule{{
			Name: "n", Doc: "d", Kind: sr.SchemaRuleKindCondition, Mode: sr.SchemaRuleModeWrite, Type: "CEL", Tags: []string{"T"},
			Params: map[string]string{"x": "y"}, Expr: "e", OnSuccess: "s", OnFailure: "f", Disabled: true,
		}}},
	}
	created := must(s.CreateSchema(ctx, "a", sent))
	for _, got := range []sr.Schema{created.Schema, must(s.SchemaByID(ctx, created.ID)), must(s.LookupSchema(ctx, "a", sent)).Schema} {
		if !reflect.DeepEqual(got, sent) {
			t.Errorf("got %+v", got)
		}
	}
	if want := uuid.UUID(md5.Sum([]byte(`"int"pABjukvkndCONDITIONWRITECELTxyesf` + "\x01"))); created.GUID != want.String() {
		t.Errorf("the GUID is %s, want %s", created.GUID, want)
	}
	s.expect("POST /subjects/b/versions", body(`"int"`), `"id":2,`)
}

func TestNewVersionsInheritTheContract(t *testing.T) {
	s := start(t)
	const register = "POST /subjects/a/versions"
	s.expect(register, body(record("A"), owner), `"version":1,`)
	s.expect(register, body(record("A")), `"version":1,`)
	s.expect(register, "{"+encrypt+"}", `"version":2,`)
	s.expect("GET /subjects/a/versions/2", "", owner+","+encrypt)
	s.expect(register, body(record("B")), owner+","+encrypt)
	s.expect("POST /subjects/a", body(record("B")), `"version":3,`)
	s.expect("POST /subjects/a", body(record("A"), owner), `"version":1,`)
	s.expect("POST /subjects/a", body(record("A"), `"metadata":{"properties":{"owner":"x"}}`), 40403)
	s.expect(register, body(record("B"), `"metadata":{"properties":{"major":2}},"ruleSet":{}`), `"metadata":{"properties":{"major":"2"}}}`)
	s.expect("GET /subjects/a/metadata?key=owner&value=billing", "", `"version":3,`)
	s.expect("GET /subjects/a/metadata?key=owner&value=billing&key=major&value=2", "", 40403)

	s.expect(register, body(record("C"), strings.Replace(encrypt, "domainRules", "futureRules", 1)), 400)
	s.expect(register, body(record("C"), strings.Replace(encrypt, "WRITEREAD", "UPGRADE", 1)), 42210)
	s.expect(register, body(record("C"), strings.Replace(owner, "billing", strings.Repeat("x", 70_000), 1)), 42201)
	s.expect(register, body(record("C"), owner), `"version":5,`)
}

func TestImportedVersionPropertyNeedNotBeSentAgain(t *testing.T) {
	s := start(t)
	numbered := func(n string) string { return `"metadata":{"properties":{"confluent:version":"` + n + `"}}` }
	s.expect("PUT /mode/a", `{"mode":"IMPORT"}`, "IMPORT")
	s.expect("POST /subjects/a/versions", body(record("A"), numbered("1"), `"id":7,"version":1`), `"id":7,`)
	s.expect("POST /subjects/a/versions", body(record("B"), `"id":8,"version":2`), `"id":8,"version":2}`)
	s.expect("POST /subjects/a/versions", body(record("B"), numbered("3"), `"id":9,"version":3`), `"id":9,`)
	s.expect("POST /subjects/a/versions", body(record("A"), owner, `"id":7,"version":4`), 42205)
	s.expect("DELETE /mode/a", "", "IMPORT")
	s.expect("POST /subjects/a", body(record("A")), `"id":7,`)
	s.expect("POST /subjects/a", body(record("B"), numbered("2")), `"id":8,`)
	s.expect("POST /subjects/a/versions", body(record("B")), `"id":9,`)
	s.expect("POST /subjects/a/versions", body(record("C")), numbered("4"))
}
