package typedcolumns

import (
	"math"
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/decode"
	"github.com/korvet-io/korvet/internal/util/jsonscan"
)

// maxExactInt is the magnitude up to which a double holds every integer.
const maxExactInt = 1 << 53

// kindSet is a set of kinds.
type kindSet uint8

func (s kindSet) has(k kind) bool { return s&(1<<k) != 0 }

// member is the parsed value of one member of a JSON object. Its holders are the kinds of column that hold it without
// loss:
//
//	value              kind         holders
//	10                 kindLong     long, double, string
//	2.0                kindDouble   long, double, string
//	19.99              kindDouble   double, string
//	9007199254740993   kindLong     long, string
//	true               kindBool     boolean, string
//	[1]                kindJSON     json, string
//	"10"               kindString   string
type member struct {
	raw     []byte
	cell    datafile.Cell // has Int, Float and Bytes set at once, so that it suits each of the holders
	kind    kind          // how the value is written
	holders kindSet       // empty for null, NaN, infinities and invalid UTF-8
}

func (m *member) parse(raw []byte) {
	*m = member{raw: raw, cell: datafile.Cell{Valid: true, Bytes: raw}, holders: 1 << kindString}
	valid := true
	switch raw[0] {
	case 't':
		m.cell.Int = 1
		fallthrough
	case 'f':
		m.kind = kindBool
		m.holders |= 1 << kindBool
	case '"':
		m.kind = kindString
		m.cell.Bytes, valid = jsonscan.Unquote(raw)
	case '{', '[':
		m.kind = kindJSON
		m.holders |= 1 << kindJSON
		valid = utf8.Valid(raw)
	default:
		valid = jsonscan.IsNumber(raw)
		if valid {
			m.parseNumber()
		}
	}

	if !valid {
		m.holders = 0
	}
}

func (m *member) parseNumber() {
	var err error
	if slices.ContainsFunc(m.raw, func(c byte) bool { return c == '.' || c > '9' }) {
		m.kind = kindDouble
		m.cell.Float, err = strconv.ParseFloat(string(m.raw), 64)
		if err == nil {
			m.holders |= 1 << kindDouble
		}
		if f := m.cell.Float; f == math.Trunc(f) && math.Abs(f) < maxExactInt {
			m.cell.Int = int64(f)
			m.holders |= 1 << kindLong
		}
		return
	}

	m.kind = kindLong
	m.cell.Int, err = strconv.ParseInt(string(m.raw), 10, 64)
	if err == nil {
		m.cell.Float = float64(m.cell.Int)
		m.holders |= 1 << kindLong
	} else {
		m.cell.Float, _ = strconv.ParseFloat(string(m.raw), 64) // infinite when out of range
	}
	if m.smallInteger() || strconv.FormatFloat(m.cell.Float, 'f', 0, 64) == string(m.raw) {
		m.holders |= 1 << kindDouble
	}
}

func (m *member) null() bool { return m.raw[0] == 'n' }

// unquoted returns the JSON value inside a string, such as the number 10 for "10". It returns m itself if that is not a
// string, or holds ordinary text.
func (m *member) unquoted() (inner member) {
	if m.kind != kindString || !isUnquotedJSON(m.cell.Bytes) {
		return *m
	}
	inner.parse(m.cell.Bytes)
	return inner
}

func isUnquotedJSON(text []byte) bool {
	return len(text) > 0 && len(jsonscan.Value(text)) == len(text) && text[0] != '"'
}

func (m *member) number() bool { return m.kind == kindLong || m.kind == kindDouble }

func (m *member) smallInteger() bool {
	return m.kind == kindLong && m.cell.Int >= -maxExactInt && m.cell.Int <= maxExactInt
}

// coerce returns the value for a column whose type is fixed, or null if it does not convert. It reads quoted numbers
// and booleans such as "10", rounds to the nearest double, and reads times from numbers and text.
func (m *member) coerce(k kind) datafile.Cell {
	switch {
	case m.holders == 0:
	case m.holders.has(k):
		return m.cell
	case k == kindJSON:
		return datafile.Cell{Valid: true, Bytes: m.raw}
	case m.kind == kindString:
		return coerceText(m.cell.Bytes, k)
	case m.kind == kindJSON && (k == kindLong || k == kindDouble):
		return coerceText(decode.VariableScaleNumber(m.raw), k)
	case !m.number() || math.IsInf(m.cell.Float, 0):
	case k == kindDouble:
		return m.cell
	case k == kindTimestamp:
		return epochTime(m.cell.Float, 1e3)
	case k == kindTimestampSeconds:
		return epochTime(m.cell.Float, 1e6)
	case k == kindTimestampMicros:
		c := epochTime(m.cell.Float, 1)
		if c.Valid && m.holders.has(kindLong) { // a double is not exact after the year 2255
			c.Int = m.cell.Int
		}
		return c
	}
	return datafile.Cell{}
}

func coerceText(text []byte, k kind) datafile.Cell {
	if isUnquotedJSON(text) {
		var inner member
		inner.parse(text)
		return inner.coerce(k)
	}
	if kindOf[k].stored != datafile.Timestamp {
		return datafile.Cell{}
	}
	return decode.ParseTimestamp(text)
}

// epochTime converts a count of units since the epoch.
func epochTime(count, unitMicros float64) datafile.Cell {
	if seconds := count * unitMicros / 1e6; seconds < decode.MinSeconds || seconds >= decode.EndSeconds {
		return datafile.Cell{}
	}
	whole, fraction := math.Modf(count)
	return datafile.Cell{Valid: true, Int: int64(whole)*int64(unitMicros) + int64(math.Round(fraction*unitMicros))}
}
