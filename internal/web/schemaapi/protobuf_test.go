package schemaapi

import (
	"encoding/base64"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/korvet-io/korvet/internal/schema"
)

const protobufType = `"schemaType":"PROTOBUF"`

func protobuf(text string) sr.Schema { return sr.Schema{Type: sr.TypeProtobuf, Schema: text} }

// descriptorOf returns what protoc makes of a text, as Python's serializer sends it.
func descriptorOf(t *testing.T, text string) string {
	compiled := must(schema.Compile(t.Context(), schema.Definition{Format: schema.Protobuf, Text: text}, nil))
	return base64.StdEncoding.EncodeToString(must(proto.Marshal(protodesc.ToFileDescriptorProto(compiled.Protobuf()))))
}

func TestPrintedAndNormalisedProtobufFindsItsVersion(t *testing.T) {
	s := start(t)
	const head = `syntax = "proto3"; package io.confluent.fleet; `
	const entry = `message %s { option map_entry = true; string key = 1; int64 value = 2; }`
	const ride = head + `message Ride { message Stop {} map<string, int64> fare_parts = 2; map<string, int64> tips = 1; }`
	const dashed = `syntax = "proto3"; package my-db.2024; message Row { .my-db.2024.Row.Cell c = 1; message Cell {} }`
	ids := map[int]bool{}
	for i, spellings := range [][]string{
		{
			ride, descriptorOf(t, ride),
			head + `message Ride { map<string, int64> tips = 1; map<string, int64> fare_parts = 2; message Stop {} }`,
			head + `message Ride { repeated .io.confluent.fleet.Ride.tipsEntry tips = 1; repeated fare_partsEntry fare_parts = 2;
				message Stop {} ` + fmt.Sprintf(entry+entry, "tipsEntry", "fare_partsEntry") + `}`,
		},
		{
			head + `message M { reserved 9, 7; reserved "z", "y"; optional bool o = 5; oneof b { int32 d = 4; int32 c = 3; }
				oneof a { int32 e = 1; } optional bool n = 2; } enum E { reserved 8, 6; Z = 0; B = 2; A = -1; }`,
			head + `message M { reserved 7; reserved 9; reserved "y"; reserved "z"; optional bool n = 2; optional bool o = 5;
				oneof a { int32 e = 1; } oneof b { int32 c = 3; int32 d = 4; } } enum E { reserved 6, 8; A = -1; Z = 0; B = 2; }`,
		},
		{
			head + `message M { int32 a = 1 [(confluent.field_meta) = {params: [{key: "x", value: "1"}, {key: "b", value: "2"}]}]; }`,
			head + `import "confluent/meta.proto"; message M { int32 a = 1 [(.confluent.field_meta).params = {value: "2" key: "b"},
				(confluent.field_meta).params = {key: "x" value: "1"}]; }`,
		},
		{head + `message M { int32 a = 1 [(confluent.field_meta) = {params: [{key: "x", value: "2"}]}]; }`},
		{
			head + `message M { int32 a = 1 [(pii) = true, (check.range) = {min: 1, max: 2}]; }`,
			head + `message M { int32 a = 1 [(check.range) = { min: 1 max: 2 }, (pii) = true]; }`,
		},
		{head + `message M { int32 a = 1 [(pii) = false, (check.range) = {min: 1, max: 2}]; }`},
		{dashed, strings.Replace(dashed, ".my-db.2024.Row.", "", 1)},
		{strings.ReplaceAll(dashed, "my-db.2024", "my_db._2024")},
	} {
		subject := fmt.Sprint(i)
		first := must(s.CreateSchema(t.Context(), subject, protobuf(spellings[0])))
		if ids[first.ID] {
			t.Errorf("%s has the id of another schema", spellings[0])
		}
		ids[first.ID] = true
		for _, text := range spellings {
			s.expect("POST /subjects/"+subject, body(text, protobufType), fmt.Sprintf(`"version":1,"id":%d,`, first.ID))
			s.expect("POST /subjects/"+subject+"/versions", body(text, protobufType), fmt.Sprintf(`"id":%d,"version":1`, first.ID))
		}
		served := must(s.SchemaByID(sr.WithParams(t.Context(), sr.Format("serialized")), first.ID)).Schema
		if strings.Contains(string(must(base64.StdEncoding.DecodeString(served))), "pii") {
			t.Errorf("the descriptor of %s has an option that clients cannot resolve", spellings[0])
		}
	}
}

const parcel = `syntax = "proto3"; message Parcel { map<string, string> notes = 1;
	message Sent { string by = 1; } map<int32, bool> flags = 2; message Lost { string where = 1; } }`

var messageName = regexp.MustCompile(`message (\w+)`)

// nestedAt returns the message at the indexes [0, index] for korvet, for a client that reads the text like Java's, and
// for one that reads the descriptor.
func (s server) nestedAt(id, index int) string {
	ctx := s.t.Context()
	own := must(must(s.store.Schema(ctx, schema.ID{Number: int32(id)})).MessageAt([]int{0, index}))
	inText := messageName.FindAllStringSubmatch(must(s.SchemaTextByID(ctx, id)), -1)[1+index][1]
	serialized := must(s.SchemaByID(sr.WithParams(ctx, sr.Format("serialized")), id)).Schema
	var file descriptorpb.FileDescriptorProto
	if err := proto.Unmarshal(must(base64.StdEncoding.DecodeString(serialized)), &file); err != nil {
		s.t.Fatal(err)
	}
	return fmt.Sprint(own.Name(), " ", inText, " ", file.MessageType[0].NestedType[index].GetName())
}

func TestEachWriterGetsAnIDThatNumbersMessagesAsItDoes(t *testing.T) {
	s, ctx := start(t), t.Context()
	type writer struct {
		text       string
		sent, lost int
	}
	java, python := writer{parcel, 0, 1}, writer{descriptorOf(t, parcel), 1, 3}
	for subject, writers := range map[string][]writer{"a": {java, python}, "b": {python, java}} {
		first := must(s.RegisterSchema(ctx, subject, protobuf(writers[0].text), -1, -1))
		for _, w := range writers {
			found := must(s.LookupSchema(ctx, subject, protobuf(w.text)))
			again := must(s.RegisterSchema(ctx, subject, protobuf(w.text), -1, -1))
			if found.Version != 1 || again != found.ID || (found.ID == first) != (w == writers[0]) {
				t.Errorf("%s: registered %d, then found %d in version %d, then %d", subject, first, found.ID, found.Version, again)
			}
			got := s.nestedAt(found.ID, w.sent) + " " + s.nestedAt(found.ID, w.lost)
			if got != "Sent Sent Sent Lost Lost Lost" {
				t.Errorf("%s: the indexes %d and %d mean %s", subject, w.sent, w.lost, got)
			}
			s.expect(fmt.Sprintf("GET /schemas/ids/%d/versions", found.ID), "", fmt.Sprintf(`[{"subject":%q,"version":1}]`, subject))
			printed := must(s.SchemaTextByID(ctx, found.ID))
			s.expect("POST /subjects/"+subject, body(printed, protobufType), fmt.Sprintf(`"id":%d,`, found.ID))
		}
		s.expect("GET /subjects/"+subject+"/versions", "", "[1]")
	}
	twin := must(s.LookupSchema(ctx, "a", protobuf(python.text))).ID
	s.expect("DELETE /subjects/a", "", "[1]")
	s.expect("DELETE /subjects/a?permanent=true", "", "[1]")
	s.expect(fmt.Sprint("GET /schemas/ids/", twin), "", 40403)
}

func TestTwinsAreImportedButNotIssuedDuringAnImportOrAnUpgrade(t *testing.T) {
	s := start(t)
	descriptor := descriptorOf(t, parcel)
	s.expect("PUT /mode", `{"mode":"IMPORT"}`, "IMPORT")
	s.expect("POST /subjects/a/versions", body(parcel, protobufType, `"id":5,"version":1`), `"id":5,`)
	s.expect("POST /subjects/a", body(descriptor, protobufType), `"id":5,`)
	for range 2 {
		s.expect("POST /subjects/a/versions", body(descriptor, protobufType, `"id":9,"version":1`), `"id":9,"version":1`)
	}
	s.expect("POST /subjects/a", body(descriptor, protobufType), `"id":9,`)
	s.expect("GET /subjects/a/versions/1", "", `"id":5,`)
	s.expect("POST /subjects/b/versions", body(descriptor, protobufType, `"id":5,"version":1`), 42205)
	s.expect("POST /subjects/b/versions", body(parcel, protobufType, `"id":6,"version":1`), `"id":6,`)
	s.expect("DELETE /mode", "", "IMPORT")
}
