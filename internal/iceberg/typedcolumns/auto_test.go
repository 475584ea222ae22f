package typedcolumns

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/test/testseed"
)

func TestAutoTypesDoNotDependOnBatches(t *testing.T) {
	for _, c := range []struct {
		name    string
		records []string
		columns string
		rows    []string
	}{{
		"scalars",
		[]string{`{"n":1,"x":2.0,"ok":true,"zip":"01234","epoch":1767225600,"big":18446744073709551615}`},
		"n long, x double, ok boolean, zip string, epoch long, big decimal(38, 0)",
		[]string{`n=1 x=2 ok=true zip="01234" epoch=1767225600 big=18446744073709551615`},
	}, {
		"times",
		[]string{`{"day":"2026-01-31","local":"2026-01-31 08:00:00","at":"2026-01-31T08:00:00+01:00","us":"1/31/2026"}`},
		"day date, local timestamp, at timestamptz, us string",
		[]string{`day="2026-01-31" local="2026-01-31T08:00:00" at="2026-01-31T07:00:00Z" us="1/31/2026"`},
	}, {
		"widening at any depth",
		[]string{`{"a":{"n":1,"d":["2026-01-31"]},"id":1}`, `{"a":{"n":2.5,"d":["2026-01-31T08:00"]},"id":9223372036854775808}`},
		"a struct<n: double, d: list<timestamp>>, id decimal(38, 0)",
		[]string{`a={"n":1,"d":["2026-01-31T00:00:00"]} id=1`},
	}, {
		"a time without a zone gets none",
		[]string{`{"at":"2026-01-31T08:00:00Z"}`, `{"at":"2026-01-31T08:00:00"}`},
		"at string",
		[]string{`at="2026-01-31T08:00:00Z"`, `at="2026-01-31T08:00:00"`},
	}, {
		"null and empty values decide nothing",
		[]string{`{"a":null,"b":[],"c":{},"d":{"e":null},"f":"","g":[null]}`, `{"a":1,"b":[true],"c":{"x":1},"d":{"e":2},"f":"2026-01-31","g":[{"h":[]}]}`},
		"a long, b list<boolean>, c struct<x: long>, d struct<e: long>, f date, g list<struct<h: list<string>>>",
		[]string{`b=[] c={} d={} g=[null]`},
	}, {
		"a field that is always null can be named",
		[]string{`{"n":1,"note":null}`},
		"n long, note string",
		[]string{`n=1`},
	}, {
		"blank text stays in a column of text",
		[]string{`{"country":"NA"}`, `{"country":"DE"}`},
		"country string",
		[]string{`country="NA"`},
	}, {
		"structs gain fields",
		[]string{`{"items":[{"sku":"a"}]}`, `{"items":[{"qty":2,"sku":"b"},null]}`},
		"items list<struct<sku: string, qty: long>>",
		[]string{`items=[{"sku":"a"}]`, `items=[{"sku":"b","qty":2},null]`},
	}, {
		"names",
		[]string{`{"timestamp":1,"value":2,"First Name":"Ann","user-agent":{"@type":"x","null":1,"a.b":2},"http.status":200}`},
		"timestamp long, value long, First Name string, user-agent struct<@type: string, null_2: long, a_b: long>, http_status long",
		[]string{`timestamp=1 value=2 First Name="Ann" user-agent={"@type":"x","null":1,"a.b":2} http_status=200`},
	}, {
		"names that differ in case",
		[]string{`{"Amount":1,"user":{"ID":1}}`, `{"amount":2,"USER":{"id":2}}`, `{"AMOUNT":3,"amount":null}`},
		"Amount long, user struct<ID: long>",
		[]string{`Amount=1 user={"ID":1}`, `Amount=2 user={"ID":2}`, `Amount=3`},
	}, {
		"both spellings in one record",
		[]string{`{"t":1,"k":{"m":1}}`, `{"T":2,"k":{"M":2}}`, `{"T":4,"t":3,"k":{"m":3,"M":4}}`},
		"t long, k struct<m: long, M_2: long>, T_2 long",
		[]string{`t=1 k={"m":1}`, `k={"M":2} T_2=2`, `t=3 k={"m":3,"M":4} T_2=4`},
	}, {
		"the last value of a repeated name wins",
		[]string{
			`{"v":[1],"v":"x","s":{"b":[0],"b":"y","n":1,"n":null},"m":{"7":true,"7":"z"},"id":1}`,
			`{"s":{"B":"p","B":"q"},"ID":2,"ID":3}`,
		},
		"v string, s struct<b: string>, m map<string, string>, id long",
		[]string{`v="x" s={"b":"y"} m={"7":"z"} id=1`, `s={"b":"q"} id=3`},
	}, {
		"keys that are data",
		[]string{`{"byDay":{"2026-01-30":1},"byUser":{"ann@example.com":{"n":1}}}`, `{"byDay":{"2026-01-31":2.5,"2026-02-01":null}}`},
		"byDay map<string, double>, byUser map<string, struct<n: long>>",
		[]string{`byDay={"2026-01-30":1} byUser={"ann@example.com":{"n":1}}`, `byDay={"2026-01-31":2.5,"2026-02-01":null}`},
	}, {
		"mixed values are text",
		[]string{`{"v":1,"l":[1,"a"]}`, `{"v":"free"}`, `{"v":{"a":[1]}}`},
		"v string, l list<string>",
		[]string{`v="1" l=["1","a"]`, `v="free"`, `v="{\"a\":[1]}"`},
	}} {
		t.Run(c.name, func(t *testing.T) {
			together := newAutoTable(t)
			together.add(c.records...)
			together.expect(c.columns, c.rows...)

			inTurn := newAutoTable(t)
			for _, r := range c.records {
				inTurn.add(r)
			}
			inTurn.expect(c.columns, c.rows...)
		})
	}
}

func TestAutoTablesHaveKafkasColumnsLastAndNoRequiredNestedField(t *testing.T) {
	m := newAutoTable(t)
	m.add(`{"offset":1}`)
	m.add(`{"b":1}`)

	if got, want := namesIn(m.schema), "offset b _kafka_partition _kafka_offset _kafka_value _kafka_headers"; got != want {
		t.Errorf("the columns are %s, want %s", got, want)
	}
	if key, _ := m.schema.FindFieldByID(datafile.HeaderKeyID); key.Required {
		t.Error("the key of a header is required")
	}
}

func TestAFieldWithADotLeavesAnotherFieldsNameToIt(t *testing.T) {
	m := newAutoTable(t)
	m.add(`{"a.b":"x","a_b":1,"log":{"a.b":"x","a_b":1}}`)
	m.expect("a_b_2 string, a_b long, log struct<a_b_2: string, a_b: long>")
}

func TestPlainNumbersWidenTheNarrowTypesOfASchema(t *testing.T) {
	m := newAutoTable(t)
	prefix := m.registry.add(t, schema.Avro, avroRecord(`{"name":"i","type":"int"},{"name":"f","type":"float"}`))
	m.add(string(append(avro(prefix, 7), 0, 0, 0, 0x3f)))
	m.add(`{"i":5000000000,"f":1234567.891}`)

	m.expect("i long, f double", "i=7 f=0.5", "i=5000000000 f=1234567.891")
	if m.rewrites != 0 {
		t.Errorf("the table was rewritten %d times", m.rewrites)
	}
}

func TestARareOddValueIsNullWhereverItComes(t *testing.T) {
	for _, c := range []struct{ usual, odd, columns string }{
		{`{"km":%d}`, `{"km":"far"}`, "km long"},
		{`{"km":%d.5}`, `{"km":"012"}`, "km double"},
		{`{"at":"2026-01-31T08:00:00.%03dZ"}`, `{"at":17}`, "at timestamptz"},
		{`{"trip":{"km":%d}}`, `{"trip":{"km":true}}`, "trip struct<km: long>"},
		{`{"trip":{"km":%d}}`, `{"trip":"cancelled"}`, "trip struct<km: long>"},
		{`{"legs":[%d]}`, `{"legs":7}`, "legs list<long>"},
		{`{"legs":[%d]}`, `{"legs":["x"]}`, "legs list<long>"},
	} {
		usual := numbered(300, c.usual)
		for _, place := range []int{0, 3, 300} {
			m := newAutoTable(t)
			m.add(usual[:place]...)
			m.add(c.odd)
			m.add(usual[place:]...)

			m.expect(c.columns)
			if n := m.count(Odd); n != 1 {
				t.Errorf("%s after %d records: %d odd values, want 1", c.odd, place, n)
			}
		}
	}
}

func TestCommonOddValuesMakeOnlyTheirFieldText(t *testing.T) {
	m := newAutoTable(t)
	m.add(numbered(990, `{"address":{"zip":%d,"floor":1}}`)...)
	m.add(numbered(10, `{"address":{"zip":"SW%d"}}`)...)
	m.expect("address struct<zip: long, floor: long>")

	m.add(`{"address":{"zip":"EC1"}}`)
	m.expect("address struct<zip: string, floor: long>", `address={"zip":"0","floor":1}`)
	if got := m.row(990); got != `address={"zip":"SW0"}` {
		t.Errorf("the first odd value's row is %s", got)
	}

	// Just below the limit, the field stays text.
	m.add(numbered(500, `{"address":{"zip":%d}}`)...)
	m.expect("address struct<zip: string, floor: long>")
}

func TestNumbersThatNoOneTypeHoldsAreText(t *testing.T) {
	m := newAutoTable(t)
	m.add(`{"n":9007199254740993}`)
	m.add(`{"n":2.5}`)
	m.expect("n string", `n="9007199254740993"`, `n="2.5"`)
}

func TestIntegersThatADoubleWouldRoundKeepTheirDigits(t *testing.T) {
	ids := numbered(300, `{"n":999999999999999%03d}`)
	for odd, want := range map[string]string{`{"n":"unknown"}`: "n long", `{"n":1.5}`: "n decimal(38, 0)"} {
		for _, place := range []int{0, 300} {
			m := newAutoTable(t)
			m.add(ids[:place]...)
			m.add(odd)
			m.add(ids[place:]...)

			m.expect(want)
			if got := m.row(150); len(got) != len("n=999999999999999000") || m.count(Odd) != 1 {
				t.Errorf("%s after %d records: a row is %s, and %d values are odd", odd, place, got, m.count(Odd))
			}
		}
	}

	m := newAutoTable(t)
	m.add(`{"n":18446744073709551615}`)
	m.add(numbered(300, `{"n":%d.5}`)...)
	m.expect("n double", "", "n=0.5")
}

func TestAFirstValueAfterNullsNeedsNoBackfill(t *testing.T) {
	m := newAutoTable(t)
	m.add(`{"refund":null,"user":{"id":1,"age":null},"tags":[],"note":""}`)
	m.add(`{"Refund":2.5,"user":{"age":30},"tags":["a"],"note":"late"}`)

	m.expect("user struct<id: long, age: long>, tags list<string>, note string, Refund double")
	if m.rewrites != 0 {
		t.Errorf("the table was rewritten %d times", m.rewrites)
	}
}

func TestManyKeysBecomeAMap(t *testing.T) {
	for format, want := range map[string]string{
		`{"m":{"user%d":1}}`:                              "m map<string, long>",
		`{"m":{"user%d":{"a":1,"b":2,"c":"2026-01-31"}}}`: "m map<string, struct<a: long, b: long, c: date>>",
		`{"m":{"n%d":1,"s%[1]d":"x"}}`:                    "m map<string, string>",
	} {
		records := numbered(10_000, format)
		for _, batch := range []int{50, len(records)} {
			m := newAutoTable(t)
			for some := range slices.Chunk(records, batch) {
				m.add(some...)
			}

			m.expect(want)
			if !strings.Contains(m.row(0), `0":`) || m.count(NoColumn) > 0 {
				t.Errorf("%s: the first row is %s, and %d values have no column", format, m.row(0), m.count(NoColumn))
			}
		}
	}
}

func TestAWideObjectOfSeveralTypesStaysAStruct(t *testing.T) {
	m := newAutoTable(t)
	m.add(`{"o":{` + strings.Join(numbered(150, `"n%d":1,"s%[1]d":"x"`), ",") + `}}`)
	if got := m.columns(); !strings.HasPrefix(got, "o struct<n0: long, s0: string, n1: long") {
		t.Errorf("the columns are %.80s", got)
	}
}

func TestFieldsBeyondTheLimitsAreTextOrCounted(t *testing.T) {
	deep := newAutoTable(t)
	deep.add(strings.Repeat(`{"a":`, 100) + "1" + strings.Repeat("}", 100))
	deep.expect("a " + strings.Repeat("struct<a: ", 12) + "string" + strings.Repeat(">", 12))
	if n := deep.count(ObjectAsText); n != 1 || strings.Count(deep.row(0), "{") != 99 {
		t.Errorf("%d objects are counted as text in %s", n, deep.row(0))
	}

	wide := newAutoTable(t)
	wide.add(numbered(10_000, `{"k%d":1}`)...)
	if columns, lost := len(wide.set().Columns()), wide.count(NoColumn); columns != 256 || lost != 10_000-256 {
		t.Errorf("%d columns, and %d values without one", columns, lost)
	}

	full := newAutoTable(t)
	full.limits.Columns = 2 // eight primitive fields
	full.add(`{"a":{"b":1,"c":1,"d":1,"e":1,"f":1,"g":1}}`)
	full.add(`{"z":{"b":{"c":1,"d":1,"e":1}}}`)
	full.add(`{"a":{"h":{"i":1,"j":1,"k":1}}}`)
	full.expect("a struct<b: long, c: long, d: long, e: long, f: long, g: long, h: map<string, long>>, z map<string, string>")
	full.add(`{"a":` + objectOf(7, `"spare%d":1`) + "}")
	if n := full.count(NoColumn); n != 1 {
		t.Errorf("%d values have no column, want 1", n)
	}
}

func TestAValueOfTooManyCellsCostsOnlyItsOwnColumn(t *testing.T) {
	m := newAutoTable(t)
	elements := func(n int) string { return strings.Repeat(`{"x0":1},`, n-1) + `{"x0":1}` }
	m.add(`{"a":[`+elements(6000)+`],"id":1,"b":[1]}`, `{"a":[`+elements(4000)+`]}`)
	m.add(`{"a":[{` + strings.Join(numbered(100, `"x%d":1`), ",") + `}]}`)

	rows := m.rows
	if got := slices.Sorted(maps.Values(rows[0])); !slices.Equal(got, []string{"1", "[1]"}) || len(rows[1]) != 1 {
		t.Errorf("the first row has %.80s, and the second %d cells", got, len(rows[1]))
	}
	if n := m.count(Unconverted); n != 1 {
		t.Errorf("%d values are counted as lost, want 1", n)
	}
	stored(t, m.set(), &m.registry, m.records[1])
}

func TestBlankTextDoesNotKeepAFieldText(t *testing.T) {
	m := newAutoTable(t)
	m.add(`{"n":"x"}`)
	m.add(slices.Concat(numbered(300, `{"n":%d}`), slices.Repeat([]string{`{"n":""}`, `{"n":"N/A"}`}, 300))...)
	m.expect("n long", "", "n=0")
}

func TestLearningFromDistinctKeysTakesBoundedMemory(t *testing.T) {
	s := newAutoTable(t).set()
	var before, peak runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)

	s.Learn(func(yield func([]byte) bool) {
		for i := range 100_000 {
			yield(fmt.Appendf(nil, `{"a":{"k%d":{"k%d":{"k%d":1}}},"k%[3]d":1}`, i%450, i/450, i))
		}
		runtime.GC()
		runtime.ReadMemStats(&peak)
	})
	if used := int64(peak.HeapAlloc) - int64(before.HeapAlloc); used > 16<<20 {
		t.Errorf("the sample takes %d bytes", used)
	}
}

func TestAutoTablesReadSchemasBesidePlainJSON(t *testing.T) {
	m := newAutoTable(t)
	prefix := m.registry.add(t, schema.Avro, avroRecord(`{"name":"n","type":"long"},{"name":"code","type":"string"},
		{"name":"tags","type":{"type":"array","items":"long"}}`))
	m.add(`{"n":1,"tags":[]}`)
	m.add(string(avro(prefix, 2, "2026-01-31", 1, 7, 0)))
	m.add(`{"schema":{"type":"struct","fields":[{"field":"n","type":"int64"}]},"payload":{"n":3}}`)
	m.add(numbered(300, `{"N":4,"code":"2026-01-31","schema":{"v":%d}}`)...)
	m.add(`[1]`)

	m.expect("n long, tags list<long>, code string, schema struct<v: long>",
		`n=1 tags=[]`, `n=2 tags=[7] code="2026-01-31"`, `n=3`, `n=4 code="2026-01-31" schema={"v":0}`)
	if want := [Reasons]int64{NotJSON: 1}; m.tally.Unfilled != want {
		t.Errorf("the records without columns are %v, want %v", m.tally.Unfilled, want)
	}
}

func TestDeclaredTypesWinInAnAutoTable(t *testing.T) {
	m := newAutoTable(t)
	m.add(`{"price":"19.90","day":"2026-01-31","at":"2026-01-31 08:00:00","user":{"id":"7"}}`)

	m.declared = map[string]string{"Price": "decimal(10,2)", "day": "string", "at": "timestamp_ntz", "user.id": "long"}
	m.add(`{"PRICE":5}`)
	m.expect("price decimal(10, 2), day string, at timestamp, user struct<id: string>, user_id long",
		`price=19.90 day="2026-01-31" at="2026-01-31T08:00:00" user={"id":"7"} user_id=7`, `price=5.00`)

	m.declared = nil
	m.add()
	m.expect("price double, day date, at timestamp, user struct<id: string>, user_id long")
}

func TestADeclaredTimestampHasAZoneOnlyIfItsValuesHaveOne(t *testing.T) {
	m := newAutoTable(t)
	m.add(`{"before":"2026-01-31 08:00:00"}`)
	m.declared = map[string]string{"before": "timestamp", "local": "timestamp", "zoned": "timestamp", "ms": "timestamp"}
	m.add(`{"local":"","zoned":null}`)
	m.add(`{"local":"2026-01-31 08:00:00","zoned":"2026-01-31T08:00:00+01:00","ms":1000}`)
	m.add(`{"zoned":"2026-01-31 08:00:00"}`)

	m.expect("before timestamp, local timestamp, ms timestamptz, zoned timestamptz", `before="2026-01-31T08:00:00"`, "",
		`local="2026-01-31T08:00:00" ms="1970-01-01T00:00:01Z" zoned="2026-01-31T07:00:00Z"`, `zoned="2026-01-31T08:00:00Z"`)
}

func TestOnlyExactAutoCellsLetARowDropItsValue(t *testing.T) {
	m := newAutoTable(t)
	m.add(numbered(300, `{"at":"2026-01-31T08:00:00Z","user":{"id":%d,"tags":["a"],"w":1.5},"byDay":{"2026-01-31":1}}`)...)

	expectHeld(t, m.set(), &m.registry, nil, map[string]bool{
		`{"at":"2026-01-31T08:00:00.5Z","user":{"id":1,"tags":[],"w":null},"byDay":{"1":2}}`: true,

		`{"at":"2026-01-31T08:00:00+01:00"}`:       false,
		`{"at":"2026-01-31T08:00:00.0000001Z"}`:    false,
		`{"user":{"ID":1}}`:                        false,
		`{"User":{"id":1}}`:                        false,
		`{"user":{"id":"x"}}`:                      false,
		`{"user":{"id":""}}`:                       false,
		`{"user":{"id":1,"id":2}}`:                 false,
		`{"user":{"tags":[1]}}`:                    false,
		`{"user":{"new":1}}`:                       false,
		`{"user":{"w":0.12345678901234567890123}}`: false,
		`{"byDay":{"1":1,"1":2}}`:                  false,
	})
}

func TestRowsWithoutValuesFollowTheChangesOfAnAutoColumn(t *testing.T) {
	m := newAutoTable(t)
	m.add(`{"m":{"a":1},"d":["2026-01-31"],"e":[]}`, `{"m":{"b":2}}`)
	s := m.set()
	row, stored := withoutValue(t, s, &m.registry, m.records[0].Value), NewStored(m.schema)

	s.Learn(values(append(numbered(300, `{"m":{"k%d":2.5}}`), `{"d":["2026-01-31T08:00"],"e":[1]}`)...))
	shredder := s.Shredder()
	cells, err := shredder.SplitRow(t.Context(), &m.registry, stored, row)
	if err != nil {
		t.Fatal(err)
	}

	var got []string
	for i, c := range shredder.columns {
		if c.IsPending() {
			got = append(got, TypeName(c.Type())+" "+string(c.jsonOf(&cells[i])))
		}
	}
	want := []string{`map<string, double> {"a":1}`, `list<timestamp> ["2026-01-31T00:00:00"]`, `list<long> []`}
	if !slices.Equal(got, want) {
		t.Errorf("the new cells are %q, want %q", got, want)
	}
}

// anyJSON returns a value whose few names and types collide often.
func anyJSON(random *rand.Rand, depth int) string {
	scalars := []string{
		"null", "1", "2.5", "9007199254740993", "18446744073709551615", "1e999", "NaN", "true", `""`, `"x"`, `"2026-01-31"`,
		`"2026-01-31T08:00"`, `"2026-01-31T08:00Z"`,
	}
	var parts []string
	switch choice := random.IntN(5); {
	case depth == 0 || (choice == 0 && depth < 4):
		for range random.IntN(4) {
			name := []string{"a", "A", "b", "c.d", "7", ""}[random.IntN(6)]
			parts = append(parts, fmt.Sprintf("%q:%s", name, anyJSON(random, depth+1)))
		}
		return "{" + strings.Join(parts, ",") + "}"
	case choice == 1 && depth < 4:
		for range random.IntN(3) {
			parts = append(parts, anyJSON(random, depth+1))
		}
		return "[" + strings.Join(parts, ",") + "]"
	}
	return scalars[random.IntN(len(scalars))]
}

// Repeated records make some kinds of value rare and others common, so that fields turn into text and back.
func TestAutoCellsDependOnlyOnTheRecordAndTheSchema(t *testing.T) {
	for seed := range testseed.Range(50) {
		random := rand.New(rand.NewPCG(seed, 1))
		m := newAutoTable(t)
		for range 8 {
			var batch []string
			for range 1 + random.IntN(2) {
				times := []int{1, 1, 1, 12, 250}[random.IntN(5)]
				batch = append(batch, slices.Repeat([]string{anyJSON(random, 0)}, times)...)
			}
			m.add(batch...)
		}
		m.expectCurrentRows()
	}
}

func FuzzAutoColumnsSettle(f *testing.F) {
	f.Add(`{"a":{"b":[1,{}],"B":null}}`, `{"A":{"b":[2.5],"B":"2026-01-31"},"c":"\ud800"}`)
	f.Add(`{}`, `{"A":{"B":[0,0],"B":"text"}}`)
	f.Fuzz(func(t *testing.T, first, second string) {
		m := newAutoTable(t)
		m.add(first)
		m.add(second)
		m.expectCurrentRows()
		stored(t, m.set(), &m.registry, m.records[1])
	})
}

func BenchmarkSplit(b *testing.B) {
	events := []struct{ name, value string }{
		{"flat", `{"id":"5f0c1d2e-7a41-4c0b-9d55-0123456789ab","at":"2026-03-01T18:30:00.250Z","customer":"cus_004211",` +
			`"country":"DE","page":"/products/17","agent":"Mozilla/5.0 (Macintosh) Chrome/141.0","quantity":2,"amount":19.99}`},
		{"nested", `{"id":"5f0c1d2e7a414c0b","customer":{"id":"cus_004211","since":"2021-05-06","address":{"country":"DE",` +
			`"zip":"01234"}},"items":[{"sku":"sku-0017","quantity":2,"price":19.99},{"sku":"sku-0400","quantity":1,"price":4.5}],` +
			`"tags":["gift"],"delivery":{"due":"2026-03-04T18:00:00","insured":false}}`},
	}

	for _, event := range events {
		m := newAutoTable(b)
		m.add(event.value)

		b.Run(event.name, func(b *testing.B) {
			var tally Tally
			shredder := m.set().Shredder()
			for b.Loop() {
				_, _, _ = shredder.Split(b.Context(), nil, m.records[0])
				shredder.Count(&tally)
			}
		})
	}
}
