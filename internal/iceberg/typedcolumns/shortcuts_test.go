package typedcolumns

import (
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/decode"
	"github.com/korvet-io/korvet/test/testseed"
)

// A shredder remembers the text between members, which must never change its result.
func FuzzCellsDoNotDependOnTheRecordBefore(f *testing.F) {
	seeds := []string{
		`{"a":1,"b":"x","c":2.5}`, `{"a": 1,"b": "y" , "c":3} `, `{"b":"x","a":1}`, `{"a":1,"a":"x","a":2}`, `{"a":1,"b":`,
		`{"a":1,"bb":"x"}`, `{"z":0,"a":1}`, `,"a":1}`, `{"z":0{"a":1}`, `{"a":1,"b":"x"}}`, `{"\u0061":1}`, `{}`,
		"{\"\xff\":0,\"a\":1}",
	}
	for _, before := range seeds {
		for _, value := range seeds {
			f.Add([]byte(before), []byte(value))
		}
	}
	set := NewSet(fixed(), datafile.HeaderValueID, defaultLimits)
	set.Learn(values(seeds[0]))

	f.Fuzz(func(t *testing.T, before, value []byte) {
		fresh, used := set.Shredder(), set.Shredder()
		used.Cells(before)

		want, wantFits := fresh.Cells(value)
		got, fits := used.Cells(value)
		if !reflect.DeepEqual(got, want) || fits != wantFits || used.Unfit() != fresh.Unfit() {
			t.Fatalf("%q after %q gives %v, want %v", value, before, got, want)
		}
	})
}

func TestShortNumbersAreReadAsStrconvReadsThem(t *testing.T) {
	texts := []string{"0", "-0", "-0.0", "2.0", "1e3", "1E-2", "999999999999999", "-Infinity", "null", `"1"`, "[1]"}
	random := rand.New(rand.NewPCG(testseed.First(), 0))
	for range 20_000 {
		texts = append(texts, fmt.Sprintf("%.*f", random.IntN(16), random.NormFloat64()*math.Pow10(random.IntN(18))))
	}

	taken := 0
	for _, text := range texts {
		var m member
		m.parse([]byte(text))
		for _, k := range []kind{kindLong, kindDouble} {
			var got datafile.Cell
			if !decode.PutShortNumber(&got, kindOf[k].stored, []byte(text)) {
				continue
			}
			taken++

			want := m.coerce(k)
			same := got.Int == want.Int
			if k == kindDouble {
				same = math.Float64bits(got.Float) == math.Float64bits(want.Float)
			}
			if !same || got.Valid != want.Valid {
				t.Fatalf("%s as %s is %v, want %v", text, kindOf[k].name, got, want)
			}
		}
	}
	if taken < len(texts)/10 {
		t.Errorf("only %d of %d numbers were taken", taken, len(texts))
	}
}
