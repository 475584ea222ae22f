package unprefixed

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/codec"
)

// subject has schemas whose ids are their version numbers.
type subject []*schema.Schema

func (s subject) Schema(_ context.Context, id schema.ID) (*schema.Schema, error) {
	return s[id.Number-1], nil
}

func compile(t testing.TB, texts ...string) (s subject) {
	t.Helper()
	for _, text := range texts {
		definition := schema.Definition{Format: schema.Avro, Text: text}
		if !strings.HasPrefix(text, "{") {
			definition = schema.Definition{Format: schema.Protobuf, Text: `syntax = "proto3"; ` + text}
		}
		compiled, err := schema.Compile(t.Context(), definition, nil)
		if err != nil {
			t.Fatal(err)
		}
		s = append(s, compiled)
	}
	return s
}

func (s subject) reader(t testing.TB, named topicconfig.Subject) *Reader {
	t.Helper()
	v := Versions{Subject: named}
	for i := range int32(len(s)) {
		v = v.With([]schema.Version{{Number: i + 1, ID: i + 1}})
	}
	r, err := Load(t.Context(), s, v)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// avro returns a record whose fields have the form name:type.
func avro(fields ...string) string {
	for i, field := range fields {
		name, typ, _ := strings.Cut(field, ":")
		fields[i] = fmt.Sprintf(`{"name":%q,"type":%s}`, name, typ)
	}
	return `{"type":"record","name":"R","fields":[` + strings.Join(fields, ",") + `]}`
}

func trip(fields string) string { return "message Trip { string city = 1; " + fields + " }" }

func debeziumTime(name string) string {
	return `import "confluent/meta.proto"; ` + trip(`int64 at = 2 [(confluent.field_meta) = {
		params: [{key: "connect.name", value: "io.debezium.time.`+name+`"}]}];`)
}

func read(r *Reader, data string) string {
	reading, err := r.Parse([]byte(data), nil)
	switch {
	case errors.Is(err, ErrAmbiguous):
		return "ambiguous"
	case err != nil:
		return "none"
	case reading.Schema == nil:
		return "id " + reading.ID.String()
	}
	text, _ := codec.AppendJSON(nil, reading.Schema, reading.Envelope)
	return string(text)
}

const oslo = "\x0a\x04Oslo"

var changes = []struct {
	name, first, second string
	difference          difference
	readings            map[string]string
}{
	{"an added Protobuf field", trip("int64 km = 2;"), trip("int64 km = 2; int64 tip = 3;"), agrees, map[string]string{
		oslo + "\x10\x07": `{"city":"Oslo","km":7}`, oslo + "\x18\x01": `{"city":"Oslo","km":0,"tip":1}`,
		oslo + "\x20\x01": "none", "": `{"city":"","km":0}`, "\x00\x00\x00\x00\x02\x00" + oslo: "id 2", "{}": "none",
	}},
	{"a reused number", trip("int64 km = 2;"), trip("int64 price = 2;"), conflicts, map[string]string{
		oslo + "\x10\x07": "ambiguous", oslo: `{"city":"Oslo"}`,
	}},
	{"another encoding", trip("int64 km = 2;"), trip("sint64 km = 2;"), conflicts, map[string]string{
		"\x10\x07": "ambiguous",
	}},
	{"another wire type", trip("int64 km = 2;"), trip("string note = 2;"), dropsDefaults, map[string]string{
		"\x10\x07": `{"city":"","km":7}`, "\x12\x01x": `{"city":"","note":"x"}`,
	}},
	{"a wider integer", trip("int32 km = 2;"), trip("int64 km = 2;"), agrees, map[string]string{
		"\x10\x80\x80\x80\x80\x10": `{"city":"","km":4294967296}`,
	}},
	{"an added symbol", trip("enum E { A = 0; } E e = 2;"), trip("enum E { A = 0; B = 1; } E e = 2;"), agrees,
		map[string]string{"\x10\x01": `{"city":"","e":"B"}`}},
	{"a nested number", trip("message P { int32 x = 1; } P p = 2;"), trip("message P { int32 y = 1; } P p = 2;"), conflicts,
		map[string]string{"\x12\x02\x08\x01": "ambiguous", oslo: `{"city":"Oslo"}`}},
	{"an added Avro field", avro(`a:"int"`), avro(`a:"long"`, `b:["null","int"]`), agrees, map[string]string{
		"\x02": `{"a":1}`, "\x02\x00": `{"a":1,"b":null}`, "\x02\x00\x00": "none",
	}},
	{"swapped fields", avro(`a:"int"`, `b:"int"`), avro(`b:"int"`, `a:"int"`), conflicts, map[string]string{
		"\x02\x04": "ambiguous",
	}},
	{"an alias", avro(`a:"int"`), avro(`b:"int","aliases":["a"]`), agrees, map[string]string{"\x02": `{"a":1}`}},
	{"another unit", avro(`a:{"type":"long","logicalType":"timestamp-millis"}`),
		avro(`a:{"type":"long","logicalType":"timestamp-micros"}`), conflicts, map[string]string{"\x02": "ambiguous"}},
	{"another unit of Debezium's", avro(`a:{"type":"long","connect.name":"io.debezium.time.Timestamp"}`),
		avro(`a:{"type":"long","connect.name":"io.debezium.time.MicroTimestamp"}`), conflicts,
		map[string]string{"\x02": "ambiguous"}},
	{"another unit in Protobuf", debeziumTime("Timestamp"), debeziumTime("MicroTimestamp"), conflicts,
		map[string]string{"\x10\x07": "ambiguous"}},
	{"another subject's id", avro(`a:"int"`), avro(`a:"long"`), agrees, map[string]string{"\x00\x00\x00\x00\x09\x02x": "none"}},
	{"an inserted field", avro(`s:"string"`), avro(`n:"int"`, `s:"string"`), mayDiffer, map[string]string{
		"\x02x": `{"s":"x"}`, "\x0e\x02x": `{"n":7,"s":"x"}`, "\x04\x02x": "ambiguous",
	}},
	{"a zero byte first", avro(`n:["null","int"]`, `s:"string"`), avro(`n:["null","int"]`, `s:"string"`, `b:"int"`), agrees,
		map[string]string{"\x00\x08Oslo": `{"n":null,"s":"Oslo"}`, "\x00\x00\x00\x00\x01\x00\x02x": "id 1"}},
	{"a prefix that is data too", avro(`a:"int"`), avro(`a:"int"`, `b:"float"`, `c:"int"`), agrees,
		map[string]string{"\x00\x00\x00\x00\x01\x02": "ambiguous"}},
}

func TestARecordHasOneReadingOrNone(t *testing.T) {
	for _, c := range changes {
		t.Run(c.name, func(t *testing.T) {
			s := compile(t, c.first, c.second)
			r := s.reader(t, topicconfig.Subject{})
			for data, want := range c.readings {
				if got := read(r, data); got != want {
					t.Errorf("%q is %s, want %s", data, got, want)
				}
			}

			_, conflict := s[:1].reader(t, topicconfig.Subject{}).Conflict(s[1])
			extends := r.Extends([]int32{1})
			if conflict != (c.difference == conflicts) || extends != (c.difference == agrees) {
				t.Errorf("conflict is %v, and extends is %v", conflict, extends)
			}
		})
	}
}

func TestTheTopicSelectsMessagesAndVersions(t *testing.T) {
	const stop = "message Stop { string name = 1; } "
	for _, c := range []struct {
		texts []string
		named topicconfig.Subject
		want  string
	}{
		{[]string{stop + trip("Stop stop = 2;")}, topicconfig.Subject{}, `{"city":"Oslo"}`},
		{[]string{stop + trip("")}, topicconfig.Subject{}, "ambiguous"},
		{[]string{stop + trip("")}, topicconfig.Subject{Message: "Trip"}, `{"city":"Oslo"}`},
		{[]string{stop + trip("")}, topicconfig.Subject{Message: "Tour"}, "none"},
		{[]string{stop, trip("")}, topicconfig.Subject{Versions: "2-"}, `{"city":"Oslo"}`},
		{[]string{"message Trip {}", trip("") + "message All { Trip t = 9; }"}, topicconfig.Subject{}, `{"city":"Oslo"}`},
	} {
		if got := read(compile(t, c.texts...).reader(t, c.named), oslo); got != c.want {
			t.Errorf("%q with %+v gives %s, want %s", c.texts, c.named, got, c.want)
		}
	}
}

// Tables rely on this when they keep their files.
func FuzzAVersionThatAgreesChangesNoReading(f *testing.F) {
	var before, after []*Reader
	for _, c := range changes {
		s := compile(f, c.first, c.second)
		before = append(before, s[:1].reader(f, topicconfig.Subject{}))
		after = append(after, s.reader(f, topicconfig.Subject{}))
		for data := range c.readings {
			f.Add(data)
		}
	}

	f.Fuzz(func(t *testing.T, data string) {
		for i, c := range changes {
			was, is := read(before[i], data), read(after[i], data)
			if c.difference == agrees && strings.HasPrefix(was, "{") && is != was {
				t.Errorf("after %s, %s is %s", c.name, was, is)
			}
		}
	})
}
