package typedcolumns

import (
	"encoding/json"
	"fmt"
	"iter"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
)

var defaultLimits = Limits{Columns: 100, NameBytes: 64}

func fixed(more ...iceberg.NestedField) *iceberg.Schema {
	p := iceberg.PrimitiveTypes
	list := []iceberg.NestedField{
		{ID: datafile.PartitionID, Name: "partition", Type: p.Int32, Required: true},
		{ID: datafile.OffsetID, Name: "offset", Type: p.Int64, Required: true},
		{ID: datafile.ValueID, Name: "value", Type: p.Binary},
	}
	return iceberg.NewSchema(0, append(list, more...)...)
}

// table returns the schema with a set's columns added, and its last column id.
func table(s *Set) (*iceberg.Schema, int) {
	var more []iceberg.NestedField
	for _, c := range s.Columns() {
		more = append(more, iceberg.NestedField{ID: c.ID, Name: c.Name, Type: c.Type(), Doc: c.Comment()})
	}
	return fixed(more...), max(datafile.HeaderValueID, fixed(more...).HighestFieldID())
}

func values(texts ...string) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for _, t := range texts {
			if !yield([]byte(t)) {
				return
			}
		}
	}
}

// shredded formats the non-null cells of a value.
func shredded(s *Set, value string) string {
	sh := NewShredder(s.Columns())
	var out []string
	cells, _ := sh.Cells([]byte(value))
	for i, c := range cells {
		if !c.Valid {
			continue
		}
		switch sh.columns[i].Kind {
		case datafile.Double:
			out = append(out, fmt.Sprintf("%s=%v", sh.columns[i].Name, c.Float))
		case datafile.String:
			out = append(out, fmt.Sprintf("%s=%s", sh.columns[i].Name, c.Bytes))
		default:
			out = append(out, fmt.Sprintf("%s=%d", sh.columns[i].Name, c.Int))
		}
	}
	return strings.Join(out, " ")
}

func TestColumnsFollowTheValues(t *testing.T) {
	for _, c := range []struct {
		name        string
		batches     []string // the input of each call of Learn, one value per line
		columns     string
		value, want string
	}{
		{
			"types", []string{`{"a":1,"b":true,"c":1.5,"d":"x","e":null}`}, "a long, b boolean, c double, d string, e string",
			`{"d":"é\n","c":-0.5,"b":false,"a":-7}`, "a=-7 b=0 c=-0.5 d=é\n",
		},
		{"integers and fractions in one batch", []string{"{\"a\":1}\n{\"a\":2.5}"}, "a double", `{"a":3}`, "a=3"},
		{"fractions later", []string{`{"a":1}`, `{"a":2.5}`}, "a double", `{"a":2.5}`, "a=2.5"},
		{"integers in a widened column", []string{`{"a":1}`, `{"a":2.5}`}, "a double", `{"a":3}`, "a=3"},
		{"integers after fractions", []string{`{"a":2.5}`, `{"a":1}`}, "a double", `{"a":3}`, "a=3"},
		{"two kinds", []string{"{\"a\":\"x\"}\n{\"a\":1}"}, "a string", `{"a":"y"}`, "a=y"},
		{
			"all kinds in one batch", []string{"{\"a\":{}}\n{\"a\":\"x\"}\n{\"a\":1.5}\n{\"a\":true}"}, "a string",
			`{"a":[2]}`, "a=[2]",
		},
		{"text holds booleans", []string{`{"a":"x"}`, `{"a":true}`}, "a string", `{"a":false}`, "a=false"},
		{"fixed columns keep their names",
			[]string{`{"value":1,"Offset":2,"_file":"x","timestamp":"now","kafka_partition":0}`},
			"value_value long, value_Offset long, value__file string, " +
				"value_timestamp string, value_kafka_partition long",
			`{"Offset":9}`, "value_Offset=9"},
		{
			"case", []string{`{"City":1,"city":"x"}`}, "City long, city_2 string", `{"City":2,"city":"Rome"}`,
			"City=2 city_2=Rome",
		},
		{
			"unusual names", []string{`{"a.b":1,"a b":2,"":3,"größe":4,"日本":5,"a\u0000":6,"2fa":true}`},
			"a b long, größe long, 日本 long, 2fa boolean, a_b long, a_ long", `{"a b":7,"":8}`, "a b=7",
		},
		{
			"a suffix that is a name already", []string{`{"a":1,"a_pending_double":2}`, `{"a":0.5}`},
			"a_pending_double long, a double", `{"a":1.5}`, "a=1.5",
		},
		{"escaped names", []string{`{"\u0061":1}`}, "a long", `{"a":7}`, "a=7"},
		{"long names", []string{`{"` + strings.Repeat("n", 65) + `":1}`}, "", `{}`, ""},
		{"the last of two", []string{`{"a":1,"a":"x"}`}, "a string", `{"a":"x","a":2}`, "a=2"},
		{"no object", []string{"1\n[{\"a\":1}]\n\n{\"a\":1\n{\"a\":1}}\n\"a\"\nnull"}, "", `{"a":1}`, ""},
		{"blanks", []string{"  {\t\"a\" : 1 , \"b\":\r\"x\" } "}, "a long, b string", `{ "b" : "y" , "a" : 2 }`, "a=2 b=y"},
		{
			"invalid UTF-8",
			[]string{"{\"a\":\"\xff\",\"b\xff\":1,\"c\":[\"\xff\"],\"d\":\"\\ud800\",\"e\":\"\\ud83d\\ude00\"}"},
			"a string, c list<string>, d string, e string", "{\"e\":\"\xff\"}", "",
		},
		{"lone surrogate", []string{`{"a":"x"}`}, "a string", `{"a":"\ud83dx"}`, ""},
		{"surrogate pair", []string{`{"a":"x"}`}, "a string", `{"a":"\\ud800 \ud83d\ude00"}`, `a=\ud800 😀`},
		{"only null", []string{`{"a":null}`}, "a string", `{"a":null}`, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := NewSet(fixed(), datafile.HeaderValueID, defaultLimits)
			for i, l := range c.batches {
				before := s.String()
				grown := s.Learn(values(strings.Split(l, "\n")...))
				if grown != (s.String() != before) {
					t.Errorf("batch %d: Learn returned %v", i, grown)
				}
				if s.Learn(values(strings.Split(l, "\n")...)) {
					t.Errorf("batch %d: repeating it changed the columns: %s", i, s)
				}
			}
			s = backfilled(s)
			if got := s.String(); got != c.columns {
				t.Errorf("columns are\n%s, want\n%s", got, c.columns)
			}
			if _, fits := NewShredder(s.Columns()).Cells([]byte(c.value)); fits != (c.name != "no object" &&
				c.name != "unusual names") {
				t.Errorf("%s fits: %v", c.value, fits)
			}
			if got := shredded(s, c.value); got != c.want {
				t.Errorf("%s has\n%s, want\n%s", c.value, got, c.want)
			}
			schema, last := table(s)
			again := NewSet(schema, last, defaultLimits)
			if got, want := names(again.Columns()), names(s.Columns()); !reflect.DeepEqual(got, want) {
				t.Errorf("the table's columns are read as\n%v, want\n%v", got, want)
			}
		})
	}
}

func names(columns []Column) []Column {
	list := slices.Clone(columns)
	for i := range list {
		list[i].New = false
	}
	return list
}

func TestColumnsOfATableComeFirst(t *testing.T) {
	s := NewSet(fixed(), datafile.HeaderValueID, defaultLimits)
	s.Learn(values(`{"a":1,"b":"x"}`))
	schema, last := table(s)
	s = NewSet(schema, last+5, defaultLimits) // an engine has used five ids
	if !s.Learn(values(`{"c":1,"b":"y","a":1.5}`)) {
		t.Fatal("no new columns")
	}
	var got []string
	for _, c := range s.Columns() {
		got = append(got, fmt.Sprintf("%d %s %v", c.ID, c.Name, c.New))
	}
	if want := []string{"11 a false", "12 b false", "18 c true", "19 a_pending_double true"}; !slices.Equal(got, want) {
		t.Errorf("columns %v, want %v", got, want)
	}
}

func TestColumnsOfEnginesAreLeftAlone(t *testing.T) {
	p := iceberg.PrimitiveTypes
	s := NewSet(fixed(
		iceberg.NestedField{ID: 11, Name: "a", Type: p.String, Doc: "an engine's"},
		iceberg.NestedField{ID: 12, Name: "b", Type: p.Int64, Required: true, Doc: valueComment + `"b"`},
		iceberg.NestedField{ID: 13, Name: "c", Type: p.Time, Doc: valueComment + `"c"`},
		iceberg.NestedField{ID: 14, Name: "renamed", Type: p.Int64, Doc: valueComment + `"d"`},
		iceberg.NestedField{ID: 15, Name: "twice", Type: p.Int64, Doc: valueComment + `"d"`},
	), 15, defaultLimits)
	s.Learn(values(`{"a":1,"b":2,"c":3,"d":4}`))
	if got := s.String(); got != "renamed long, a_2 long, b_2 long, c_2 long" {
		t.Errorf("columns %s", got)
	}
}

func TestColumnLimitIsEnforced(t *testing.T) {
	s := NewSet(fixed(), datafile.HeaderValueID, Limits{Columns: 3, NameBytes: 64})
	for i := range 100 {
		s.Learn(values(fmt.Sprintf(`{"f%d":1,"g%d":2}`, i, i)))
	}
	if got := s.String(); got != "f0 long, g0 long, f1 long" || len(s.fields) > 4 {
		t.Errorf("columns %s; %d fields are kept", got, len(s.fields))
	}
}

func TestDeepValuesAreNoRiskToTheStack(t *testing.T) {
	s := NewSet(fixed(), datafile.HeaderValueID, defaultLimits)
	s.Learn(values(strings.Repeat(`{"a":`, 1_000_000), `{"b":`+strings.Repeat("[", 900)+strings.Repeat("]", 900)+"}"))
	if got := s.String(); got != "b "+strings.Repeat("list<", 12)+"string"+strings.Repeat(">", 12) {
		t.Errorf("columns %s", got)
	}
}

func BenchmarkCells(b *testing.B) {
	value := []byte(`{"order":12345,"state":"paid","currency":"EUR","customer":"c-7919","lines":[{"sku":"A-3","q":2}]}`)
	s := NewSet(fixed(), datafile.HeaderValueID, defaultLimits)
	s.Learn(values(string(value)))
	b.Run("learn", func(b *testing.B) {
		for b.Loop() {
			s.Learn(values(string(value)))
		}
	})
	b.Run("valid of encoding/json", func(b *testing.B) {
		for b.Loop() {
			json.Valid(value)
		}
	})
	sh := NewShredder(s.Columns())
	b.Run("cells", func(b *testing.B) {
		for b.Loop() {
			sh.Cells(value)
		}
	})
}

func TestConcurrentLearnersAgree(t *testing.T) {
	s := NewSet(fixed(), datafile.HeaderValueID, defaultLimits)
	var all sync.WaitGroup
	for p := range 4 {
		all.Go(func() {
			for i := range 50 {
				s.Learn(values(fmt.Sprintf(`{"f%d":%d,"own%d":true}`, i%20, i, p)))
				sh := NewShredder(s.Columns())
				if _, fits := sh.Cells(fmt.Appendf(nil, `{"f%d":1,"own%d":false}`, i%20, p)); !fits {
					t.Errorf("partition %d: a learned field does not fit", p)
				}
			}
		})
	}
	all.Wait()
	ids, fields := map[int]bool{}, map[string]bool{}
	for _, c := range s.Columns() {
		ids[c.ID], fields[c.Field] = true, true
	}
	if len(s.Columns()) != 24 || len(ids) != 24 || len(fields) != 24 {
		t.Errorf("columns %s", s)
	}
}
