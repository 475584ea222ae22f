package typedcolumns

import (
	"fmt"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/record"
)

const quotedPlaceholder = `"` + placeholder + `"`

func updateOf(body string) string { return `{"op":"u","after":{"id":1,"body":` + body + `}}` }

func newEventTable(t *testing.T) *modelTable {
	m := newAutoTable(t)
	m.format.Debezium, m.format.Leftovers = true, true
	return m
}

// expectOnlyPlaceholders checks that the last row lacks body, and that one placeholder in each named column is all that
// is counted.
func (m *modelTable) expectOnlyPlaceholders(names ...string) {
	m.t.Helper()
	want := map[Misfit]int64{}
	for _, name := range names {
		f, _ := m.schema.FindFieldByName(name)
		want[Misfit{Placeholder, f.ID}] = 1
	}

	row, got := m.row(len(m.rows)-1), m.tally.Misfits.Counts
	if strings.Contains(row, "body") || strings.Contains(m.columns(), MisfitsColumn) || fmt.Sprint(got) != fmt.Sprint(want) {
		m.t.Errorf("the columns %s have the row %s and the misfits %v, want %v", m.columns(), row, got, want)
	}
}

func TestAPlaceholderIsNullAndChangesNoType(t *testing.T) {
	numbers := strings.ReplaceAll(fmt.Sprint([]byte(placeholder)), " ", ", ")
	for _, c := range [][2]string{
		{`"text"`, quotedPlaceholder},
		{`12`, quotedPlaceholder},
		{`{"a":1}`, quotedPlaceholder},
		{`["a"]`, `[` + quotedPlaceholder + `]`},
		{`[1]`, numbers},
		{`[1.5]`, strings.ReplaceAll(numbers, ",", ".0,")},
		{`{"a":"b"}`, `{` + quotedPlaceholder + `: ` + quotedPlaceholder + `}`},
		{`"AA=="`, `"X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ=="`},
		{`["` + someUUID + `"]`, `["b68a35a7-17ad-35b3-af2a-ae46edb4545a"]`},
	} {
		m := newEventTable(t)
		m.add(updateOf(c[0]))
		before := m.columns()
		m.add(updateOf(c[1]))
		m.expect(before)
		m.expectOnlyPlaceholders("body")
	}
}

func TestAPlaceholderThatComesFirstDecidesNoType(t *testing.T) {
	m := newEventTable(t)
	m.add(updateOf(quotedPlaceholder))
	m.expectOnlyPlaceholders("body") // Without a column, its id is 0.

	m.add(updateOf("12"))
	if !strings.Contains(m.columns(), "body long") {
		t.Errorf("the columns are %s", m.columns())
	}
}

func TestAPlaceholderIsNullInDeclaredColumns(t *testing.T) {
	for _, typ := range []string{"string", "json", "long"} {
		m := newEventTable(t)
		m.declared = map[string]string{"body": typ, "body.a": typ}
		m.add(updateOf(quotedPlaceholder))
		m.expectOnlyPlaceholders("body", "body_a")
	}
}

func TestAPlaceholderIsNullInEveryEncoding(t *testing.T) {
	for converter, encode := range converters {
		for _, body := range []connectValue{
			connectPrimitive("string", "", placeholder), connectPrimitive("bytes", "", []byte(placeholder)),
			connectNested("array", "", connectPrimitive("string", "", placeholder)),
			connectNested("map", "", connectPrimitive("string", "", placeholder), connectPrimitive("string", "", placeholder)),
		} {
			m := newEventTable(t)
			m.add(string(encode(t, &m.registry, body.created()).Value))
			m.expectOnlyPlaceholders("c")
			if row := m.row(0); row != `_op="c"` {
				t.Errorf("%s has the row %s", converter, row)
			}
		}
	}
}

func TestAPlaceholderIsNullInAPendingColumn(t *testing.T) {
	s := NewEmptySet("", defaultLimits)
	s.SetFormat(Format{Debezium: true})
	fitLines(t, s, 0, updateOf("1"))
	fitLines(t, s, 1, updateOf("1.5"))

	pending := s.Replacements()[0].Pending
	if got := stored(t, s, nil, &record.Record{Value: []byte(updateOf(quotedPlaceholder))}); strings.Contains(got, "body") {
		t.Errorf("the cells are %s", got)
	}
	if got := tallied(t, s, "1", updateOf(quotedPlaceholder)).Counts; got[Misfit{Placeholder, pending.ID}] != 1 || len(got) != 1 {
		t.Errorf("the misfits are %v", got)
	}
}
