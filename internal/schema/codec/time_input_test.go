package codec

import (
	"fmt"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/schema"
)

// reencode returns the field "t" as it is stored, followed by any warning, or else the error.
func reencode(t *testing.T, s *schema.Schema, value string) string {
	data, warnings, err := Encoder{Schema: s}.Encode([]byte(`{"t":` + value + `}`))
	if err != nil {
		return "error: " + err.Error()
	}
	envelope, _ := schema.Parse(schema.Value, data, nil)
	printed, err := AppendJSON(nil, s, envelope)
	if err != nil {
		t.Fatal(err)
	}
	got := strings.Trim(strings.TrimPrefix(string(printed), `{"t":`), `"}`)
	for _, w := range warnings {
		got += "; " + w.Text
	}
	return got
}

func avroWith(t *testing.T, field string) *schema.Schema {
	return compile(t, schema.Avro, `{"type":"record","name":"R","fields":[{"name":"t","type":`+field+`}]}`)
}

func logical(name string) string {
	kind := "long"
	if name == "date" || name == "time-millis" {
		kind = "int"
	}
	return fmt.Sprintf(`{"type":%q,"logicalType":%q}`, kind, name)
}

func TestSpellingsOfAnInstant(t *testing.T) {
	const instant, noZone = "2025-11-09T07:05:00Z", `; field "t": the time has no zone`
	for _, s := range []*schema.Schema{
		avroWith(t, logical("timestamp-millis")), avroWith(t, `["null",`+logical("timestamp-nanos")+`]`),
		compile(t, schema.Protobuf, `syntax = "proto3"; import "google/protobuf/timestamp.proto";
			message R { google.protobuf.Timestamp t = 1; }`),
	} {
		for _, text := range []string{
			"2025-11-09 07:05:00Z", "2025-11-09t07:05:00z", "2025-11-09T07:05Z", "2025-11-09T07:05:00.000+0000",
			"2025-11-09 09:05:00+02", "2025-11-09 12:35:00 +05:30", "2025-11-08T23:05:00-0800", "20251109T070500Z",
			"2025/11/09 7:05:00 UTC", "2025-11-09 08:05:00 +0100 CET", "2025-11-09T08:05+01:00[Europe/Oslo]",
			"2025-11-09T07:05:00,0Z", "Sun, 09 Nov 2025 07:05:00 GMT", "Sun, 9 Nov 2025 08:05:00 +0100", " " + instant,
		} {
			if got := reencode(t, s, `"`+text+`"`); got != instant {
				t.Errorf("%s %q: %s", s.Format(), text, got)
			}
		}
		if got := reencode(t, s, `"2025-11-09 07:05:00"`); !strings.HasPrefix(got, instant+noZone) {
			t.Errorf("%s without a zone: %s", s.Format(), got)
		}
		for _, text := range []string{
			"09/11/2025 07:05:00Z", "2025-11-09 07:05:00 CST", "Sun, 09 Nov 2025 07:05:00 EST", "2025-02-30T00:00:00Z",
			"07:05:00Z", "2025-11-09 7:05 PM", "1762671900", "",
		} {
			if got := reencode(t, s, `"`+text+`"`); !strings.HasPrefix(got, `error: field "t": expected a time`) {
				t.Errorf("%s %q: %s", s.Format(), text, got)
			}
		}
	}
}

func TestTimesOfEachKindAndUnit(t *testing.T) {
	millis := logical("timestamp-millis")
	for _, c := range []struct{ field, value, want string }{
		{millis, `1762671900000`, "2025-11-09T07:05:00Z"},
		{millis, `1500`, "1970-01-01T00:00:01.5Z"},
		{millis, `1762671900`, `error: field "t": 1762671900 looks like Unix seconds, but would be stored as 1970-01-21T`},
		{`["null",` + millis + `]`, `1762671900`, `error: field "t": 1762671900 looks like Unix seconds`},
		{logical("local-timestamp-micros"), `1762671900000`, `error: field "t": 1762671900000 looks like Unix milli`},
		{logical("timestamp-nanos"), `1762671900000000`, `error: field "t": 1762671900000000 looks like Unix micro`},
		{millis, `1762671900000000`, `1762671900000000; field "t": the number means`},
		{millis, `20251109`, `1970-01-01T05:37:31.109Z; field "t": the number means`},
		{millis, `"1970-01-21T09:37:51.9Z"`, "1970-01-21T09:37:51.9Z"},
		{millis, `"2025-11-09T07:05:00.123999Z"`, `2025-11-09T07:05:00.123Z; field "t": the time has more digits`},
		{millis, `"1969-12-31T23:59:59.9999Z"`, `1969-12-31T23:59:59.999Z; field "t": the time has more digits`},
		{logical("timestamp-nanos"), `"2300-01-01T00:00:00Z"`, "error: "},
		{logical("local-timestamp-millis"), `"2025-11-09 07:05"`, "2025-11-09T07:05:00"},
		{logical("local-timestamp-millis"), `"2025-11-09T07:05:00+01:00"`, "error: "},
		{logical("date"), `"2025/11/09"`, "2025-11-09"},
		{logical("date"), `"1950-11-09 00:00:00"`, "1950-11-09"},
		{logical("date"), `"2025-11-09T07:05:00Z"`, "error: "},
		{logical("date"), `20251109`, `20251109; field "t": the number means`},
		{logical("time-millis"), `"7:05"`, "07:05:00"},
		{logical("time-millis"), `"2025-11-09"`, "error: "},
		{`[` + millis + `,"string"]`, `"2025-11-09 07:05"`, "2025-11-09 07:05"},
		{`[` + logical("date") + `,` + millis + `]`, `"2025-11-09T00:00:00Z"`, "2025-11-09T00:00:00Z"},
	} {
		got := reencode(t, avroWith(t, c.field), c.value)
		isPartial := strings.Contains(c.want, ": ")
		if got != c.want && !(isPartial && strings.HasPrefix(got, c.want)) {
			t.Errorf("%s as %s: got %s, want %s", c.value, c.field, got, c.want)
		}
	}
}
