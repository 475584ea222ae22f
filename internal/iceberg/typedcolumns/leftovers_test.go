package typedcolumns

import (
	"fmt"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/schema"
)

// newNarrowTable has room for two columns, eight primitive fields and eight spare ones.
func newNarrowTable(t *testing.T) *modelTable {
	m := newAutoTable(t)
	m.format.Leftovers = true
	m.limits.Columns = 2
	return m
}

func objectOf(n int, format string) string { return "{" + strings.Join(numbered(n, format), ",") + "}" }

func (m *modelTable) expectLeftovers(row int, want string) {
	m.t.Helper()
	_, got, _ := strings.Cut(m.row(row), MisfitsColumn+"=")
	if got != want {
		m.t.Errorf("row %d has the leftovers\n%.1000s, want\n%.1000s", row, got, want)
	}
	m.expectCurrentRows()
}

func TestATopLevelFieldGetsAColumnWhenNestedOnesHaveUsedUpTheLimit(t *testing.T) {
	for last, want := range map[string]string{
		`"kim"`: `b="kim"`, `7`: "b=7", `{"by":{"id":7},"n":1,"ok":true}`: `b={"by":"{\"id\":7}","n":"1","ok":"true"}`,
	} {
		m := newNarrowTable(t)
		m.add(`{"a":`+objectOf(8, `"f%d":1`)+"}", `{"b":`+last+"}", `{"b":null}`)
		if got := m.row(1); got != want {
			t.Errorf("the row is %s, want %s", got, want)
		}
	}
}

func TestARecordThatAsksForMoreThanItsBatchIsLearnedAlone(t *testing.T) {
	m := newNarrowTable(t)
	// The batch's sample is full of names that can get no column before it meets b.
	m.add(`{"a":null}`)
	m.add(`{"x":null,"y":null,"z":null,"w":null}`, `{"b":1}`)
	if got := m.row(2); got != "b=1" {
		t.Errorf("the row is %s, want b=1", got)
	}
}

func TestValuesWithoutAColumnAreKeptByTheirPaths(t *testing.T) {
	m := newNarrowTable(t)
	m.add(`{"a":{"l":[{"n":1}],"m":{"1":{"n":1}}},"b":{"n":1}}`)
	m.add(`{"b":` + objectOf(12, `"f%d":1`) + "}")
	if strings.Contains(m.columns(), MisfitsColumn) {
		t.Fatalf("the table has the columns %s before it needs them", m.columns())
	}

	m.add(`{"a":{"l":[{"n":2},{"x":[1, 2]}],"m":{"1.5":{"y":"é"}},"z":true},"c":{"d":1},"":0,"e.f":1,"c":2,"g":null}`)
	m.expectLeftovers(0, "")
	m.expectLeftovers(2, `{"a.l[1].x":"[1, 2]","a.m.\"1.5\".y":"\"é\"","a.z":"true","\"\"":"0","\"e.f\"":"1","c":"2"}`)
	if n := m.count(NoColumn); n != 6 {
		t.Errorf("%d values are counted, want 6", n)
	}
}

func TestTooManyLeftoversOfAFieldAreKeptAsOne(t *testing.T) {
	longKey := strings.Repeat("1", 1<<20)
	for name, value := range map[string]string{
		"many values": `{"1":[` + strings.Repeat(`{"x":1},`, 5000) + `{}]}`,
		"long paths":  `{"` + longKey + `":[` + strings.Repeat(`{"x":1},`, 50) + `{}]}`,
	} {
		t.Run(name, func(t *testing.T) {
			m := newNarrowTable(t)
			m.add(`{"a":{"1":[{"n":1}]},"b":{"n":1}}`)
			m.add(`{"b":` + objectOf(13, `"f%d":1`) + "}")
			m.add(`{"a":` + value + "}")
			m.expectLeftovers(2, fmt.Sprintf(`{"a":%q}`, value))
		})
	}
}

func TestFieldsOfASchemaWithoutAColumnAreKeptByTheirPaths(t *testing.T) {
	m := newNarrowTable(t)
	ints := func(n int) string { return strings.Join(numbered(n, `{"name":"f%d","type":"int"}`), ",") }
	version := func(n int, more string) []byte {
		items := `{"name":"items","type":{"type":"array","items":{"type":"record","name":"Item","fields":[` + ints(n) + `]}}}`
		return m.registry.add(t, schema.Avro, avroRecord(`{"name":"id","type":"int"},`+items+more))
	}

	m.add(string(avro(version(1, ""), 1, 0)))
	second := avro(version(16, `,{"name":"extra","type":"int"}`), 2, 1, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 0, 99)
	m.add(string(second))
	m.expectLeftovers(1, `{"extra":"99","items[0].f15":"15"}`)
}

func TestAnOlderStorageFormatGetsNoColumnForLeftovers(t *testing.T) {
	m := newNarrowTable(t)
	m.format.Leftovers = false
	m.add(`{"a":1,"b":2,"c":3}`)
	m.expect("a long, b long", "a=1 b=2")
}

func TestAFieldBelowAListOrAMapIsAddedWithABackfill(t *testing.T) {
	for _, c := range []struct {
		first, second string
		rewrites      int
	}{
		{`{"a":[{"x":1}]}`, `{"a":[{"y":1}]}`, 1},
		{`{"a":{"1":{"x":1}}}`, `{"a":{"1":{"y":1}}}`, 1},
		{`{"a":{"l":[[{"s":{"x":1}}]]}}`, `{"a":{"l":[[{"s":{"y":1}}]]}}`, 1},
		{`{"a":{"l":[{"x":1}]}}`, `{"a":{"y":1,"m":[{"z":1}]}}`, 0},
	} {
		m := newAutoTable(t)
		m.add(c.first)
		m.add(c.second)
		if m.rewrites != c.rewrites {
			t.Errorf("%s after %s takes %d rewrites, want %d", c.second, c.first, m.rewrites, c.rewrites)
		}
	}
}

func TestAFieldOfASchemaBelowAListOrAMapIsAddedWithABackfill(t *testing.T) {
	const x, y = `{"name":"x","type":"int"}`, `,{"name":"y","type":"int"}`
	avroOf := func(container, fields string) string {
		return avroRecord(`{"name":"a","type":{` + container + `:{"type":"record","name":"E","fields":[` + fields + `]}}}`)
	}
	protobufOf := func(field, more string) string {
		return `syntax = "proto3"; message R { ` + field + ` a = 1; } message E { int32 x = 1; ` + more + ` }`
	}

	for _, c := range []struct {
		kind          schema.Format
		first, second string
	}{
		{schema.Avro, avroOf(`"type":"map","values"`, x), avroOf(`"type":"map","values"`, x+y)},
		{schema.Avro, avroOf(`"type":"array","items"`, x), avroOf(`"type":"array","items"`, x+y)},
		{schema.Protobuf, protobufOf("map<string, E>", ""), protobufOf("map<string, E>", "int32 y = 2;")},
		{schema.Protobuf, protobufOf("repeated E", ""), protobufOf("repeated E", "int32 y = 2;")},
	} {
		m := newAutoTable(t)
		for _, text := range []string{c.first, c.second} {
			m.add(string(append(m.registry.add(t, c.kind, text), 0))) // Avro's empty container, or Protobuf's first message
		}
		if m.rewrites != 1 || !strings.Contains(m.columns(), "y: int") {
			t.Errorf("%s takes %d rewrites, and gives %s", c.second, m.rewrites, m.columns())
		}
	}
}

func TestReplacementsSayWhetherOldCellsConvert(t *testing.T) {
	for _, c := range []struct {
		first, second string
		declared      map[string]string
		converts      bool
	}{
		{first: `{"a":1}`, second: `{"a":0.5}`, converts: true},
		{first: `{"a":{"on":["2026-03-01"]}}`, second: `{"a":{"on":["2026-03-01T10:00"],"b":1}}`, converts: true},
		{first: `{"a":{"l":[],"o":{},"t":""}}`, second: `{"a":{"l":[1],"o":{"x":1},"t":true}}`, converts: true},
		{first: `{"a":1}`, second: `{"a":1}`, declared: map[string]string{"a": "double"}},
		{first: `{"a":1}`, second: `{"a":1,"A":2}`},
		{first: `{"a":{"b":1}}`, second: `{"a":{"b":1,"B":2}}`},
		{first: `{"a":{"b":1}}`, second: `{"a":` + objectOf(600, `"f%d":1`) + "}"},
	} {
		m := newAutoTable(t)
		m.add(c.first)
		m.declared = c.declared
		s := m.set()
		s.Learn(func(yield func([]byte) bool) { yield([]byte(c.second)) })

		list := s.Replacements()
		if len(list) == 0 || list[0].Name != "a" || list[0].Converts != c.converts {
			t.Errorf("%.50s after %s gives %+v, want a replacement of a with Converts %t", c.second, c.first, list, c.converts)
		}
	}
}
