package schemaapi

import (
	"fmt"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/schema/schemastore"
)

func TestSchemasOfVersion030KeepTheirIDs(t *testing.T) {
	s := start(t)
	const text = `syntax = "proto3"; message M { message N {} map<string, N> m = 1; reserved 4, 3; }`
	stored := []struct{ format, text, guid, fingerprint string }{
		{"PROTOBUF", text, "a903bda8-51a3-b559-5b7a-ed33d008c291", "b5123509a982e42716e1bdae86e6fc63"},
		{"AVRO", withField(`"type":"map","values":"int"`), "3fc33af2-a8dc-ff1b-042c-321c7207fef2", "d7cfad769fe81e4f8aab40b13495ce3a"},
		{"JSON", `{"pattern":"\\y"}`, "7c025dbc-b545-9fae-f29d-7b6464476e1b", "108c6945dd8919c31354cc5bfcf9b606"},
	}
	for i, e := range stored {
		id := i + 1
		change := schemastore.Change{
			fmt.Sprint("id:", id): fmt.Sprintf(`{"id":%d,"guid":%q,"format":%q,"text":%q,"fingerprint":%q}`,
				id, e.guid, e.format, schemastore.TextSum(e.text), e.fingerprint),
			"version:1:" + e.format: fmt.Sprint(id),
		}
		if err := s.store.Commit(t.Context(), must(s.store.Current(t.Context())), change, e.text); err != nil {
			t.Fatal(err)
		}
		for _, subject := range []string{e.format, "new" + e.format} {
			s.expect("POST /subjects/"+subject+"/versions", body(e.text, `"schemaType":"`+e.format+`"`),
				fmt.Sprintf(`{"guid":%q,"id":%d,"version":1}`, e.guid, id))
		}
	}
	s.expect("POST /subjects/PROTOBUF", body(strings.Replace(text, "4, 3", "3, 4", 1), protobufType), `"id":1,`)
}
