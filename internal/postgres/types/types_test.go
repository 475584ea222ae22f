package types

import (
	"encoding/json"
	"fmt"
	"reflect"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgtype"
)

// test/postgres/answers compares all types with a real PostgreSQL.
func TestBothFormsOfACellAgree(t *testing.T) {
	zone := time.FixedZone("", -(3*60+30)*60)
	for _, tc := range []struct {
		typ        Type
		cell, text string
	}{
		{Numeric, "-.50", "-0.50"},
		{Numeric, "170141183460469231731687303715884105727", "170141183460469231731687303715884105727"},
		{Float8, "100.0", "100"}, {Float8, "1000000000000000.0", "1e+15"}, {Float8, "-inf", "-Infinity"},
		{Float8, "0.00001", "1e-05"}, {Float8, "-0.0", "-0"}, {Date, "253402300800000000", "10000-01-01"},
		{Float4, "1234567.0", "1.234567e+06"}, {Int2, "-2", "-2"}, {Bytea, "00FF", `\x00ff`},
		{Date, "-86400000000", "1969-12-31"}, {Date, "-9223372036854775807", "-infinity"},
		{Timestamp, "-62135596800000001", "0001-12-31 23:59:59.999999 BC"},
		{Timestamptz, "1500000", "1969-12-31 20:30:01.5-03:30"},
		{Time, "23:00:00.25", "23:00:00.25"}, {Interval, "00:00:00", "00:00:00"},
		{Interval, "1 year 1 month -1 day 30:00:10", "1 year 1 mon -1 days +30:00:10"},
		{Text.Array(), `["","null",null,"a \"b\""]`, `{"","null",NULL,"a \"b\""}`}, {Int8.Array(), "[]", "{}"},
		{JSONB, `{"bb":1.50,"a":[1e2],"a":[-0.0,"\u00e9"]}`, `{"a": [0.0, "é"], "bb": 1.50}`},
	} {
		typ := tc.typ
		cell := []byte(tc.cell)
		text, err := typ.AppendText(nil, cell, zone)
		if err != nil || string(text) != tc.text {
			t.Errorf("%v: got %s, %v", tc, text, err)
		}

		binary, err := typ.AppendBinary(nil, cell)
		if fromText := read(t, typ, pgtype.TextFormatCode, text); err != nil || read(t, typ, pgtype.BinaryFormatCode, binary) != fromText {
			t.Errorf("%v: the binary form %x is not %s: %v", tc, binary, fromText, err)
		}
	}
}

// read returns a value as pgx understands it.
func read(t *testing.T, typ Type, format int16, data []byte) string {
	codecs := pgtype.NewMap()
	known, _ := codecs.TypeForOID(typ.OID)
	value, err := known.Codec.DecodeValue(codecs, typ.OID, format, data)
	if err != nil {
		t.Errorf("read %q: %v", data, err)
	}
	if moment, ok := value.(time.Time); ok {
		value = moment.UTC()
	}
	return fmt.Sprint(value)
}

// FuzzValues checks that neither a client's parameter nor a malformed cell makes a conversion panic.
func FuzzValues(f *testing.F) {
	for _, seed := range []string{
		`{1, "a\"" ,NULL}`, "2027-01-02 10:00:00+01 BC", `\x00`, `\001\\`, "-1 day 1:2:3.", "\x00\x01\x7f\xff\x00\x00\x00\x00\x00\x01",
		"\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x17\x7f\xff\xff\xff\x00\x00\x00\x01\x00\x00\x00\x04\x00\x00\x00\x07",
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, typ := range All() {
			_, _ = typ.TextOfBinary(data)
			if typ.codec != nil {
				_, _ = typ.AppendText(nil, data, time.UTC)
				_, _ = typ.AppendBinary(nil, data)
			}
		}

		cell, _ := json.Marshal([]any{string(data), nil, string(data)})
		text, _ := appendTextArray(nil, cell, &Text, nil)
		elements, err := SplitTextArray(string(text))
		if want := append([]byte{}, data...); utf8.Valid(data) && !reflect.DeepEqual(elements, [][]byte{want, nil, want}) {
			t.Errorf("%s is read as %q, %v", text, elements, err)
		}
	})
}
