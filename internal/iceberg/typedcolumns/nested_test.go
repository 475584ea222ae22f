package typedcolumns

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/test/testseed"
)

func newDeclaringTable(t *testing.T, entries ...string) *modelTable {
	m := newAutoTable(t)
	m.format.NestedTypes = true
	m.declare(entries...)
	return m
}

// declare replaces the topic's declarations.
func (m *modelTable) declare(entries ...string) {
	m.declared = map[string]string{}
	for _, entry := range entries {
		name, typeName, _ := strings.Cut(entry, ":")
		m.declared[name] = typeName
	}
	m.add()
}

// declaredMisfits returns the causes of the misfits that are counted under declared fields, in order.
func (m *modelTable) declaredMisfits() (causes []Cause) {
	for _, kind := range m.tally.Misfits.Kinds() {
		if slices.ContainsFunc(m.set().Columns(), func(c Column) bool { return c.Declares(kind.Column) }) {
			causes = append(causes, kind.Cause)
		} else {
			m.t.Errorf("%v is counted under a field without a declaration", kind)
		}
	}
	return causes
}

func TestAFieldInAListIsDeclaredInPlace(t *testing.T) {
	records := []string{
		`{"items":[{"price":9.5},{"price":"20.00"},{"Price":19.990000000000002}]}`,
		`{"items":[{"price":"free"},{"price":19.995},{"price":"N/A"},{"price":{"a":1}}]}`,
	}
	for _, path := range []string{"items.element.price", "items.price", "Items.PRICE"} {
		early := newDeclaringTable(t, path+":decimal(10,2)")
		early.add(records...)
		if early.rewrites > 1 { // The column of a path that may lead through objects is added once.
			t.Errorf("%s: the table was rewritten %d times", path, early.rewrites)
		}

		late := newDeclaringTable(t)
		late.add(records...)
		late.declare(path + ":decimal(10,2)")

		for _, m := range []*modelTable{early, late} {
			m.expect("items list<struct<price: decimal(10, 2)>>",
				`items=[{"price":9.50},{"price":20.00},{"price":19.99}]`, `items=[{},{},{},{}]`)
			if got := m.declaredMisfits(); !slices.Equal(got, []Cause{LostNumber, Unconverted, Missing}) {
				t.Errorf("%s: the misfits are %v", path, got)
			}

			m.declare()
			m.expect("items list<struct<price: string>>")
		}
	}
}

func TestEveryKindOfNestedFieldCanBeDeclared(t *testing.T) {
	for _, c := range []struct{ entry, record, columns, row string }{
		{"a.element:string", `{"a":[1,2]}`, "a list<string>", `a=["1","2"]`},
		{"a.element:json", `{"a":["x",{"b":1}]}`, "a list<string>", `a=["\"x\"","{\"b\":1}"]`},
		{"a.b:timestamp_ntz_s", `{"a":[[{"b":60}]]}`, "a list<list<struct<b: timestamp>>>", `a=[[{"b":"1970-01-01T00:01:00"}]]`},
		{"a.value:double", `{"a":{"1":1}}`, "a map<string, double>", `a={"1":1}`},
		{"a.value.b:long", `{"a":{"1":{"b":"2"}}}`, "a map<string, struct<b: long>>", `a={"1":{"b":2}}`},
		{"a.b.c:long", `{"a":[{"b.c":"2"}]}`, "a list<struct<b_c: long>>", `a=[{"b.c":2}]`},
		{"a.b:long", `{"a":{"b":"2"}}`, "a_b long, a struct<b: long>", `a_b=2 a={"b":2}`},
		{"a.value:long", `{"a":{"value":"2"}}`, "a_value long, a struct<value: long>", `a_value=2 a={"value":2}`},
		{"a.element:long", `{"a":{"element":"2"}}`, "a struct<element: long>, a_element long", `a={"element":2} a_element=2`},
		{"a.7:long", `{"a":{"7":"2"}}`, "a_7 long, a map<string, string>", `a_7=2 a={"7":"2"}`},
	} {
		m := newDeclaringTable(t, c.entry)
		m.add(c.record)
		m.expect(c.columns, c.row)
	}
}

func TestADeclaredFieldAndItsParentsKeepTheirTypes(t *testing.T) {
	m := newDeclaringTable(t, "a.element.n:long", "a.element.s:string")
	m.add(`{"a":[{"n":1,"s":1}]}`)
	m.add(slices.Repeat([]string{`{"a":[{"n":2.5,"s":2}]}`, `{"a":["x"]}`, `{"a":"x"}`}, 20)...)
	m.expect("a list<struct<n: long, s: string>>", `a=[{"n":1,"s":"1"}]`, `a=[{"s":"2"}]`)

	m.add(`{"a":[` + objectOf(600, `"f%d":1`) + `]}`) // These would make it a map.
	if !strings.HasPrefix(m.columns(), "a list<struct<n: long, s: string, f0: long") {
		t.Errorf("the columns are %.100s", m.columns())
	}
}

func TestAFieldOfASchemaIsDeclaredInPlace(t *testing.T) {
	items := func(price string) string {
		return avroRecord(`{"name":"items","type":{"type":"array","items":{"type":"record","name":"I","fields":[` + price + `]}}}`)
	}
	m := newDefaultsTable(t)
	m.format.NestedTypes = true
	m.add(avroValue(t, &m.registry, items(`{"name":"price","type":"long"}`), 2, 5, 123456789, 0))
	m.declare("items.price:decimal(10,2)")
	m.add(avroValue(t, &m.registry, items(`{"name":"price","type":"string"}`), 3, "1.5", "free", "N/A", 0))
	m.expect("items list<struct<price: decimal(10, 2)>>", `items=[{"price":5.00},{}]`, `items=[{"price":1.50},{},{}]`)
	if got := m.declaredMisfits(); !slices.Equal(got, []Cause{LostNumber, Unconverted, Missing}) {
		t.Errorf("the misfits are %v", got)
	}

	m.declare()
	m.expect("items list<struct<price: string>>", `items=[{"price":"5"},{"price":"123456789"}]`)
}

func TestAValueThatDoesNotConvertIsALeftover(t *testing.T) {
	m := newDeclaringTable(t, "a.element.n:long")
	m.format.Leftovers = true
	m.add(`{"a":[{"n":1},{"n":"x"}]}`)
	m.expectLeftovers(0, `{"a[1].n":"\"x\""}`)
}

func TestAColumnOfNullsFromAnEarlierFormatIsRemoved(t *testing.T) {
	m := newAutoTable(t)
	m.declare("a.element.n:long")
	m.add(`{"a":[{"n":"1"}]}`)
	m.expect("a_element_n long, a list<struct<n: string>>")

	m.format.NestedTypes = true
	m.add()
	m.expect("a list<struct<n: long>>", `a=[{"n":1}]`)
}

func TestQueriesWaitForADeclaredField(t *testing.T) {
	m := newDeclaringTable(t)
	m.add(`{"a":[{"n":1}]}`)
	m.declared["a.element.n"] = "double"

	r := m.set().Replacements()[0]
	if r.Converts || !r.Pending.NeedsFormat9() || r.Pending.Declares(r.Pending.ID) {
		t.Errorf("the replacement is %+v", r)
	}
	r.Pending.Visit(func(f *datafile.Column, path string) {
		if r.Pending.Declares(f.ID) != (path == ".element.n") {
			t.Errorf("Declares is wrong for %q", path)
		}
	})
}

func TestDeclarationsThatReachNoFieldAreListed(t *testing.T) {
	m := newDeclaringTable(t, "a.element.n:long", "a.n:double", "a.element.typo:long", "t.element:long", "top:long")
	m.add(`{"a":[{"n":1}],"t":"text"}`)
	if got := strings.Join(Unapplied(m.set().Columns(), m.declarations()), " "); got != "a.element.n a.element.typo t.element" {
		t.Errorf("the list is %s", got)
	}
}

func TestCellsFollowDeclarationsThatComeAndGo(t *testing.T) {
	steps := []string{"a", "A", "b", "c.d", "7", "element", "element", "value"}
	types := []string{"long", "string", "json", "decimal(10,2)", "timestamp", "timestamp_ntz_s"}
	for seed := range testseed.Range(50) {
		random := rand.New(rand.NewPCG(seed, 2))
		pick := func(list []string) string { return list[random.IntN(len(list))] }
		m := newDeclaringTable(t)

		for range 6 {
			var entries []string
			for range random.IntN(8) {
				path := pick(steps[:3]) + "." + pick(steps)
				if random.IntN(3) == 0 {
					path += "." + pick(steps)
				}
				entries = append(entries, path+":"+pick(types))
			}
			m.declare(entries...)

			nested := anyJSON(random, 0)
			record := `{"a":[` + nested + `,` + anyJSON(random, 0) + `],"b":` + nested + `}`
			m.add(slices.Repeat([]string{pick([]string{record, record, nested})}, 1+11*random.IntN(2))...)
			m.expectCurrentRows()
		}
	}
}
