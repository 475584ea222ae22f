package schemaapi

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/schema/registry"
	"github.com/korvet-io/korvet/internal/schema/schemastore"
	"github.com/korvet-io/korvet/internal/security/acl"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

type server struct {
	t   *testing.T
	url string
	*sr.Client
	store *schemastore.Store
}

func start(t *testing.T) server {
	t.Parallel()
	return startOn(t, redistest.Start(t))
}

func startOn(t *testing.T, redis *redistest.Server) server {
	log := slog.New(slog.DiscardHandler)
	client := must(redisconn.NewClient(redisconn.Options{Network: "tcp", Address: redis.Addr(), DialTimeout: time.Minute}, time.Minute))
	t.Cleanup(client.Close)
	store := schemastore.New(client, schemastore.Options{Namespace: "korvet", Timeout: time.Minute, Log: log})
	r := registry.New(store, registry.Options{DefaultLevel: "BACKWARD"})
	s := httptest.NewServer(New(Options{
		Registry: func() (*registry.Registry, error) { return r, nil }, Log: log,
		ClusterID: func() string { return "c1" }, Version: "1.2.3",
		Access: func(context.Context) (acl.Access, error) { return acl.Access{}, nil },
	}))
	t.Cleanup(s.Close)
	return server{t, s.URL, must(sr.NewClient(sr.URLs(s.URL), sr.HTTPClient(s.Client()))), store}
}

// expect sends "METHOD /path". want is an error code, or a part of a successful response.
func (s server) expect(request, body string, want any, headers ...string) string {
	s.t.Helper()
	method, path, _ := strings.Cut(request, " ")
	req := must(http.NewRequest(method, s.url+path, strings.NewReader(body)))
	for pair := range slices.Chunk(headers, 2) {
		req.Header.Set(pair[0], pair[1])
	}
	resp := must(http.DefaultClient.Do(req))
	defer resp.Body.Close()
	got := string(must(io.ReadAll(resp.Body)))
	status, part := "200", fmt.Sprint(want)
	if code, ok := want.(int); ok {
		status, part = part[:3], fmt.Sprintf(`{"error_code":%d,"message":"`, code)
	}
	if !strings.HasPrefix(resp.Status, status) || !strings.Contains(got, part) {
		s.t.Errorf("%s %.200s: got %s %s, want %v", request, body, resp.Status, got, want)
	}
	return got
}

// body returns a request with a schema and further members.
func body(text string, members ...string) string {
	return "{" + strings.Join(append(members, `"schema":`+string(must(json.Marshal(text)))), ",") + "}"
}

// record returns an Avro record with int fields. Those in upper case have a default.
func record(fields ...string) string {
	var all []string
	for _, name := range fields {
		extra := ""
		if name == strings.ToUpper(name) {
			extra = `,"default":0`
		}
		all = append(all, fmt.Sprintf(`{"name":%q,"type":"int"%s}`, strings.ToLower(name), extra))
	}
	return `{"type":"record","name":"R","fields":[` + strings.Join(all, ",") + `]}`
}

func TestFranzGoManagesSchemasWithReferencesInEveryFormat(t *testing.T) {
	s, ctx := start(t), t.Context()
	for _, c := range []struct {
		kind               sr.SchemaType
		name, inner, outer string
	}{
		{sr.TypeAvro, "R", record("a"), `{"type":"array","items":"R"}`},
		{sr.TypeProtobuf, "a/in.proto", `syntax = "proto3"; message In {}`, `syntax = "proto3"; import "a/in.proto"; message Out { In in = 1; }`},
		{sr.TypeJSON, "https://example.com/in.json", `{"type":"string"}`, `{"items":{"$ref":"https://example.com/in.json"}}`},
	} {
		inner := must(s.CreateSchema(ctx, c.name, sr.Schema{Type: c.kind, Schema: c.inner}))
		sent := sr.Schema{Type: c.kind, Schema: c.outer, References: []sr.SchemaReference{{Name: c.name, Subject: c.name, Version: 1}}}
		subject := c.kind.String() + "-value"
		outer := must(s.CreateSchema(ctx, subject, sent))
		if outer.ID != inner.ID+1 || outer.Version != 1 || outer.Type != c.kind || !slices.Equal(outer.References, sent.References) {
			t.Errorf("registered %+v after %+v", outer, inner)
		}
		texts := []string{
			must(s.SchemaByID(ctx, outer.ID)).Schema, must(s.SchemaTextByID(ctx, outer.ID)),
			must(s.SchemaByGUID(ctx, outer.GUID)).Schema.Schema, must(s.SchemaTextByVersion(ctx, subject, -1)),
			must(s.LookupSchema(ctx, subject, sent)).Schema.Schema, must(s.SchemaReferences(ctx, c.name, 1))[0].Schema.Schema,
			must(s.Schemas(ctx, ":.:"+subject))[0].Schema.Schema,
		}
		if got := slices.Compact(texts); len(got) != 1 || got[0] != c.outer {
			t.Errorf("got the texts %q, want %s", texts, c.outer)
		}
		if ids := must(s.SchemaIDsByGUID(ctx, outer.GUID)); ids[0].ID != outer.ID || must(s.SubjectsByID(ctx, outer.ID))[0] != subject {
			t.Errorf("the GUID has the ids %v", ids)
		}
		if result := must(s.CheckCompatibility(sr.WithParams(ctx, sr.Verbose), subject, -1, sr.Schema{Type: c.kind, Schema: c.inner})); result.Is || len(result.Messages) == 0 {
			t.Errorf("%s: got %+v for an incompatible schema", c.kind, result)
		}
	}
	if all, types := must(s.AllSchemas(ctx)), must(s.SupportedTypes(ctx)); len(all) != 6 || len(types) != 3 {
		t.Errorf("got %v and %v", all, types)
	}
	for _, subject := range []string{sr.GlobalSubject, "R"} {
		levels := slices.Concat(s.SetCompatibility(ctx, sr.SetCompatibility{Level: sr.CompatFull}, subject), s.Compatibility(ctx, subject), s.ResetCompatibility(ctx, subject))
		modes := slices.Concat(s.SetMode(ctx, sr.ModeReadOnly, subject), s.Mode(ctx, subject), s.ResetMode(ctx, subject))
		for i := range 3 {
			if levels[i].Err != nil || levels[i].Level != sr.CompatFull || modes[i].Err != nil || modes[i].Mode != sr.ModeReadOnly {
				t.Errorf("step %d for %q: %+v, %+v", i, subject, levels[i], modes[i])
			}
		}
	}
	must(s.DeleteSubject(ctx, "AVRO-value", sr.SoftDelete))
	must(s.DeleteSubject(ctx, "AVRO-value", sr.HardDelete))
	if subjects := must(s.Subjects(sr.WithParams(ctx, sr.ShowDeleted))); len(subjects) != 5 {
		t.Errorf("after a delete: %q", subjects)
	}
}

func TestEachLevelComparesTheRightVersions(t *testing.T) {
	s := start(t)
	// Version 1 has x and version 2 has y. Both read each other's data.
	history := []string{record("X"), record("Y")}
	asString := func(name string) string {
		return strings.Replace(record(name), `"int","default":0`, `"string","default":""`, 1)
	}
	candidates := []string{record("Z"), record("z"), strings.Replace(record("Y"), "int", "long", 1), asString("X")}
	for level, want := range map[string]string{
		"NONE": "++++", "BACKWARD": "+-++", "FORWARD": "++-+", "FULL": "+--+",
		"BACKWARD_TRANSITIVE": "+-+-", "FORWARD_TRANSITIVE": "++--", "FULL_TRANSITIVE": "+---",
	} {
		for i, candidate := range candidates {
			subject := fmt.Sprint(level, i)
			s.expect("PUT /config/"+subject, `{"compatibility":"`+strings.ToLower(level)+`"}`, level)
			for _, text := range history {
				s.expect("POST /subjects/"+subject+"/versions", body(text), `"id"`)
			}
			s.expect("POST /compatibility/subjects/"+subject+"/versions", body(candidate), fmt.Sprint(want[i] == '+'))
			s.expect("POST /subjects/"+subject+"/versions", body(candidate), map[byte]any{'+': `"version":3`, '-': 40901}[want[i]])
		}
	}
	s.expect("POST /compatibility/subjects/FULL3/versions/1?verbose=True", body(asString("X")), "cannot read version 1")
	s.expect("POST /compatibility/subjects/FULL3/versions/9", body(record()), 40402)
	s.expect("POST /compatibility/subjects/new/versions/latest", body(record()), "true")

	const jsonType = `"schemaType":"JSON"`
	s.expect("POST /subjects/FULL0/versions", body(`{}`, jsonType), 40901)
	s.expect("POST /subjects/j/versions", body(`{"type":"object"}`, jsonType), `"version":1`)
	wider := body(`{"type":"object","properties":{"a":{"type":"string"}}}`, jsonType)
	s.expect("POST /subjects/j/versions", wider, 40901)
	s.expect("GET /config/j", "", 40408)
	s.expect("PUT /config", `{"compatibilityPolicy":"LENIENT"}`, "LENIENT")
	s.expect("GET /config/j?defaultToGlobal=true", "", `{"compatibilityLevel":"BACKWARD","compatibilityPolicy":"LENIENT"}`)
	s.expect("POST /subjects/j/versions", wider, `"version":2`)
}

func TestDeletesAreSoftFirstAndFreeNoID(t *testing.T) {
	s := start(t)
	s.expect("POST /subjects/a/versions", body(record("A")), `"id":1,`)
	s.expect("POST /subjects/a/versions", body(record("B")), `"id":2,`)
	user := body(`["null","R"]`, `"references":[{"name":"R","subject":"a","version":-1}]`)
	s.expect("POST /subjects/b/versions", user, `"id":3,`)
	first := must(s.SchemaByVersion(t.Context(), "b", 1))
	s.expect("DELETE /subjects/a", "", 42206)
	s.expect("DELETE /subjects/a/versions/latest", "", 42206)
	s.expect("DELETE /subjects/a/versions/1?permanent=true", "", 40407)
	s.expect("DELETE /subjects/a/versions/1", "", "1")
	s.expect("DELETE /subjects/a/versions/1", "", 40406)
	s.expect("GET /subjects/a/versions/1", "", 40402)
	s.expect("POST /subjects/a", body(record("A")), 40403)
	s.expect("POST /subjects/a?deleted=true", body(record("A")), `"deleted":true`)
	s.expect("GET /schemas/ids/1", "", `"id":1,`)
	s.expect("POST /subjects/a/versions", body(record("A")), `"id":1,"version":3`)
	s.expect("DELETE /subjects/a/versions/1?permanent=true", "", "1")
	s.expect("GET /schemas/ids/1/versions?deleted=true", "", `[{"subject":"a","version":3}]`)

	s.expect("PUT /config/b", `{"compatibility":"NONE"}`, "NONE")
	s.expect("DELETE /subjects/b?permanent=true", "", 40405)
	s.expect("DELETE /subjects/b", "", "[1]")
	s.expect("DELETE /subjects/b", "", 40404)
	s.expect("GET /config/b", "", 40408)
	s.expect("GET /subjects?deletedOnly=true", "", `["b"]`)
	s.expect("DELETE /subjects/a", "", "[2,3]")
	s.expect("GET /subjects", "", "[]")
	s.expect("POST /subjects/c/versions", strings.Replace(user, "-1", "2", 1), 42201)
	s.expect("DELETE /subjects/a?permanent=true", "", "[2,3]")
	s.expect("GET /subjects/a/versions?deleted=true", "", 40401)
	s.expect("GET /schemas/ids/1", "", 40403)

	// The same text and references now mean another schema.
	s.expect("POST /subjects/a/versions", body(record("A")), `"id":4,"version":1`)
	s.expect("POST /subjects/a/versions", body(record("C")), `"id":5,"version":2`)
	s.expect("POST /subjects/c/versions", user, `"id":6,`)
	s.expect("GET /schemas/guids/"+first.GUID, "", `"id":3,`)
	s.expect("GET /schemas/guids/"+must(s.SchemaByVersion(t.Context(), "c", 1)).GUID, "", `"id":6,`)
}

func TestModesGuardChangesAndImportKeepsIDs(t *testing.T) {
	s := start(t)
	s.expect("POST /subjects/a/versions", body(record("a")), `"id":1,`)
	s.expect("POST /subjects/b/versions", body(record("b"), `"id":7`), 42205)
	s.expect("PUT /mode", `{"mode":"READONLY"}`, "READONLY")
	s.expect("POST /subjects/a/versions", body(record("a")), `"id":1,`)
	s.expect("POST /subjects/a/versions", body(record()), 42205)
	s.expect("DELETE /subjects/a", "", 42205)
	s.expect("PUT /config/a", `{"compatibility":"NONE"}`, 42205)
	s.expect("GET /mode/a", "", 40409)
	s.expect("PUT /mode/a", `{"mode":"READWRITE"}`, "READWRITE")
	s.expect("POST /subjects/a/versions", body(record()), `"id":2,`)
	s.expect("PUT /mode", `{"mode":"READONLY_OVERRIDE"}`, "OVERRIDE")
	s.expect("DELETE /subjects/a", "", 42205)

	s.expect("PUT /mode", `{"mode":"IMPORT"}`, 42205)
	s.expect("PUT /mode?force=true", `{"mode":"IMPORT"}`, "IMPORT")
	for range 2 {
		if got := must(s.CreateSchemaWithIDAndVersion(t.Context(), "b", sr.Schema{Schema: record("b")}, 100_500, 7)); got.ID != 100_500 || got.Version != 7 {
			t.Errorf("imported %+v", got)
		}
	}
	s.expect("POST /subjects/b/versions", body(`"int"`, `"id":40,"version":3`), `"id":40,"version":3`)
	s.expect("POST /subjects/b/versions", body(`"long"`), 42205)
	s.expect("POST /subjects/b/versions", body(`"long"`, `"id":1`), 42205)
	s.expect("POST /subjects/b/versions", body(`"long"`, `"id":41,"version":7`), 42205)
	s.expect("POST /subjects/b/versions", body(`"long"`, `"id":2147483647`), 42205)
	s.expect("GET /subjects/b/versions", "", "[3,7]")
	s.expect("DELETE /subjects/b", "", "[3,7]")
	s.expect("DELETE /subjects/b?permanent=true", "", "[3,7]")
	s.expect("POST /subjects/b/versions", body(`"long"`, `"id":40`), 42205)
	s.expect("POST /subjects/b/versions", body(`"int"`, `"id":40`), `"id":40,"version":1`)
	s.expect("GET /schemas/ids/40/schema", "", `"int"`)
	s.expect("DELETE /mode", "", "IMPORT")
	if got := must(s.CreateSchema(t.Context(), "c", sr.Schema{Schema: `"long"`})); got.ID <= 100_500 {
		t.Errorf("the id after an import is %d", got.ID)
	}
}

func TestBadRequestsGetTheirCodesAndChangeNothing(t *testing.T) {
	s := start(t)
	const register = "POST /subjects/a/versions"
	for _, c := range []struct {
		request, body string
		code          int
	}{
		{"GET /associations/resources/-/orders?resourceType=topic", "", 404},
		{"PUT /subjects", "", 405},
		{"GET /subjects?limit=x", "", 400},
		{"GET /subjects/a/versions/0", "", 42202},
		{"GET /subjects/a/versions/latest", "", 40401},
		{"GET /schemas/ids/x", "", 40403},
		{"GET /schemas/guids/x", "", 40403},
		{"GET /contexts/.other/subjects", "", 42208},
		{"GET /schemas/ids/1?subject=:.other:a", "", 42208},
		{"POST /subjects/:.other:a/versions", body(`"int"`), 42208},
		{"POST /subjects/a%0Ab/versions", body(`"int"`), 42208},
		{"PUT /config/:.:", `{"compatibility":"NONE"}`, 42208},
		{register, `{"schema":{"type":"int"}}`, 400},
		{register, `{"schema"`, 400},
		{register, `{}`, 42201},
		{register, body(`"nothing"`), 42201},
		{register, body(`"int"`, `"version":2`), 42201},
		{register, body(`"int"`, `"schemaType":"XML"`), 42201},
		{register, body(`"int"`, `"ruleSet":{"domainRules":[{"name":"encrypt"}]}`), 42210},
		{register, body(`"R"`, `"references":[{"name":"R","subject":"none","version":1}]`), 42201},
		{register, body(`"int"`, `"references":[{}`+strings.Repeat(",{}", 5000)+`]`), 42201},
		{register, body(`"int"` + strings.Repeat(" ", 1<<20)), 42201},
		{register, strings.Repeat(" ", maxBodyBytes+1), 413},
		{"PUT /config", `{"compatibility":"NONE_TRANSITIVE"}`, 42203},
		{"PUT /config", `{"compatibilityLevel":"NONE"}`, 42203},
		{"PUT /config", `{"compatibility":"NONE","alias":"b"}`, 42205},
		{"PUT /mode", `{"mode":"OFF"}`, 42204},
	} {
		s.expect(c.request, c.body, c.code)
	}
	s.expect(register, body(`"int"`), 415, "Content-Type", "text/plain")
	s.expect("GET /contexts/:.:/subjects/?subjectPrefix=:*:&deleted=true", "", "[]")
	s.expect("GET /config", "", `{"compatibilityLevel":"BACKWARD"}`)
	s.expect(register, body(`"int"`, `"metadata":{"tags":{}},"ruleSet":null,"references":null,"id":-1`), `"id":1,`)
}

func TestSpellingsOfASchemaShareAnID(t *testing.T) {
	s := start(t)
	const protoHead = `syntax = "proto3"; package p; `
	ids := map[int]string{}
	for i, c := range []struct {
		kind  sr.SchemaType
		texts []string
	}{
		{sr.TypeAvro, []string{`{"type":"string"}`, `"string"`}},
		{sr.TypeJSON, []string{`{"type":"string"}`, ` { "type": "str\u0069ng" }`}},
		{sr.TypeJSON, []string{`{"minimum":1,"type":"integer"}`, `{"type":"integer","minimum":1}`}},
		{sr.TypeAvro, []string{`{"type":"int","logicalType":"date"}`}},
		{sr.TypeAvro, []string{`"int"`}},
		{sr.TypeAvro, []string{record("a")}},
		{sr.TypeAvro, []string{record("A")}},
		{sr.TypeAvro, []string{
			`{"type":"record","name":"R","namespace":"n","fields":[{"name":"e","type":{"type":"enum","name":"E","symbols":["A"]}},{"name":"r","type":["null","R"]}]}`,
			`{"name":"n.R","fields":[{"type":{"type":"enum","name":"n.E","symbols":["A"]},"name":"e"},{"name":"r","type":[{"type":"null"},"n.R"]}],"type":"record"}`,
		}},
		{sr.TypeProtobuf, []string{
			protoHead + `message A { int32 a_b = 1; B b = 2; map<string, B> m = 3; } message B {}`,
			protoHead + `// Java's spelling
			message A { .p.B b = 2; int32 a_b = 1 [json_name = "aB"]; repeated MEntry m = 3;
				message MEntry { option map_entry = true; string key = 1; B value = 2; } } message B {}`,
		}},
		{sr.TypeProtobuf, []string{protoHead + `message B {} message A { int32 a_b = 1; B b = 2; map<string, B> m = 3; }`}},
	} {
		first := must(s.CreateSchema(t.Context(), fmt.Sprint(i), sr.Schema{Type: c.kind, Schema: c.texts[0]}))
		if other, ok := ids[first.ID]; ok || must(s.SchemaByGUID(t.Context(), first.GUID)).ID != first.ID {
			t.Errorf("%s shares its id or GUID with another schema: %s", c.texts[0], other)
		}
		ids[first.ID] = c.texts[0]
		for _, text := range c.texts {
			s.expect(fmt.Sprintf("POST /subjects/%d/versions", i), body(text, `"schemaType":"`+c.kind.String()+`"`), fmt.Sprintf(`"id":%d,"version":1`, first.ID))
		}
	}
}

func TestProtobufConvertsBothWaysAndKeepsItsMessageOrder(t *testing.T) {
	t.Parallel()
	source, target := startOn(t, redistest.Start(t)), startOn(t, redistest.Start(t))
	for i, text := range []string{
		`syntax = "proto3"; package p; option java_package = "x";
		import "google/type/date.proto"; import "confluent/meta.proto"; import "confluent/type/decimal.proto";
		message Z { message First {} map<string, First> one = 1; message Second { enum E { B = 0; A = 1; } }
			oneof choice { int32 n = 2; google.type.Date day = 3; } map<int32, Second.E> two = 4; message Third {}
			optional string note = 5; reserved 9 to 11;
			confluent.type.Decimal price = 6 [(confluent.field_meta) = {params: {key: "scale" value: "2"}}]; }
		message A {}`,
		`message Old { message In {} optional group G = 1 { required int32 n = 2 [default = 4]; } }`,
	} {
		ctx, subject := t.Context(), fmt.Sprint(i)
		id := must(source.CreateSchema(ctx, subject, sr.Schema{Type: sr.TypeProtobuf, Schema: text})).ID
		descriptor := must(source.SchemaByID(sr.WithParams(ctx, sr.Format("serialized")), id))
		printed := must(target.CreateSchema(ctx, subject, descriptor)).Schema
		if strings.Contains(descriptor.Schema, " ") || !strings.Contains(printed.Schema, "message ") {
			t.Fatalf("got the descriptor %s and the text %s", descriptor.Schema, printed.Schema)
		}
		for _, form := range []sr.Schema{descriptor, printed} {
			if found, err := source.LookupSchema(ctx, subject, form); err != nil || found.ID != id {
				t.Errorf("look up %s: id %d, %v", form.Schema, found.ID, err)
			}
		}
	}
}

func TestConcurrentBrokersAgreeOnIDsAndVersions(t *testing.T) {
	t.Parallel()
	redis := redistest.Start(t)
	brokers := []server{startOn(t, redis), startOn(t, redis)}
	var ids [2][8]int
	var running sync.WaitGroup
	for b, s := range brokers {
		for i := range ids[b] {
			running.Go(func() {
				text := record(fmt.Sprint("F", i))
				ids[b][i] = must(s.RegisterSchema(t.Context(), "a", sr.Schema{Schema: text}, -1, -1))
				if got, err := brokers[1-b].SchemaTextByID(t.Context(), ids[b][i]); got != text {
					t.Errorf("the other broker has %s, %v; want %s", got, err, text)
				}
			})
		}
	}
	running.Wait()
	if ids[0] != ids[1] {
		t.Errorf("got the ids %v", ids)
	}
	brokers[0].expect("GET /subjects/a/versions", "", "[1,2,3,4,5,6,7,8]")
	brokers[1].expect("GET /subjects/a/versions?offset=6&limit=1", "", "[7]")
}
