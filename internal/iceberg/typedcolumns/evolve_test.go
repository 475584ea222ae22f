package typedcolumns

import (
	"fmt"
	"testing"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/decode"
)

// backfilled is a set as it is read from the table after every file was rewritten.
func backfilled(s *Set) *Set {
	schema, last := table(s.Promoted().Pruned(func(int) bool { return false }))
	return NewSet(schema, last, s.limits)
}

func TestPrefixesAndNaNDoNotBlankARow(t *testing.T) {
	for value, unfit := range map[string]int{
		"\ufeff" + `{"a":1}`: 0, "\x00\x00\x00\x00{" + `{"a":1,"b":null}`: 0,
		`{"b":NaN,"c":-Infinity,"d":Infinity,"a":1}`: 3,
	} {
		s := NewSet(fixed(), datafile.HeaderValueID, defaultLimits)
		s.Learn(values(value))
		shredder := NewShredder(s.Columns())
		if _, fits := shredder.Cells([]byte(value)); !fits || shredded(s, value) != "a=1" || shredder.Unfit() != unfit {
			t.Errorf("%q gives %q with %d unfit values, want a=1 with %d", value, shredded(s, value), shredder.Unfit(),
				unfit)
		}
	}
}

func TestDeclaredTypesConvertAndNeverWiden(t *testing.T) {
	for _, c := range [][3]string{
		{"long", `"42"`, "a=42"}, {"long", `2.0`, "a=2"}, {"long", `2.5`, ""}, {"long", `""`, ""}, {"long", `true`, ""},
		{"double", `"19.99"`, "a=19.99"}, {"double", `9007199254740993`, "a=9.007199254740992e+15"},
		{"double", `1e999`, ""}, {"double", `"NaN"`, ""},
		{"boolean", `"true"`, "a=1"}, {"boolean", `1`, ""}, {"string", `1.50`, "a=1.50"}, {"json", `"x"`, `a="x"`},
		{"timestamp", `"1970-01-01T02:00:01.5+02:00"`, "a=1500000"},
		{"timestamp", `"1969-12-31 23:59:59"`, "a=-1000000"},
		{"timestamp", `"1970/01/01 00:01"`, "a=60000000"}, {"timestamp", `"01/02/1970"`, ""},
		{"timestamp", `"1970-01-01 00:00:01 CET"`, ""},
		{"timestamp", `"1970-01-01 00:00:01 UTC"`, "a=1000000"},
		{"timestamp", `"1969-12-31 23:00:01 -0100"`, "a=1000000"},
		{"timestamp", `"1970-01-02"`, "a=86400000000"}, {"timestamp", `1700000000123`, "a=1700000000123000"},
		{"timestamp", `1700000000123456789`, ""}, {"timestamp", `"2026-02-30"`, ""},
		{"timestamp_s", `1700000000.25`, "a=1700000000250000"},
	} {
		s, value := NewSet(fixed(), datafile.HeaderValueID, defaultLimits), `{"a":`+c[1]+`}`
		s.Declare(byName(map[string]string{"a": c[0]}))
		s.Learn(values(value)) // The first value decides whether a time has a zone.
		if s = backfilled(s); s.Learn(values(value)) || shredded(s, value) != c[2] {
			t.Errorf("%s as %s gives %q in %s, want %q", c[1], c[0], shredded(s, value), s, c[2])
		}
	}
}

func TestOnlyAChangedTypeNeedsABackfill(t *testing.T) {
	s := NewSet(fixed(), datafile.HeaderValueID, defaultLimits)
	s.Learn(values(`{"a":"soon"}`))
	for _, step := range [][2]string{
		{"string", "a string"}, {"timestamp", "a string, a_pending_timestamp timestamp"}, {"timestamp", "a timestamp"},
		{"", "a timestamp, a_pending_string string"},
	} {
		if s.Declare(byName(map[string]string{"a": step[0]})); s.String() != step[1] {
			t.Errorf("declared %q: %s, want %s", step[0], s, step[1])
		}
		s = backfilled(s)
	}
}

func FuzzDeclaredTimestamp(f *testing.F) {
	for _, seed := range []string{`"2026-01-02 03:04:05+02"`, `-1e14`, `"17"`, `""`, `-Infinity`, `[NaN]`} {
		f.Add(seed)
	}
	s := NewSet(fixed(), datafile.HeaderValueID, defaultLimits)
	s.Declare(byName(map[string]string{"a": "timestamp"}))
	f.Fuzz(func(t *testing.T, raw string) {
		cells, _ := NewShredder(s.Columns()).Cells(fmt.Appendf(nil, `{"a":%s}`, raw))
		if c := cells[0]; c.Valid && (c.Int < decode.MinSeconds*1e6 || c.Int >= decode.EndSeconds*1e6) {
			t.Fatalf("%s gives %d", raw, c.Int)
		}
	})
}
