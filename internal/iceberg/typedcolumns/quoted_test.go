package typedcolumns

import (
	"slices"
	"strings"
	"testing"
)

func TestQuotedValuesGiveOneTypeInAnyOrder(t *testing.T) {
	for _, c := range []struct{ a, b, columns, rowA, rowB string }{
		{`{"p":10}`, `{"p":"2000"}`, "p long", "p=10", "p=2000"},
		{`{"p":10}`, `{"p":"20.00"}`, "p double", "p=10", "p=20"},
		{`{"p":10}`, `{"p":20.0}`, "p double", "p=10", "p=20"},
		{`{"p":9.5}`, `{"p":"-2e1"}`, "p double", "p=9.5", "p=-20"},
		{`{"p":1}`, `{"p":"12345678901234567890"}`, "p decimal(38, 0)", "p=1", "p=12345678901234567890"},
		{`{"p":true}`, `{"p":"false"}`, "p boolean", "p=true", "p=false"},
		{`{"p":[{"q":1}]}`, `{"p":[{"q":"2"}]}`, "p list<struct<q: long>>", `p=[{"q":1}]`, `p=[{"q":2}]`},
		{`{"p":"1"}`, `{"p":"2.5"}`, "p string", `p="1"`, `p="2.5"`},
		{`{"p":"true"}`, `{"p":"false"}`, "p string", `p="true"`, `p="false"`},
	} {
		for _, counts := range [][2]int{{1, 1}, {1, 300}, {300, 1}, {300, 300}} {
			a, b := slices.Repeat([]string{c.a}, counts[0]), slices.Repeat([]string{c.b}, counts[1])
			for _, batches := range [][][]string{{a, b}, {b, a}, {slices.Concat(a, b)}} {
				m := newAutoTable(t)
				m.format.Leftovers = true
				for _, batch := range batches {
					m.add(batch...)
				}

				m.expect(c.columns)
				rows := []string{m.row(0), m.row(len(m.rows) - 1)}
				if !slices.Contains(rows, c.rowA) || !slices.Contains(rows, c.rowB) {
					t.Errorf("%v of %s and %s give the rows %q", counts, c.a, c.b, rows)
				}
			}
		}
	}
}

func TestTextThatOnlyResemblesANumberIsOdd(t *testing.T) {
	for _, text := range []string{`"01234"`, `" 5"`, `"+5"`, `"1,000"`, `"5."`, `"0x10"`, `"1e999"`, `"true"`} {
		m := newAutoTable(t)
		m.format.Leftovers = true
		m.add(numbered(300, `{"p":%d}`)...)
		m.add(`{"p":` + text + "}")
		m.expectLeftovers(300, `{"p":"`+strings.ReplaceAll(text, `"`, `\"`)+`"}`)
	}
}

func TestQuotedNumbersThatNoOneTypeHoldsStayText(t *testing.T) {
	m := newAutoTable(t)
	m.add(numbered(100, `{"p":%d.5}`)...)
	m.add(numbered(100, `{"p":"1234567890123456789%d"}`)...)
	m.expect("p string")
}

func TestValuesThatDoNotFitAreKeptByTheirPaths(t *testing.T) {
	m := newAutoTable(t)
	m.format.Leftovers = true
	m.declared = map[string]string{"n": "long"}
	m.add(numbered(300, `{"p":%d,"items":[{"q":1}],"user":{"id":1},"n":1}`)...)
	m.add(`{"p":"free","items":[{"q":"N/A"},{"q":[2]}],"user":"kim","n":2.5}`)
	m.expectLeftovers(300, `{"p":"\"free\"","items[1].q":"[2]","user":"\"kim\"","n":"2.5"}`)
}

func TestTheMapOfMisfitsGoesWhenTextHoldsThemAll(t *testing.T) {
	m := newAutoTable(t)
	m.format.Leftovers = true
	m.add(numbered(20, `{"p":%d}`)...)
	m.add(`{"p":"free"}`)
	m.expect("p long, " + MisfitsColumn + " map<string, string>")

	m.add(`{"p":"sold out"}`)
	m.expect("p string")

	m.add(numbered(400, `{"p":%d}`)...)
	m.expect("p long, " + MisfitsColumn + " map<string, string>")
}

func TestAnOddValueIsCountedAfterThousandsOfOthers(t *testing.T) {
	m := newAutoTable(t)
	m.add(numbered(300, `{"a":{"l":["x%d"],"n":1}}`)...)
	m.add(`{"a":{"l":[` + strings.Repeat(`1,"y",`, 5000) + `1],"n":"free"}}`)
	if n := m.count(Odd); n != 1 {
		t.Errorf("%d odd values are counted, want 1", n)
	}
}

func TestNaNIsMissingButAnInfinityIsAMisfit(t *testing.T) {
	m := newAutoTable(t)
	m.format.Leftovers = true
	m.add(`{"a":1.5}`, `{"a":NaN,"b":NaN}`)
	if m.count(Missing) != 1 || strings.Contains(m.columns(), MisfitsColumn) {
		t.Errorf("%d values are missing in %s", m.count(Missing), m.columns())
	}

	m.add(`{"a":Infinity,"c":Infinity}`)
	m.expectLeftovers(2, `{"a":"Infinity","c":"Infinity"}`)
}
