package typedcolumns

import (
	"fmt"
	"reflect"
	"testing"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/record"
)

// fitLines adapts a set to the records of partition 3 from an offset on.
func fitLines(t *testing.T, s *Set, first int, lines ...string) {
	t.Helper()
	_, err := s.Fit(t.Context(), nil, func(yield func(int32, *record.Record) bool) {
		for i, line := range lines {
			if !yield(3, &record.Record{Offset: int64(first + i), Value: []byte(line)}) {
				return
			}
		}
	})
	if err != nil {
		t.Fatal(err)
	}
}

// tallied returns the misfits of records, which are given as keys and values.
func tallied(t *testing.T, s *Set, pairs ...string) Misfits {
	t.Helper()
	var tally Tally
	shredder := s.Shredder()
	for i := 0; i < len(pairs); i += 2 {
		if _, _, err := shredder.Split(t.Context(), nil, &record.Record{Key: []byte(pairs[i]), Value: []byte(pairs[i+1])}); err != nil {
			t.Fatal(err)
		}
		shredder.Count(&tally)
	}
	return tally.Misfits
}

const firstID = datafile.HeaderValueID + 1

func TestMissingValuesChangeNoColumn(t *testing.T) {
	const typed = `{"n":1,"f":0.5,"b":true,"s":"x"}`
	for _, text := range []string{"", " ", "NA", "n/a", "#N/A", "NULL", "None", "NaN", "-", `\N`} {
		missing := fmt.Sprintf(`{"n":%[1]q,"f":%[1]q,"b":%[1]q,"s":%[1]q}`, text)
		later, first := NewEmptySet("", defaultLimits), NewEmptySet("", defaultLimits)
		fitLines(t, later, 0, typed)
		fitLines(t, later, 1, missing)
		fitLines(t, first, 0, missing, typed)

		want := map[Misfit]int64{{Missing, firstID}: 1, {Missing, firstID + 1}: 1, {Missing, firstID + 2}: 1}
		for _, s := range []*Set{later, first} {
			if got := s.String() + "; " + shredded(s, missing); got != "n long, f double, b boolean, s string; s="+text {
				t.Errorf("%q: %s", text, got)
			}
			if got := tallied(t, s, "", missing, "", typed).Counts; !reflect.DeepEqual(got, want) {
				t.Errorf("%q: counted %v", text, got)
			}
		}
	}
}

func TestASchemaThatMakesANestedFieldTextNamesIt(t *testing.T) {
	const record = `{"schema":{"type":"struct","fields":[{"field":"home","type":"struct","fields":[{"field":"zip","type":%q}]}]},` +
		`"payload":{"home":{"zip":%s}}}`
	s := NewEmptySet("", defaultLimits)
	s.SetFormat(Format{})

	fitLines(t, s, 0, fmt.Sprintf(record, "int32", "1"), fmt.Sprintf(record, "string", `"N1"`))

	got := s.target(field{Value, "home"}).Retyped
	if want := (Retyping{Position{3, 1}, "long", ".zip"}); got == nil || *got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestMisfitsHaveTheirCauses(t *testing.T) {
	s := NewEmptySet("", Limits{Columns: 4, NameBytes: 10})
	s.Declare(byName(map[string]string{"day": "date"}))
	fitLines(t, s, 0, `{"note":"x","km":1}`, `{"km":2}`)
	s.Declare(byName(map[string]string{"day": "date", "seats": "long"}))

	for value, want := range map[string]map[Misfit]int64{
		`{"day":"2026-01-02","note":"NA","km":null}`: nil,
		`{"day":"soon","km":`:                        nil,
		`{"day":"soon"}`:                             {{Unconverted, firstID}: 1},
		`{"day":""}`:                                 {{Missing, firstID}: 1},
		`{"note":1.5}`:                               {{FractionAsText, firstID + 1}: 1},
		`{"km":"far"}`:                               {{Odd, firstID + 2}: 1},
		`{"km":"2"}`:                                 nil,
		`{"seats":"2.5"}`:                            {{LostNumber, firstID + 3}: 1},
		`{"fifth":1}`:                                {{NoColumn, 0}: 1},
	} {
		if got := tallied(t, s, "", value).Counts; !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %v, want %v", value, got, want)
		}
	}
}

func TestEventsThatMakeATableDifferAreCounted(t *testing.T) {
	for event, want := range map[string][]Cause{
		`{"op":"u","after":{"body":"__debezium_unavailable_value"}}`:             {Placeholder},
		`{"op":"u","after":{"body":["__debezium_unavailable_value"]}}`:           {Placeholder},
		`{"op":"u","after":{"body":"X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ=="}}`: {Placeholder},
		`{"op":"u","after":{"body":"about __debezium_unavailable_value"}}`:       nil,
		`{"op":"d","before":{"body":"__debezium_unavailable_value"}}`:            nil,
		`{"op":"t"}`: {Truncation},
	} {
		s := NewEmptySet("", defaultLimits)
		s.SetFormat(Format{Debezium: true})
		fitLines(t, s, 0, event)

		var got []Cause
		for kind := range tallied(t, s, "1", event).Counts {
			got = append(got, kind.Cause)
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %v, want %v", event, got, want)
		}
	}
}

func TestMissingValuesOfChangeEventsChangeNoColumn(t *testing.T) {
	for _, c := range []struct {
		first, later string
		want         Cause
	}{
		{`"{\"km\":1.5}"`, `"{\"km\":\"\"}"`, Missing}, // MongoDB
		{`{"km":1.5}`, `{"km":"NaN"}`, Unconverted},
	} {
		s := NewEmptySet("", defaultLimits)
		s.SetFormat(Format{Debezium: true})
		later := `{"op":"c","after":` + c.later + `}`
		fitLines(t, s, 0, `{"op":"c","after":`+c.first+`}`, later)

		km := s.target(field{Row, "km"})
		if got := tallied(t, s, "1", later).Counts; km.kind != kindDouble || got[Misfit{c.want, km.ID}] != 1 {
			t.Errorf("%s: the columns %s have %v", c.later, s, got)
		}
	}
}

func TestKeysHaveOneFormUntilTheirSchemaChanges(t *testing.T) {
	for _, c := range []struct {
		a, b    string
		changed bool
	}{
		{`{"id":1}`, `{"id":22}`, false},
		{`{"schema":"public"}`, `{"schema":"sales"}`, false},
		{"\x00\x00\x00\x00\x01\x02", "\x00\x00\x00\x00\x01\x04", false},
		{"\x00\x00\x00\x00\x01abc", "\x00\x00\x00\x00\x02abc", false}, // two longs
		{"\x00\x00\x00\x00\x01\x02", "\x00\x00\x00\x00\x02\x02", true},
		{`{"id":1}`, `{"id":1,"shop":2}`, true},
		{`{"schema":{"type":"int32"},"payload":1}`, `{"schema":{"type":"int64"},"payload":1}`, true},
	} {
		var m Misfits
		for _, key := range []string{c.a, c.b, c.a} {
			m.AddKeyForm(keyForm(&record.Record{Key: []byte(key)}, true))
		}
		if changed := m.KeyForms[1] != 0; changed != c.changed {
			t.Errorf("%q and %q: changed is %v", c.a, c.b, changed)
		}
	}
}
