package autotype

import (
	"bytes"
	"math"
	"strconv"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/decode"
	"github.com/korvet-io/korvet/internal/util/jsonscan"
)

// Family is a set of JSON values that one column can hold without being text.
type Family uint8

// The families.
const (
	Texts Family = iota
	Booleans
	Numbers
	LocalTimes // dates, and times without a zone
	ZonedTimes
	Objects
	Arrays
	Families // one more than the highest family
)

// narrowest returns the type with which a column of the family begins. Rules.Fit widens it as values require.
func (f Family) narrowest(name string) datafile.Column {
	kinds := [Families]datafile.Kind{
		Texts: datafile.String, Booleans: datafile.Bool, Numbers: datafile.Long, LocalTimes: datafile.Date,
		ZonedTimes: datafile.Timestamp,
	}
	switch f {
	case Objects:
		return mapOf(name, Undecided(""))
	case Arrays:
		return listOf(name, Undecided(""))
	}
	return datafile.Column{Name: name, Kind: kinds[f]}
}

// familyOf returns the family that a kind of column holds.
func familyOf(k datafile.Kind) Family {
	switch k {
	case datafile.Bool:
		return Booleans
	case datafile.Int, datafile.Long, datafile.Float, datafile.Double, datafile.Decimal:
		return Numbers
	case datafile.Date, datafile.LocalTimestamp:
		return LocalTimes
	case datafile.Timestamp:
		return ZonedTimes
	case datafile.Struct, datafile.Map:
		return Objects
	case datafile.List:
		return Arrays
	}
	return Texts
}

// Undecided returns a column that takes the type of the first real values.
func Undecided(name string) datafile.Column {
	return datafile.Column{Name: name, Kind: datafile.String, Undecided: true}
}

// IsUndecided reports whether a field is Undecided, or is an object that has had no values.
func IsUndecided(c *datafile.Column) bool {
	return c.Undecided || (c.Kind == datafile.Map && c.Fields[1].Undecided)
}

func text(name string) datafile.Column { return datafile.Column{Name: name, Kind: datafile.String} }

func listOf(name string, element datafile.Column) datafile.Column {
	element.Name = "element"
	return datafile.Column{Name: name, Kind: datafile.List, Fields: []datafile.Column{element}}
}

func mapOf(name string, value datafile.Column) datafile.Column {
	value.Name = "value"
	return datafile.Column{Name: name, Kind: datafile.Map, Fields: []datafile.Column{text("key"), value}}
}

// isWideInteger reports whether a column has the type of integers beyond a long.
func isWideInteger(c *datafile.Column) bool {
	return c.Kind == datafile.Decimal && c.Precision == datafile.MaxPrecision && c.Scale == 0
}

// maxExactInt is the magnitude up to which a double holds every integer.
const maxExactInt = 1 << 53

// scalar is a parsed JSON value other than null, an object or an array.
type scalar struct {
	family  Family
	invalid bool // NaN, an infinity or invalid UTF-8, which no column holds

	text  []byte // of a string, or else the JSON
	int   int64  // a boolean, a long, or a time in microseconds
	float float64

	isLong, isDouble bool // these types hold the number
	fraction         bool // the number is written with a fraction or an exponent
	clock            bool // the time is more than a date
	inexact          bool // the time has an offset or digits below a microsecond
}

func (v *scalar) parse(raw []byte) {
	*v = scalar{text: raw}
	switch raw[0] {
	case '"':
		text, valid := jsonscan.Unquote(raw)
		v.parseString(text)
		v.invalid = !valid
	case 't':
		v.family = Booleans
		v.int = 1
	case 'f':
		v.family = Booleans
	default:
		v.invalid = !jsonscan.IsNumber(raw)
		if !v.invalid {
			v.parseNumber()
		}
	}
}

func (v *scalar) parseString(text []byte) {
	v.text = text
	if MayBeTime(text) {
		v.parseTime()
	}
}

// parseNumber leaves a number among the Texts if no column of numbers holds it.
func (v *scalar) parseNumber() {
	var err error
	_, form := jsonscan.Number(v.text, 0)
	v.fraction = form != jsonscan.Plain
	if !v.fraction {
		v.int, err = strconv.ParseInt(string(v.text), 10, 64)
		v.isLong = err == nil
	}
	if v.isLong && v.int >= -maxExactInt && v.int <= maxExactInt {
		v.family = Numbers
		v.float, v.isDouble = float64(v.int), true
		return
	}

	v.float, err = strconv.ParseFloat(string(v.text), 64)
	if v.fraction {
		v.isDouble = err == nil
		v.isLong = v.float == math.Trunc(v.float) && math.Abs(v.float) < maxExactInt
		v.int = int64(v.float)
	} else {
		v.isDouble = strconv.FormatFloat(v.float, 'f', 0, 64) == string(v.text)
	}

	isWide := !v.fraction && len(bytes.TrimPrefix(v.text, []byte("-"))) <= datafile.MaxPrecision
	if isWide || (v.fraction && v.isDouble) {
		v.family = Numbers
	}
}

// blank reports whether the value is text that stands for a missing one, such as "" or "N/A".
func (v *scalar) blank() bool { return v.family == Texts && isBlank(v.text) }

// IsNaN reports whether a value is the bare NaN that Python writes for a missing number.
func IsNaN(raw []byte) bool { return string(raw) == "NaN" }

func isBlank(text []byte) bool {
	const longest = 16
	return len(text) <= longest && decode.MeansMissing(text)
}

// NumberKind says which columns of numbers hold a number.
type NumberKind uint8

// The kinds of numbers.
const (
	AnyNumber   NumberKind = iota
	WideInteger            // a double would round it
	Fraction               // it makes a column of integers a double
)

func (v *scalar) numberKind() NumberKind {
	switch {
	case v.family != Numbers:
	case !v.isDouble:
		return WideInteger
	case v.fraction:
		return Fraction
	}
	return AnyNumber
}

// needs returns what the value asks of a column of its family, beyond the narrowest type.
func (v *scalar) needs() (n needs) {
	if v.clock {
		n |= needsClock
	}
	if v.family == Numbers {
		n |= needs64Bits
	}

	switch {
	case v.family != Numbers:
	case v.fraction:
		n |= needsDouble
	case !v.isLong:
		n |= needsDigits
	}
	return n
}

// needs is a set of reasons for a wider type within a family.
type needs uint8

const (
	needsClock  needs = 1 << iota // a time of day
	needs64Bits                   // any number, since a schema's int or float might round it
	needsDigits                   // an integer beyond a long
	needsDouble                   // a number with a point or an exponent, even 2.0
)

// kindFor returns the kind that holds a column's values and meets the needs.
func (n needs) kindFor(c *datafile.Column) datafile.Kind {
	isInteger := c.Kind == datafile.Int || c.Kind == datafile.Long
	switch {
	case n&needsClock != 0 && c.Kind == datafile.Date:
		return datafile.LocalTimestamp
	case n&needsDouble != 0 && isInteger, n&needs64Bits != 0 && c.Kind == datafile.Float:
		return datafile.Double
	case n&needsDigits != 0 && isInteger:
		return datafile.Decimal
	case n&needs64Bits != 0 && c.Kind == datafile.Int:
		return datafile.Long
	}
	return c.Kind
}

func (n needs) widens(c *datafile.Column) bool { return n.kindFor(c) != c.Kind }

// widen gives a column the type that meets the needs.
func (n needs) widen(c *datafile.Column) {
	if !n.widens(c) {
		return
	}

	c.Kind = n.kindFor(c)
	if c.Kind == datafile.Decimal {
		c.Precision = datafile.MaxPrecision
	}
}
