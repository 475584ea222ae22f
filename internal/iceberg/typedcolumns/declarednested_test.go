package typedcolumns

import (
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/iceberg/decode"
)

// declareText declares the columns of a topic setting.
func (m *modelTable) declareText(text string) {
	m.t.Helper()
	settings, _ := topicconfig.New(topicconfig.Options{})
	config := settings.Effective("t", map[string]string{"remote.storage.iceberg.columns": text})
	m.ordered = config.DeclaredColumns()
	if m.ordered == nil {
		m.t.Fatalf("%s is invalid", text)
	}
	m.add()
}

func TestWholeNestedTypesConvertTheirParts(t *testing.T) {
	for _, c := range []struct {
		declared, typ, value, cell string
		unconverted                int64
	}{
		{"int", "int", `-2147483648`, `-2147483648`, 0},
		{"float", "float", `0.1`, `0.1`, 0},
		{"binary", "binary", `"AP8="`, `"AP8="`, 0},
		{"list<long>", "list<long>", `[9007199254740993,null,"2","N/A"]`, `[9007199254740993,null,2,null]`, 0},
		{"list<int>", "list<int>", `[1,2147483648]`, `[1,null]`, 1},
		{"list<string>", "list<string>", `["","N/A","null",null,7]`, `["","N/A","null",null,"7"]`, 0},
		{"list<json>", "list<string>", `["a",{"b":1}]`, `["\"a\"","{\"b\":1}"]`, 0},
		{"list<timestamp_s>", "list<timestamptz>", `[1]`, `["1970-01-01T00:00:01Z"]`, 0},
		{"map<long,decimal(4,2)>", "map<long, decimal(4, 2)>", `{"1":1,"1.0":2.5,"x":3,"":4}`, `{"1":2.50}`, 1},
		{"map<string,list<long>>", "map<string, list<long>>", `{"":[],"null":null}`, `{"":[],"null":null}`, 0},
		{`struct<"a.b":long,a_b:long>`, "struct<a_b: long, a_b_2: long>", `{"a_b":2,"a.b":1,"c":3}`, `{"a.b":1,"a_b":2}`, 0},
	} {
		m := newAutoTable(t)
		m.format.NestedTypes = true
		m.declareText("v:" + c.declared)
		m.add(`{"v":` + c.value + `}`)
		m.expect("v "+c.typ, "v="+c.cell)
		if m.count(Unconverted) != c.unconverted || m.rewrites > 0 || m.set().Version() > 0 || !m.set().Columns()[0].NeedsFormat9() {
			t.Errorf("%s: %d misfits, %d rewrites, version %d", c.declared, m.count(Unconverted), m.rewrites, m.set().Version())
		}
	}
}

func TestADeclaredNestedTypeFollowsItsDeclaration(t *testing.T) {
	m := newAutoTable(t)
	m.format.NestedTypes = true
	m.add(`{"s":{"a":1,"b":2},"x.y":3,"x":{"y":4}}`)
	m.declareText(`s:struct<b:string>,"x.y":double`)
	m.expect("s struct<b: string>, x_y double, x struct<y: long>", `s={"b":"2"} x_y=3 x={"y":4}`)

	m.ordered = nil
	m.add()
	m.expect("s struct<a: long, b: long>, x_y long, x struct<y: long>", `s={"a":1,"b":2} x_y=3 x={"y":4}`)
}

func TestTheDeepestDeclaredTypeCanBeStored(t *testing.T) {
	const depth = topicconfig.MaxTypeNesting
	typ := strings.Repeat("list<", depth) + "long" + strings.Repeat(">", depth)
	value := strings.Repeat("[", depth) + "1" + strings.Repeat("]", depth)
	m := newAutoTable(t)
	m.declareText("v:" + typ)
	m.add(`{"v":` + value + `}`)
	m.expect("v "+typ, "v="+value)
	if depth != decode.MaxNesting {
		t.Errorf("a declaration may have %d levels, and a column %d", depth, decode.MaxNesting)
	}
}

func TestATableCanHaveOnlyItsDeclaredColumns(t *testing.T) {
	m := newAutoTable(t)
	m.format = Format{DeclaredOnly: true, NestedTypes: true}
	m.declareText("schema:string,payload:long,at:timestamp_ntz")
	m.add(`{"schema":"s","payload":1,"at":"2027-01-09T10:00:00","b":2,"B":3}`)
	m.expect("schema string, payload long, at timestamp", `schema="s" payload=1 at="2027-01-09T10:00:00"`)

	m.declareText("b:long,at:timestamp,schema:string")
	m.expect("b long, at timestamptz, schema string", `b=2 at="2027-01-09T10:00:00Z" schema="s"`)
	m.declareText("schema:string,B:long")
	m.expect("schema string, B long", `schema="s" B=3`)
	m.declareText("B:long,schema:string")
	m.expect("B long, schema string")

	if len(m.tally.Misfits.Counts) > 0 || m.set().Version() > 0 {
		t.Errorf("the misfits are %v, and the version is %d", m.tally.Misfits.Counts, m.set().Version())
	}
}

func TestCheckColumnNameAgreesWithTheTable(t *testing.T) {
	for _, name := range []string{
		"total", "sum(a, b)", "größe", " a ", "offset", "_kafka_misfits", strings.Repeat("x", 300), "a.b", `a"b`, "a'b", `a\b`, "a\nb",
		"_KAFKA_key", "kafka_partition", "_pos",
	} {
		m := newAutoTable(t)
		m.format.DeclaredOnly = true
		m.declareText(topicconfig.QuoteName(name) + ":long")
		if err := CheckColumnName(name, "_kafka_"); (err == nil) != (m.columns() == name+" long") {
			t.Errorf("%q gets the column %s, and the check says: %v", name, m.columns(), err)
		}
	}
}

func FuzzDeclaredNestedValues(f *testing.F) {
	f.Add(`{"v":{"l":[1,"x",null],"m":{"1":{"b":"AA=="},"x":2},"u":[[]]}}`)
	f.Fuzz(func(t *testing.T, value string) {
		m := newAutoTable(t)
		m.format.DeclaredOnly = true
		m.declareText("v:struct<l:list<float>,m:map<int,struct<b:binary>>,u:list<list<uuid>>>")
		m.add(value)
		m.expectCurrentRows()
	})
}
