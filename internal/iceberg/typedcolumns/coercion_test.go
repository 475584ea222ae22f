package typedcolumns

import (
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/schema"
)

func TestADeclaredDecimalTakesOnlyRoundingErrors(t *testing.T) {
	for number, want := range map[string]string{
		"19.990000000000002": "19.99", `"19.990000000000002"`: "19.99", "-19.989999999999995": "-19.99",
		"0.30000000000000004": "0.30", "0.09999999999999432": "0.10", "5.551115123125783e-17": "0.00",
		"19.99000000000000198952": "19.99", "12345678.909999998": "12345678.91", "-5.551115123125783e-17": "0.00",

		"19.995": "", "19.994999999999997": "", "19.9900001": "", "1e-15": "", "0.3333333333333333": "",
		"19.99000000000000000001": "", "12345678.9100999": "", "123456789.00000001": "",
	} {
		for _, typ := range []string{"decimal(10,2)", "decimal_bytes(10,2)"} {
			if strings.HasPrefix(number, `"`) && typ != "decimal(10,2)" { // Its text is base64.
				continue
			}

			m := newAutoTable(t)
			m.declared = map[string]string{"n": typ}
			m.add(`{"n":` + number + `}`)
			got, isCounted := strings.TrimPrefix(m.row(0), "n="), m.count(LostNumber) == 1
			if got != want || isCounted != (want == "") {
				t.Errorf("%s as %s is %q, want %q; counted: %v", number, typ, got, want, isCounted)
			}
		}
	}
}

func TestARoundedNumberKeepsItsRawValue(t *testing.T) {
	s := newSet(Format{})
	s.Declare(byName(map[string]string{"n": "decimal(10,2)"}))
	expectHeld(t, s, nil, nil, map[string]bool{`{"n":19.99}`: true, `{"n":19.990000000000002}`: false})
}

func TestEveryDeclaredTimeHasAFormWithoutAZone(t *testing.T) {
	for typ, count := range map[string]int{"timestamp_ntz": 60_000, "timestamp_ntz_s": 60, "timestamp_ntz_us": 60_000_000} {
		m := newAutoTable(t)
		m.declared = map[string]string{"at": typ}
		decoded := avro(m.registry.add(t, schema.Avro, avroRecord(`{"name":"at","type":"long"}`)), count)
		m.add(`{"at":`+encode(count)+`}`, `{"at":"`+encode(count)+`"}`, `{"at":"1970-01-01 00:01"}`, string(decoded))

		const want = `at="1970-01-01T00:01:00"`
		m.expect("at timestamp", want, want, want, want)
		if c := m.set().Columns()[0]; m.rewrites > 0 || c.NeedsFormat9() != (typ != "timestamp_ntz") {
			t.Errorf("%s: %d rewrites, and the comment is %s", typ, m.rewrites, c.Comment())
		}

		m.declared = nil
		m.add()
		m.expect("at string")
	}
}
