package decode

import (
	"bytes"
	"math"
	"math/bits"
	"strconv"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/schema"
)

// maxDigits bounds the digits and the scale of a decimal that is kept as text.
const maxDigits = 1000

// uint128 is an unsigned integer of 128 bits, which holds the digits of a decimal.
type uint128 struct{ high, low uint64 }

// timesTenPlus returns u*10 + digit. It does not detect an overflow, so callers keep the result at or below 10^38.
func (u uint128) timesTenPlus(digit byte) uint128 {
	carry, low := bits.Mul64(u.low, 10)
	low, overflow := bits.Add64(low, uint64(digit), 0)
	return uint128{u.high*10 + carry + overflow, low}
}

func (u uint128) negated() uint128 {
	low, borrow := bits.Sub64(0, u.low, 0)
	return uint128{-u.high - borrow, low}
}

var powersOfTen = func() (powers [datafile.MaxPrecision + 1]uint128) {
	powers[0].low = 1
	for i := 1; i < len(powers); i++ {
		powers[i] = powers[i-1].timesTenPlus(0)
	}
	return powers
}()

func hasPrecision(c *datafile.Cell, precision int) bool {
	u := uint128{uint64(c.High), uint64(c.Int)}
	limit := powersOfTen[precision]
	if c.High < 0 {
		u = u.negated()
	}
	if u.high != limit.high {
		return u.high < limit.high
	}
	return u.low < limit.low
}

// ValidDecimal reports whether a column can have a precision and a scale.
func ValidDecimal(precision, scale int) bool {
	return precision >= 1 && precision <= datafile.MaxPrecision && scale >= 0 && scale <= precision
}

// DecimalFromBytes returns the type of decimals that are encoded as their unscaled value, in big-endian two's
// complement. It is text if no decimal column has the precision and scale.
func DecimalFromBytes(precision, scale int) *Type {
	encoded := primitive(datafile.Binary)
	if !ValidDecimal(precision, scale) {
		return numericText(encoded, func(c *datafile.Cell) { *c = decimalText(c.Bytes, int64(scale)) })
	}

	t := logical(datafile.Decimal, encoded, func(c *datafile.Cell) {
		if !c.SetUnscaled(c.Bytes) || !hasPrecision(c, precision) {
			*c = lost
		}
		c.Bytes = nil
	})
	t.Precision, t.Scale = precision, scale
	return t
}

// numericText returns the type of decimals that interpret turns into text.
func numericText(encoded *Type, interpret func(*datafile.Cell)) *Type {
	t := logical(datafile.String, encoded, interpret)
	t.Numeric = true
	return t
}

// decimalText returns a String cell with the result of schema.AppendDecimal. A decimal beyond maxDigits is lost.
func decimalText(unscaled []byte, scale int64) datafile.Cell {
	if float64(len(unscaled))*8 > maxDigits*math.Log2(10)+8 || scale > maxDigits || scale < -maxDigits {
		return lost
	}
	return datafile.Cell{Valid: true, Bytes: schema.AppendDecimal(nil, unscaled, int(scale))}
}

// parseDecimal converts a valid JSON number to a Decimal cell, which holds the unscaled value: 12.3 with scale 2 is
// 1230. It does not round, so 12.345 with scale 2 is lost, as is a number that exceeds the precision.
func parseDecimal(number []byte, precision, scale int) datafile.Cell {
	number, negative := bytes.CutPrefix(number, []byte("-"))
	shift := scale // how far the point moves to the right
	if e := bytes.IndexAny(number, "eE"); e >= 0 {
		exponent, err := strconv.ParseInt(string(number[e+1:]), 10, 16)
		if err != nil {
			return lost
		}
		number = number[:e]
		shift += int(exponent)
	}

	whole, fraction, _ := bytes.Cut(number, []byte("."))
	var u uint128
	left := len(whole) + shift // digits before the moved point
	for _, part := range [][]byte{whole, fraction} {
		for _, digit := range part {
			left--
			if digit == '0' && (left < 0 || u == (uint128{})) { // a trailing or leading zero
				continue
			}
			if left < 0 || left >= precision {
				return lost
			}
			u = u.timesTenPlus(digit - '0')
		}
	}

	for ; left > 0 && u != (uint128{}); left-- {
		u = u.timesTenPlus(0)
	}
	if negative {
		u = u.negated()
	}
	return datafile.Cell{Valid: true, Int: int64(u.low), High: int64(u.high)}
}
