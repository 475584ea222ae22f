package loader

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/schema"
)

func TestRecordInput(t *testing.T) {
	keyed, asJSON := Input{Separator: ":"}, Input{Format: "json"}
	for _, c := range []struct {
		flags                Input
		input, want, problem string
	}{
		{keyed, "a:1\n\n  \nb:2:3", "a=1;b=2:3;", ""},
		{keyed, "\xef\xbb\xbfa:1\r\nb:2\r\n", "a=1;b=2;", ""},
		{keyed, "a:1\rb:2\r", "a=1;b=2;", ""},
		{keyed, "a: 1 \nb:\r\xe9", "a= 1 ;b=\r\xe9;", ""},
		{keyed, "\xff\xfea\x00:\x00\xe9\x00\r\x00\n\x00", "a=é;", ""},
		{keyed, "a\x00:\x001\x00\n\x00", "", "UTF-16"},
		{keyed, "\x1f\x8b\x08:", "", "compressed"},
		{Input{}, "\x7fELF\x02\x01\x01\x00\n", "", "--format raw"},
		{Input{}, "\x89PNG\r\n\x1a\n", "", "--format raw"},
		{keyed, "a:1\n\nb\nc:3", "a=1;", `line 3: "b" has no ":"`},
		{keyed, "a:1\nb:" + strings.Repeat("x", ordinaryRecordBytes), "a=1;", "line 2: the record is longer"},
		{Input{HasKey: true, Key: "k", Tombstones: true}, "\n", "k=;", ""},
		{Input{Format: "raw"}, "\xff\xfe\r\n\n", "=\xff\xfe\r\n\n;", ""},
		{asJSON, `{"key":"a","value":"/w==","value_encoding":"base64"}` + "\n \n", "a=\xff;", ""},
		{asJSON, "{\r\n \"key\": \"a\",\r\n \"headers\": [{\r\n }]\r\n}\r\n{\n\"value\": \"b\"\n}", "a=;=b;", ""},
		{asJSON, "{}\n{\n\"value\": \"b\"\n", "=;", "line 2"},
		{asJSON, "[\n{}\n]", "", "not an array"},
		{asJSON, `{"amount":42}`, "", `unknown field "amount"`},
		{asJSON, `{"value":{}}`, "", `"value" cannot be a JSON object`},
		{asJSON, `{"value":"a"}{"value":"b"}`, "", "not a JSON object"},
		{asJSON, "{\"value\":\"\xe9\"}", "", "not UTF-8"},
	} {
		got := ""
		err := c.flags.read(strings.NewReader(c.input), func(_ int, r *kgo.Record) error {
			got += fmt.Sprintf("%s=%s;", r.Key, r.Value)
			return nil
		})
		if got != c.want || (err == nil) != (c.problem == "") || !strings.Contains(fmt.Sprint(err), c.problem) {
			t.Errorf("%.50q: got %.50q and %v, want %q and %q", c.input, got, err, c.want, c.problem)
		}
	}
}

func TestJSONThatSpansLinesIsNotSentLineByLine(t *testing.T) {
	const array = "[\n  {\n    \"id\": 1\n  }\n]\n"
	var packed bytes.Buffer
	packer := gzip.NewWriter(&packed)
	_, _ = io.WriteString(packer, array) // A buffer never fails.
	_ = packer.Close()

	read := func(flags Input, input string) (lines int, _ error) {
		err := flags.read(strings.NewReader(input), func(int, *kgo.Record) error {
			lines++
			return nil
		})
		return lines, err
	}
	for _, input := range []string{
		array, packed.String(), "\xef\xbb\xbf" + strings.ReplaceAll(array, "\n", "\r\n"), "\n\n  " + array,
		"\xff\xfe[\x00\n\x00]\x00", "{\n\"a\": NaN\n}\n{\n}", "\x1e{\n}", "[ {\n} ]", "[\n1,\n2\n]",
		`[{"id":1},` + "\n" + `{"id":2}]`, `[{"id":1}` + "\n" + `,{"id":2}]`, `{"a": 1,` + "\n" + ` "b": 2}`,
		`{"data": [` + "\n\n" + `{`,
	} {
		for _, flags := range []Input{{}, {Separator: ":"}, {KeyFields: []string{"id"}}} {
			if lines, err := read(flags, input); lines > 0 || !strings.Contains(fmt.Sprint(err), "--format documents") {
				t.Errorf("%q: %d lines were sent, and then: %v", input, lines, err)
			}
		}
	}

	if lines, err := read(Input{}, "{}\n"+array); lines != 1 || !strings.Contains(fmt.Sprint(err), "line 2 begins JSON") {
		t.Errorf("after a whole object, %d lines were sent, and then: %v", lines, err)
	}
	if lines, err := read(Input{Format: "lines", HasFormat: true}, array); lines != 5 || err != nil {
		t.Errorf("with --format lines, %d lines were sent: %v", lines, err)
	}

	for input, want := range map[string]int{
		"{}\n[1]\n": 2, `{"id":1,` + "\n" + `{"id":2}`: 2, `{"id":"cut` + "\n{}": 2, `{}` + "\n" + `{"id":1`: 2,
		"[INFO] started\n[2027-01-08 06:00] ready": 2, "the response was:\n" + array: 6,
	} {
		if lines, err := read(Input{}, input); lines != want || err != nil {
			t.Errorf("%q: %d lines were sent, want %d: %v", input, lines, want, err)
		}
	}
}

// The records do not depend on how the input is split into reads.
func FuzzRecordInput(f *testing.F) {
	f.Add("a\r\n\nb\r", false)
	f.Add("\xef\xbb\xbf"+`{"value":"a"}`, true)
	f.Fuzz(func(t *testing.T, input string, asJSON bool) {
		read := func(in io.Reader) (got string) {
			flags := Input{Format: map[bool]string{false: "lines", true: "json"}[asJSON]}
			err := flags.read(in, func(line int, r *kgo.Record) error {
				got += fmt.Sprintln(line, r.Key, r.Value)
				return nil
			})
			return got + fmt.Sprint(err)
		}
		if whole, split := read(strings.NewReader(input)),
			read(iotest.OneByteReader(strings.NewReader(input))); whole != split {
			t.Errorf("%s, but byte by byte %s", whole, split)
		}
	})
}

func TestJSONForASchemaMaySpanLines(t *testing.T) {
	s, err := schema.Compile(t.Context(), schema.Definition{Format: schema.JSON, Text: `{"type":"object"}`}, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		flags                Input
		input, want, problem string
	}{
		{Input{}, "{\r\n  \"a\": \"}\\\"\",\r\n\r\n  \"b\": [\r\n{}\r\n]\r\n}\r\n \r\n{}", `1={"a":"}\"","b":[{}]};9={};`, ""},
		{Input{}, "{ \"a\": 1\n, \"b\":\n{ } }\n", `1={"a":1,"b":{}};`, ""},
		{Input{Separator: "="}, "[k={\n\"a\":\"=\"\n}\n", `1[k={"a":"="};`, ""},
		{Input{Format: "raw"}, "\xff\xfe{\x00\n\x00}\x00", "1={};", ""},
		{Input{}, "{}\n{\"a\":1\n{}\n{}", "1={};", "line 2: the value does not match"},
		{Input{}, "{\"a\":\"b}\n{}", "", "line 1: "},
		{Input{}, "[\n  {}\n]", "", "--format documents"},
	} {
		got := ""
		c.flags.encoders.Value = &messages.Encoder{Schema: s}
		err := c.flags.read(strings.NewReader(c.input), func(line int, r *kgo.Record) error {
			got += fmt.Sprintf("%d%s=%s;", line, r.Key, r.Value[5:])
			return nil
		})
		if got != c.want || (err == nil) != (c.problem == "") || !strings.Contains(fmt.Sprint(err), c.problem) {
			t.Errorf("%q: got %q and %v, want %q and %q", c.input, got, err, c.want, c.problem)
		}
	}
}

func TestEachKindOfWarningIsGivenOnce(t *testing.T) {
	const times = `{"type":"array","items":{"type":"long","logicalType":"timestamp-millis"}}`
	s, err := schema.Compile(t.Context(), schema.Definition{Format: schema.Avro, Text: times}, nil)
	if err != nil {
		t.Fatal(err)
	}
	var warnings []string
	flags := Input{warn: func(text string) { warnings = append(warnings, text) }}
	flags.encoders.Value = &messages.Encoder{Schema: s}
	const input = "[]\n[0,\"2025-11-09\"]\n[\"2025-11-10\",\"2025-11-09T00:00:00.0001Z\"]"
	err = flags.read(strings.NewReader(input), func(int, *kgo.Record) error { return nil })
	if err != nil || len(warnings) != 2 || !strings.HasPrefix(warnings[0], `line 2: in the value, field "[1]": the time has no`) {
		t.Errorf("%q, %v", warnings, err)
	}
}

func TestEveryFormatReadsRecordsUpToTheTopicsLimit(t *testing.T) {
	t.Parallel()
	text := strings.Repeat("x", 20<<20)
	object := `{"value":"` + text + `"}`
	for format, c := range map[string]struct{ input, want string }{
		"lines": {text + "\r\n", text}, "raw": {text, text}, "json": {object, text},
		"documents": {object, object}, "csv": {"value\n" + text, object},
	} {
		for limit, want := range map[int]string{1 << 20: "", 30 << 20: c.want} {
			input := Input{Format: format, topicLimit: func() int { return limit }}
			var got string
			err := input.read(strings.NewReader(c.input), func(_ int, r *kgo.Record) error {
				got += string(r.Value)
				return nil
			})
			if got != want || (err != nil) != (want == "") {
				t.Errorf("%s with a limit of %d: %d bytes, %v", format, limit, len(got), err)
			}
		}
	}
}
