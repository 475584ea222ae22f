package sqltext

import (
	"reflect"
	"strings"
	"testing"
)

func TestAUseHasWhatSurroundsTheColumn(t *testing.T) {
	day := Operand{Text: "2026-01-31", IsString: true, Type: "date"}
	for expression, want := range map[string]Use{
		"c":                                      {},
		"t.c ->> 'a'":                            {Operator: "->>", Operands: []Operand{{Text: "a", IsString: true}}, Qualified: true},
		"DATE '2026-01-31' <= c":                 {Operator: "<=", Operands: []Operand{day}},
		"'2026-01-31'::DATE <> c":                {Operator: "<>", Operands: []Operand{day}},
		"c BETWEEN now() AND '2026-01-31'::DATE": {Operator: "between", Operands: []Operand{{Text: "now"}, day}},
		"date_trunc('Day', c)":                   {Function: "date_trunc", Unit: "day"},
		"max(c)::DATE":                           {Function: "max", Next: &Use{Cast: "date", Next: &Use{}}},
		"CAST(c AS TIMESTAMP WITH TIME ZONE)":    {Cast: "timestamptz", Next: &Use{}},
	} {
		got := Read("SELECT " + expression + " FROM t").Reading("T").Uses("C")
		if !reflect.DeepEqual(got, []Use{want}) {
			t.Errorf("%s: got %+v, want %+v", expression, got, want)
		}
	}
}

func TestNamesAreQuotedOnlyIfTheyNeedIt(t *testing.T) {
	for name, want := range map[string]string{"city": "city", "Order": `"Order"`, "a-b": `"a-b"`, "2x": `"2x"`} {
		if got := Name(name); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func FuzzReading(f *testing.F) {
	for _, source := range []string{
		"WITH c AS (SELECT max(a)::DATE a FROM k.t x AT (VERSION => 1)) FROM c, (FROM t) s WHERE s.a BETWEEN 1 AND DATE '1'",
		"CREATE VIEW v AS FROM x: t; USE k; SET TimeZone = 'a'; SELECT CAST(a AS", "FROM t SELECT a)) . a ::", "FROM t.",
	} {
		f.Add(source)
	}
	f.Fuzz(func(t *testing.T, source string) {
		s := Read(source)
		s.SetsTimeZone()
		for _, table := range s.Tables() {
			uses := s.Reading(table).Uses("a")
			if len(uses) > strings.Count(strings.ToLower(source), "a") {
				t.Errorf("found %d uses", len(uses))
			}
			if s.TravelsOutside("k", table) && !strings.Contains(strings.ToLower(source), "at") {
				t.Errorf("found an AT clause for %q", table)
			}
		}
	})
}
