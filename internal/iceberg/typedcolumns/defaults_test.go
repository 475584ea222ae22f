package typedcolumns

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/schema"
)

const (
	idField   = `{"name":"id","type":"long"}`
	tierField = `{"name":"tier","type":["string","null"],"default":"basic"}`
)

// inEachTable runs a test on an auto table and on one of the kind schema.
func newDefaultsTable(t *testing.T) *modelTable {
	m := newAutoTable(t)
	m.format.Defaults = true
	return m
}

// expectInAnyOrder adds the records that a function returns one at a time, forwards and backwards, and compares rows.
func expectInAnyOrder(t *testing.T, records func(*testing.T, *registry) []string, want ...string) {
	t.Helper()
	for _, backwards := range []bool{false, true} {
		m := newDefaultsTable(t)
		values, want := records(t, &m.registry), slices.Clone(want)
		if backwards {
			slices.Reverse(values)
			slices.Reverse(want)
		}
		for _, v := range values {
			m.add(v)
		}

		m.expectCurrentRows()
		for i := range want {
			if got := sortedWords(m.row(i)); got != sortedWords(want[i]) {
				t.Errorf("backwards %v: row %d is %s, want %s", backwards, i, got, want[i])
			}
		}
	}
}

// sortedWords ignores the order of columns and fields, which depends on the order of the records.
func sortedWords(row string) string {
	words := strings.FieldsFunc(row, func(r rune) bool { return strings.ContainsRune(" ,{}", r) })
	slices.Sort(words)
	return strings.Join(words, " ")
}

func avroValue(t *testing.T, r *registry, text string, parts ...any) string {
	return string(avro(r.add(t, schema.Avro, text), parts...))
}

func TestOnlyRowsOfTheSameTypeWithoutTheFieldGetItsDefault(t *testing.T) {
	expectInAnyOrder(t, func(t *testing.T, r *registry) []string {
		old := avroValue(t, r, avroRecord(idField), 1)
		newer := r.add(t, schema.Avro, avroRecord(idField+","+tierField))
		other := avroValue(t, r, `{"type":"record","name":"Other","fields":[`+idField+`]}`, 4)
		return []string{old, string(avro(newer, 2, 0, "gold")), string(avro(newer, 3, 1)), other}
	}, `id=1 tier="basic"`, `id=2 tier="gold"`, `id=3`, `id=4`)
}

func TestTheFirstDefaultOfAnAvroFieldStays(t *testing.T) {
	expectInAnyOrder(t, func(t *testing.T, r *registry) []string {
		return []string{
			avroValue(t, r, avroRecord(idField), 1),
			avroValue(t, r, avroRecord(idField+`,{"name":"n","type":"long"}`), 2, 2),
			avroValue(t, r, avroRecord(idField+`,{"name":"n","type":"long","default":7}`), 3, 3),
			avroValue(t, r, avroRecord(idField+`,{"name":"n","type":"long","default":8}`), 4, 4),
		}
	}, `id=1 n=7`, `id=2 n=2`, `id=3 n=3`, `id=4 n=4`)
}

func TestAvroDefaultsOfEveryType(t *testing.T) {
	for _, c := range []struct {
		typ, stated string
		later       []any
		want        string
	}{
		{`"bytes"`, `"\u00ff"`, []any{""}, `"/w=="`},
		{`{"type":"bytes","logicalType":"decimal","precision":5,"scale":2}`, `"\u0007\u00cf"`, []any{"\x01"}, `19.99`},
		{`{"type":"int","logicalType":"date"}`, `365`, []any{0}, `"1971-01-01"`},
		{`{"type":"long","logicalType":"local-timestamp-millis"}`, `1500`, []any{0}, `"1970-01-01T00:00:01.5"`},
		{`{"type":"enum","name":"E","symbols":["A","B"]}`, `"B"`, []any{0}, `"B"`},
		{`"long"`, `9007199254740993`, []any{0}, `9007199254740993`},
		{`"string"`, `"<\"a\">"`, []any{""}, `"<\"a\">"`},
		{`["long","string"]`, `5`, []any{0, 0}, `{"long":5}`},
		{`{"type":"array","items":"int"}`, `[]`, []any{0}, `[]`},
		{`{"type":"map","values":"int"}`, `{"a":1}`, []any{0}, `{"a":1}`},
		{
			`{"type":"record","name":"H","fields":[{"name":"x","type":"int"},{"name":"z","type":"int","default":2}]}`,
			`{"x":1}`, []any{0, 0}, `{"x":1,"z":2}`,
		},
	} {
		m := newDefaultsTable(t)
		added := fmt.Sprintf(`,{"name":"c","type":%s,"default":%s}`, c.typ, c.stated)
		m.add(avroValue(t, &m.registry, avroRecord(idField), 1))
		m.add(avroValue(t, &m.registry, avroRecord(idField+added), append([]any{2}, c.later...)...))
		if got := m.row(0); got != "id=1 c="+c.want {
			t.Errorf("%s: the older row is %s, want c=%s", c.typ, got, c.want)
		}
	}
}

func TestNestedFieldsGetTheirDefaults(t *testing.T) {
	nested := func(more string) string {
		return avroRecord(`{"name":"home","type":["null",{"type":"record","name":"H","fields":[` + idField + more + `]}]},` +
			`{"name":"all","type":{"type":"array","items":"H"}}`)
	}
	expectInAnyOrder(t, func(t *testing.T, r *registry) []string {
		old := r.add(t, schema.Avro, nested(""))
		return []string{
			string(avro(old, 1, 1, 1, 2, 0)), string(avro(old, 0, 0)),
			avroValue(t, r, nested(","+tierField), 1, 3, 1, 0),
		}
	}, `home={"id":1,"tier":"basic"} all=[{"id":2,"tier":"basic"}]`, `all=[]`, `home={"id":3} all=[]`)
}

func TestOnlyTheBranchWithTheDefaultGetsIt(t *testing.T) {
	card := func(more string) string { return `{"type":"record","name":"Card","fields":[` + idField + more + `]}` }
	const voucher = `{"type":"record","name":"Voucher","fields":[{"name":"code","type":"long"}]}`
	pays := func(typ string) string { return avroRecord(`{"name":"pay","type":` + typ + `}`) }

	m := newDefaultsTable(t)
	m.add(avroValue(t, &m.registry, pays(card("")), 1))
	either := m.registry.add(t, schema.Avro, pays("["+card("")+","+voucher+"]"))
	m.add(string(avro(either, 0, 2)), string(avro(either, 1, 3)))
	m.add(avroValue(t, &m.registry, pays("["+card(","+tierField)+","+voucher+"]"), 0, 4, 1))

	m.expect("pay struct<id: long, Voucher: struct<code: long>, tier: string>")
	for i, want := range []bool{true, true, false, false} {
		if strings.Contains(m.row(i), `"tier":"basic"`) != want {
			t.Errorf("row %d is %s", i, m.row(i))
		}
	}
}

func TestJSONSchemasGiveDefaults(t *testing.T) {
	expectInAnyOrder(t, func(t *testing.T, r *registry) []string {
		const object = `{"type":"object","properties":{"id":{"type":"integer"}`
		old := string(r.add(t, schema.JSON, object+`}}`))
		newer := string(r.add(t, schema.JSON, object+`,"n":{"oneOf":[{"type":"null"},{"type":"integer","default":5}]}}}`))
		other := string(r.add(t, schema.JSON, `{"type":"object","properties":{"a":{"type":"integer"}}}`))
		return []string{old + `{"id":1}`, old + `{"id":2,"n":6}`, newer + `{"id":3,"n":null}`, other + `{"a":4}`}
	}, `id=1 n=5`, `id=2`, `id=3`, `a=4`)
}

func envelopeOf(name, fields, payload string) string {
	return fmt.Sprintf(`{"schema":{"type":"struct","name":%q,"fields":[%s]},"payload":%s}`, name, fields, payload)
}

const connectID, connectActive = `{"field":"id","type":"int64"}`, `{"field":"active","type":"boolean","default":true}`

func TestConnectsEnvelopeGivesDefaults(t *testing.T) {
	expectInAnyOrder(t, func(*testing.T, *registry) []string {
		return []string{
			envelopeOf("user", connectID, `{"id":1}`), envelopeOf("order", connectID, `{"id":2}`),
			envelopeOf("user", connectID+","+connectActive, `{"id":3,"active":false}`),
		}
	}, `id=1 active=true`, `id=2`, `id=3 active=false`)
}

func TestChangedRowsGetDefaultsAndDeletionsDoNot(t *testing.T) {
	event := func(op, fields, row string) string {
		return envelopeOf("e", `{"field":"op","type":"string"},{"field":"after","type":"struct","fields":[`+fields+`]}`,
			fmt.Sprintf(`{"op":%q,"after":%s}`, op, row))
	}
	m := newModelTable(t)
	m.format = Format{Debezium: true, Defaults: true}
	m.add(event("c", connectID, `{"id":1}`), event("d", connectID, "null"))
	m.add(event("c", connectID+","+connectActive, `{"id":2,"active":false}`))
	m.expect("id long, _op string, active boolean", `id=1 _op="c" active=true`, `_op="d"`, `id=2 _op="c" active=false`)
}

func TestADefaultConvertsToTheDeclaredType(t *testing.T) {
	m := newDefaultsTable(t)
	m.declared = map[string]string{"at": "timestamp_s"}
	m.add(avroValue(t, &m.registry, avroRecord(idField), 1))
	m.add(avroValue(t, &m.registry, avroRecord(idField+`,{"name":"at","type":"long","default":60}`), 2, 0))
	if got := sortedWords(m.row(0)); got != `at="1970-01-01T00:01:00Z" id=1` {
		t.Errorf("the older row is %s", got)
	}
}

func TestDefaultsThatNoOlderRowNeedsCostNoBackfill(t *testing.T) {
	m := newDefaultsTable(t)
	const note = `,{"name":"note","type":["null","string"],"default":null}`
	const home = `,{"name":"home","type":{"type":"record","name":"H","fields":[` + tierField + `]}}`
	m.add(avroValue(t, &m.registry, avroRecord(tierField), 1))
	m.add(avroValue(t, &m.registry, avroRecord(tierField+note), 1, 0))
	m.add(avroValue(t, &m.registry, avroRecord(tierField+note+home), 1, 0, 1))
	if m.rewrites > 0 {
		t.Errorf("the table was rewritten %d times", m.rewrites)
	}
}

func TestATableOfAnEarlierFormatGetsDefaultsOnceThatIsRaised(t *testing.T) {
	m := newDefaultsTable(t)
	m.format.Defaults = false
	old := avroValue(t, &m.registry, avroRecord(idField), 1)
	m.add(old, avroValue(t, &m.registry, avroRecord(idField+","+tierField), 2, 0, "gold"))
	m.expect("id long, tier string", `id=1`, `id=2 tier="gold"`)
	if slices.ContainsFunc(m.set().Columns(), Column.NeedsFormat9) {
		t.Error("a column needs format 9")
	}

	m.format.Defaults = true
	m.add(old)
	m.expect("id long, tier string", `id=1 tier="basic"`, `id=2 tier="gold"`, `id=1 tier="basic"`)
}

func TestTheColumnOfAPathGetsTheDefault(t *testing.T) {
	m := newDefaultsTable(t)
	home := func(more string) string {
		return avroRecord(`{"name":"home","type":{"type":"record","name":"H","fields":[` + idField + more + `]}}`)
	}
	m.declared = map[string]string{"home.tier": "string"}
	m.add(avroValue(t, &m.registry, home(""), 1))
	m.add(avroValue(t, &m.registry, home(","+tierField), 2, 1))
	m.expect("home_tier string, home struct<id: long, tier: string>",
		`home_tier="basic" home={"id":1,"tier":"basic"}`, `home={"id":2}`)
}
