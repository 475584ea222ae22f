package typedcolumns

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/record"
)

// columnC returns the type of the column c and a record's cell in it. No value may be unfit.
func columnC(t *testing.T, s *Set, r *registry, in *record.Record) string {
	t.Helper()
	i := slices.IndexFunc(s.Columns(), func(c Column) bool { return c.Name == "c" })
	if i < 0 {
		t.Fatalf("the columns are %s", s)
	}
	cell := strings.NewReplacer(`_op="c" `, "", "c=", "", "unfit=0", "").Replace(stored(t, s, r, in))
	return TypeName(s.Columns()[i].Type()) + " " + strings.TrimSpace(cell)
}

// connectTypes has each type of Kafka Connect and of Debezium's relational connectors.
var connectTypes = func() []connectType {
	const times, data = "io.debezium.time.", "io.debezium.data."
	of := connectPrimitive
	wkb, srid := of("bytes", "", []byte{1, 2}).as("wkb"), of("int32", "", 4326).as("srid")
	const geometry = `struct<srid: int, wkb: binary> {"srid":4326,"wkb":"AQI="}`
	return []connectType{
		{of("boolean", "", true), "boolean true", "boolean"},
		{of("int8", "", -8), "int -8", ""},
		{of("int16", "", -16), "int -16", ""},
		{of("int32", "", -32), "int -32", ""},
		{of("int64", "", 1<<53+1), "long 9007199254740993", "long"},
		{of("float", "", 0.1), "float 0.1", ""},
		{of("double", "", 0.1), "double 0.1", "double"},
		{of("string", "", "Zoë"), `string "Zoë"`, "string"},
		{wkb, `binary "AQI="`, ""},
		{connectNested("array", "", variableScaleDecimal("1.50")), `list<string> ["1.50"]`, ""},
		{connectNested("map", "", of("string", "", "k"), wkb), `map<string, binary> {"k":"AQI="}`, ""},
		{connectNested("map", "", srid, of("int32", connectData+"Date", 1)), `map<int, date> {"4326":"1970-01-02"}`, ""},

		{connectDecimal("12.34", 10), "decimal(10, 2) 12.34", "decimal_bytes(10,2)"},
		{connectDecimal("12.34", 0), "decimal(38, 2) 12.34", "decimal_bytes(38,2)"},
		{connectDecimal("12.34", 65), `string "12.34"`, ""},
		{variableScaleDecimal("12.34"), `string "12.34"`, ""},
		{of("int32", connectData+"Date", 20000), `date "2024-10-04"`, "date"},
		{of("int32", connectData+"Time", 30600250), `string "08:30:00.25"`, ""},
		{of("int64", connectData+"Timestamp", -1500), `timestamptz "1969-12-31T23:59:58.5Z"`, "timestamp"},

		{of("int32", times+"Date", -1), `date "1969-12-31"`, "date"},
		{of("int32", times+"Time", 1500), `string "00:00:01.5"`, ""},
		{of("int64", times+"MicroTime", 1500), `string "00:00:00.0015"`, ""},
		{of("int64", times+"NanoTime", 1500), `string "00:00:00.0000015"`, ""},
		{of("int64", times+"Timestamp", 1500), `timestamp "1970-01-01T00:00:01.5"`, ""},
		{of("int64", times+"MicroTimestamp", 1500), `timestamp "1970-01-01T00:00:00.0015"`, ""},
		{of("int64", times+"NanoTimestamp", 1500), `timestamp "1970-01-01T00:00:00.000001"`, ""},
		{of("string", times+"ZonedTimestamp", "2026-01-02T03:04:05+02:00"), `timestamptz "2026-01-02T01:04:05Z"`, "timestamp"},
		{of("string", times+"ZonedTime", "08:30:00Z"), `string "08:30:00Z"`, "string"},
		{of("string", times+"IsoDate", "2026-01-02Z"), `date "2026-01-02"`, "date"},
		{of("string", times+"IsoTime", "08:30:00Z"), `string "08:30:00Z"`, "string"},
		{of("string", times+"IsoTimestamp", "2026-01-02T03:04:05Z"), `timestamp "2026-01-02T03:04:05"`, ""},
		{of("int32", times+"Year", 2026), "int 2026", ""},
		{of("int64", times+"MicroDuration", 1500), "long 1500", "long"},
		{of("int64", times+"NanoDuration", 1500), "long 1500", "long"},
		{of("string", times+"Interval", "P1Y2M3DT4H5M6S"), `string "P1Y2M3DT4H5M6S"`, "string"},

		{of("string", data+"Uuid", someUUID), `uuid "` + someUUID + `"`, ""},
		{of("string", data+"Json", `{"a":1}`), `string "{\"a\":1}"`, "string"},
		{of("string", data+"Xml", "<a/>"), `string "<a/>"`, "string"},
		{of("string", data+"Enum", "a"), `string "a"`, "string"},
		{of("string", data+"EnumSet", "a,b"), `string "a,b"`, "string"},
		{of("string", data+"Ltree", "a.b"), `string "a.b"`, "string"},
		{of("bytes", data+"Bits", []byte{5}), `binary "BQ=="`, ""},
		{connectNested("struct", data+"geometry.Geometry", srid, wkb), geometry, ""},
		{connectNested("struct", data+"geometry.Geography", srid, wkb), geometry, ""},
		{
			connectNested("struct", data+"geometry.Point", wkb, of("double", "", 1.5).as("x")),
			`struct<wkb: binary, x: double> {"wkb":"AQI=","x":1.5}`, "",
		},
		{connectNested("array", data+"FloatVector", of("float", "", 0.5)), "list<float> [0.5]", ""},
		{connectNested("array", data+"DoubleVector", of("double", "", 0.5)), "list<double> [0.5]", ""},
		{
			connectNested("struct", data+"SparseVector",
				connectNested("map", "", of("int16", "", 3), of("double", "", 0.5)).as("vector")),
			`struct<vector: map<int, double>> {"vector":{"3":0.5}}`, "",
		},
	}
}()

type connectType struct {
	connectValue
	want     string // the result of columnC
	declared string // gives the same result without a schema
}

// wantFrom applies the documented differences between the converters.
func (c connectType) wantFrom(converter string) string {
	losesName := strings.HasPrefix(c.name, "io.debezium.") && c.parts == nil
	switch {
	case converter == "JSON Schema":
		return strings.NewReplacer("int", "long", "float", "double").Replace(c.want)
	case converter == "Protobuf" && losesName && c.typ == "string":
		return fmt.Sprintf("string %q", c.value)
	case converter == "Protobuf" && losesName:
		return map[string]string{"int32": "int ", "int64": "long ", "bytes": "binary "}[c.typ] + encode(c.value)
	}
	return c.want
}

func TestEveryTypeOfConnectWithEveryConverter(t *testing.T) {
	for name, convert := range converters {
		for _, c := range connectTypes {
			for format, value := range map[Format]connectValue{{}: c.row(), {Debezium: true}: c.created()} {
				r := &registry{}
				in := convert(t, r, value)
				if got := columnC(t, learned(t, newSet(format), r, in), r, in); got != c.wantFrom(name) {
					t.Errorf("%s, %s %s, %+v: %s, want %s", name, c.typ, c.name, format, got, c.wantFrom(name))
				}
			}
		}
	}
}

func TestADeclaredTypeGivesTheSameWithEveryConverterAndWithoutASchema(t *testing.T) {
	for _, c := range append([]connectType{
		{variableScaleDecimal("12.3"), "decimal(10, 2) 12.30", "decimal(10,2)"},
		{variableScaleDecimal("12.3"), "decimal(10, 2) 12.30", "decimal_bytes(10,2)"},
		{variableScaleDecimal("1234"), "decimal(10, 2) 1234.00", "decimal_bytes(10,2)"}, // also valid base64
		{variableScaleDecimal("12.34"), "double 12.34", "double"},
		{variableScaleDecimal("12"), "long 12", "long"},
		{connectPrimitive("bytes", "", []byte("a")), `string "YQ=="`, "string"},
	}, connectTypes...) {
		if c.declared == "" {
			continue
		}

		r := &registry{}
		_, payload := c.created().envelope()
		records := map[string]*record.Record{"JSON": {Value: []byte(encode(payload))}}
		for name, convert := range converters {
			records[name] = convert(t, r, c.created())
		}

		for name, in := range records {
			s := newSet(Format{Debezium: true})
			s.Declare(byName(map[string]string{"c": c.declared}))
			if got := columnC(t, learned(t, s, r, in), r, in); got != c.want {
				t.Errorf("%s, %s %s as %s: %s, want %s", name, c.typ, c.name, c.declared, got, c.want)
			}
		}
	}
}

// rewritten returns the set after a backfill, which splits the records until the columns stay as they are.
func rewritten(t *testing.T, s *Set, r *registry, records ...*record.Record) *Set {
	for {
		for _, in := range records {
			stored(t, s, r, in)
		}
		if s.Version() == 0 {
			return s
		}
		s = learned(t, s, r)
	}
}

func TestANumberStaysANumberWhenItsTypeChanges(t *testing.T) {
	double, long := connectPrimitive("double", "", 1.5e6), connectPrimitive("int64", "", 7)
	huge, fine := strings.Repeat("9", 36)+".25", "0."+strings.Repeat("3", 20)
	list := func(v connectValue) connectValue { return connectNested("array", "", v) }
	for _, c := range []struct {
		from, to           connectValue
		typ, first, second string
	}{
		{double, connectDecimal("12.34", 12), "double", "1500000", "12.34"},
		{connectDecimal("12.34", 12), double, "double", "12.34", "1500000"},
		{connectPrimitive("float", "", 0.5), connectDecimal("12.34", 12), "double", "0.5", "12.34"},
		{double, connectDecimal("12.34", 65), "double", "1500000", "12.34"},
		{double, variableScaleDecimal("12.34"), "double", "1500000", "12.34"},
		{long, connectDecimal("12.34", 12), "decimal(21, 2)", "7.00", "12.34"},
		{long, variableScaleDecimal("0.5"), "decimal(38, 18)", "7.000000000000000000", "0.500000000000000000"},
		{connectDecimal("9.50", 0), connectDecimal("10.1234", 0), "decimal(38, 4)", "9.5000", "10.1234"},
		{connectDecimal("10.1234", 38), connectDecimal("9.50", 38), "decimal(38, 4)", "10.1234", "9.5000"},

		// Only text holds both values.
		{double, connectPrimitive("string", "", "n/a"), "string", `"1500000"`, `"n/a"`},
		{connectDecimal(huge, 0), connectDecimal("10.1234", 0), "string", `"` + huge + `"`, `"10.1234"`},
		{list(long), list(variableScaleDecimal(fine)), "list<string>", `["7"]`, `["` + fine + `"]`},
	} {
		for name, convert := range converters {
			r := &registry{}
			first := convert(t, r, c.from.created())
			s := learned(t, newSet(Format{Debezium: true}), r, first)
			second := convert(t, r, c.to.created())
			s = rewritten(t, s, r, first, second)

			for in, want := range map[*record.Record]string{first: c.first, second: c.second} {
				if got := columnC(t, s, r, in); got != c.typ+" "+want {
					t.Errorf("%s, from %s to %s: %s, want %s %s", name, c.first, c.second, got, c.typ, want)
				}
			}
		}
	}
}

func TestADocumentsDecimalStaysANumberAmongDoubles(t *testing.T) {
	r := &registry{}
	event := documentEncodings(t, r)["JSON"]
	first := &record.Record{Value: event("c", `{"c":0.5}`)}
	second := &record.Record{Value: event("c", `{"c":{"$numberDecimal":"1.5E+3"}}`)}
	if got := columnC(t, rewritten(t, newSet(Format{Debezium: true}), r, first, second), r, second); got != "double 1500" {
		t.Errorf("the column is %s", got)
	}
}

func TestAKeyInConnectsEnvelopeIsDecoded(t *testing.T) {
	in := &record.Record{
		Key:   converters["envelope"](t, nil, connectPrimitive("int32", "", 7).row()).Value,
		Value: []byte(`{"schema":{"type":"string"},"payload":"a line"}`),
	}
	expect(t, learned(t, newSet(Format{KeySchema: true}), nil, in), nil, in,
		"decoded_value string, decoded_key struct<c: int>", `decoded_value="a line" decoded_key={"c":7} unfit=0`)
}
