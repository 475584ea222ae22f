package rows

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/codec"
)

func TestCSVAsItIsSaved(t *testing.T) {
	const same = `2{"a":"é","b":1.5}`
	for _, c := range [][3]string{
		{"a,b\né,1.5", same},
		{"\ufeff\"a\",\"b\"\r\n\"é\",\"1.5\"\r\n\x1a", same},
		{"a;b;;\ré;1,5;;\r;;;\r\r", same},
		{"a|b\né|1.5|\n", same},
		{"a, b\n\"é\", \"1.5\"\n", same},
		{"\xff\xfea\x00\t\x00b\x00\r\x00\n\x00\xe9\x00\t\x001\x00,\x005\x00", same},
		{"a,b\n\xe9,1.5", same, "Windows-1252"},
		{"a,b\né,1.5\n\ufeffa,b\n", same, "line 3 repeats the header"},
		{"sep=:\r\na:b\r\n1:2", `3{"a":1,"b":2}`},
		{"a;b, EUR\nx;1,5", `2{"a":"x","b, EUR":1.5}`},
		{"a;b\n0,5;1,250", `2{"a":0.5,"b":1.250}`},
		{"a,b\n\"1,2\",1.250", `2{"a":"1,2","b":1.250}`, "--decimal-mark"},
		{"\na,b\n\"x\r\n\r\n\"\"y\",\n\n5\" disk, z\n", `3{"a":"x\n\n\"y","b":null} 7{"a":"5\" disk","b":" z"}`},
		{",a,a,a_2\n1,2,3,4", `2{"column_1":1,"a":2,"a_3":3,"a_2":4}`, `repeats "a"`},
		{"a\tb\nx\t1.500", `2{"a":"x","b":"1.500"}`, "--decimal-mark"},
		{"a\tb\n0.5\t1.500", `2{"a":0.5,"b":1.500}`},
		{"a\n1.500", `2{"a":"1.500"}`, "--decimal-mark"},
		{"a,b\n", ""},
		{"", ""},
		{"x,1\ny,2", `2{"x":"y","1":2}`, "taken for the header"},
		{"a,b\né,1.5\n\nx\n", same, "error: line 4: the number of cells is 1, but 2"},
		{"a,b\né,1.5\nx,y,2\n", same, "error: line 3: the number of cells is 3, but 2"},
		{"a,b\né,1.5\nx,\"2\ny,3\n", same, "error: line 3: a quoted cell"},
		{"a,b\né,1.5\n5\",\"2\ny,3\n", same, "error: line 3: a quoted cell"},
		{"a,b\né,1.5\n\xe9,2\n", same, "error: line 3: the input mixes"},
		{"Report\na;b\n1;2", `3{"a":1,"b":2}`, "--skip-lines"},
		{"Report;\na;b\n1;2", `3{"a":1,"b":2}`, "--skip-lines"},
		{"PK\x03\x04", "", "workbook"},
		{`{"a":1,"b":2}`, "", "--format documents"},
	} {
		expect(t, CSV{}.Read, c[0], c[1], c[2])
	}
}

func TestColumnsAreNumbersOnlyIfThatLosesNothing(t *testing.T) {
	for _, c := range [][3]string{
		{"1 -2.50 .05 1e-05 1.0E10 0.30000000000000004", "1 -2.50 0.05 1e-05 1.0E10 0.30000000000000004"},
		{"1.10 1.90 3", "1.10 1.90 3"},
		{"12.5 3.50 4.05", "12.5 3.50 4.05"},
		{"1.234 2,5 1.000.000,25", "1234 2.5 1000000.25"},
		{"1,234 2.5 1'000.25", "1234 2.5 1000.25"},
		{"TRUE false", "true false"},
		{"NA 1", "null 1", "missing value"},
		{"kg 1 2", `"kg" "1" "2"`, `"kg" is not a number`},
		{"a Total", `"a" "Total"`, "may be a total"},
		{"NA NO", `"NA" "NO"`},
		{"007 12", `"007" "12"`},
		{"12 007", `"12" "007"`, `line 3: column "v" is text`},
		{"1.10 1.9", `"1.10" "1.9"`, "--number-column"},
		{"1 true", `"1" "true"`, "another type"},
		{"1.234 5", `"1.234" "5"`, "--decimal-mark"},
		{"192.168.100.200", `"192.168.100.200"`, "--decimal-mark"},
		{"1E5", `"1E5"`},
		{"+4722334455", `"+4722334455"`},
		{"9007199254740993", `"9007199254740993"`},
		{"0.1234567890123456789", `"0.1234567890123456789"`},
		{"1e-999", `"1e-999"`},
	} {
		var want []string
		for i, value := range strings.Fields(c[1]) {
			want = append(want, fmt.Sprintf(`%d{"v":%s}`, i+2, value))
		}
		expect(t, CSV{Delimiter: ';'}.Read, "v\n"+strings.ReplaceAll(c[0], " ", "\n"), strings.Join(want, " "), c[2])
	}
}

func TestACodeAfterTheSampleStaysExact(t *testing.T) {
	for _, code := range []string{"007", "1.10", "1E5", "12345678901234567890"} {
		got := readAll(t, CSV{}.Read, strings.NewReader("v\n"+strings.Repeat("1.1\n", sampleRows)+code+"\n2"))
		want := `10001{"v":1.1} 10002{"v":"` + code + `"} 10003{"v":"2"}`
		if !strings.HasSuffix(got.rows, want) || !strings.HasPrefix(got.messages, "warning: line 10002: ") {
			t.Errorf("%s: %s %s", code, got.rows[len(got.rows)-len(want):], got.messages)
		}
	}
}

func TestADatabasesNullInTextGetsAWarning(t *testing.T) {
	expect(t, CSV{}.Read, "a,b,c,d\n\"x\",NULL,1,\"NULL\"\nNULL,y,2,z",
		`2{"a":"x","b":"NULL","c":1,"d":"NULL"} 3{"a":"NULL","b":"y","c":2,"d":"z"}`,
		`NULL stays text in "b", "a"; if it stands for no value, pass --missing-value NULL`)
	expect(t, CSV{MissingValues: []string{"NULL"}}.Read, "a,b\nx,y\nNULL,z", `2{"a":"x","b":"y"} 3{"a":null,"b":"z"}`, "")

	got := readAll(t, CSV{}.Read, strings.NewReader("v\n"+strings.Repeat("x\n", sampleRows)+`\N`))
	if want := `warning: \N stays text in "v"; if it stands for no value, pass --missing-value '\N'`; got.messages != want {
		t.Errorf("after the sample: %s", got.messages)
	}
}

func TestOptionsOverrideWhatIsInferred(t *testing.T) {
	typed := CSV{TextColumns: []string{"a"}, NumberColumns: []string{"b"}}
	expect(t, typed.Read, "a,b\n1.10,007\n,1E5\n1,x", `2{"a":"1.10","b":7} 3{"a":null,"b":1E5}`, `error: line 4: column "b"`)
	expect(t, typed.Read, "a,c\n", "", `no column "b"`)
	expect(t, CSV{DecimalMark: ',', SkipLines: 2}.Read, "\"Report\n\na,b\n1.234,\"1,234\"", `4{"a":1234,"b":1.234}`, "")
}

func TestASlowStreamDoesNotWaitForAFullSample(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in, out := io.Pipe()
		go func() { _, _ = io.WriteString(out, "a,b\n1,2\n3,") }()

		var got string
		err := CSV{}.Read(in, Sink{CheckSize: func(int) error { return nil }, Row: func(line int, object []byte) error {
			got += string(object)
			if line > 2 {
				return nil
			}
			_, err := io.WriteString(out, "4\n")
			return errors.Join(err, out.Close())
		}})
		if err != nil || got != `{"a":1,"b":2}{"a":3,"b":4}` {
			t.Errorf("%s, %v", got, err)
		}
	})
}

func accepts(t *testing.T, format schema.Format, text string) func(string) codec.Kinds {
	s, err := schema.Compile(t.Context(), schema.Definition{Format: format, Text: text}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return codec.Encoder{Schema: s}.Accepts
}

const avroRow = `{"type":"record","name":"R","fields":[{"name":"s","type":"string"},{"name":"n","type":"long"},
	{"name":"d","type":["null","double"]},{"name":"b","type":"boolean"},{"name":"l","type":{"type":"array","items":"int"}}]}`

func TestASchemaGivesColumnsTheirTypes(t *testing.T) {
	for format, text := range map[schema.Format]string{
		schema.Avro:     avroRow,
		schema.Protobuf: `syntax="proto3"; message R { string s=1; int64 n=2; double d=3; bool b=4; repeated int32 l=5; }`,
		schema.JSON: `{"allOf":[{"properties":{"s":{"type":"string"},"n":{"type":"integer"},
			"d":{"anyOf":[{"type":"null"},{"type":"number"}]},"b":{"type":"boolean"},"l":{"type":"array"}}}]}`,
	} {
		expect(t, CSV{Accepts: accepts(t, format, text)}.Read,
			"s;n;d;b;l\n1.10;007;2,5;YES;[1]\n7;9007199254740993;;0;[]\n7;x;;0;[]",
			`2{"s":"1.10","n":7,"d":2.5,"b":true,"l":[1]} 3{"s":"7","n":9007199254740993,"d":null,"b":false,"l":[]}`,
			`error: line 4: column "n": "x" is not a number`)
	}
}

func TestASpreadsheetsDateIsNotTakenForDaysSince1970(t *testing.T) {
	dates := CSV{Accepts: accepts(t, schema.Avro,
		`{"type":"record","name":"R","fields":[{"name":"d","type":{"type":"int","logicalType":"date"}}]}`)}
	expect(t, dates.Read, "d\n2024-01-02\n45293", `2{"d":"2024-01-02"}`, `error: line 3: column "d": "45293" may be`)

	dates.NumberColumns = []string{"d"}
	expect(t, dates.Read, "d\n19724", `2{"d":19724}`, "")
}

func TestKeysComeFromFields(t *testing.T) {
	for _, c := range []struct {
		key  *Key
		want string
	}{
		{NewKey([]string{"n"}, nil), "007"},
		{NewKey([]string{"user.id"}, nil), "1.10"},
		{NewKey([]string{"s", "n"}, nil), `{"s":"5","n":"007"}`},
		{NewKey([]string{"s"}, accepts(t, schema.Avro, `"string"`)), `"5"`},
		{NewKey([]string{"n"}, accepts(t, schema.Avro, avroRow)), `{"n":7}`},
		{NewKey([]string{"none"}, nil), ""},
		{NewKey([]string{"absent"}, nil), ""},
	} {
		got, err := c.key.Of([]byte(`{"s":5,"n":" 007","user":{"id":1.10},"none":null}`))
		if string(got) != c.want || (err != nil) != (c.want == "") {
			t.Errorf("got %s and %v, want %s", got, err, c.want)
		}
	}
}
