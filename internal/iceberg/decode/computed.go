package decode

import (
	"math"
	"strconv"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
)

// TakingComputed returns a copy of a Decimal that also reads the results of floating-point arithmetic, such as
// 19.990000000000002 for 19.99. Their cells are Inexact.
func (t *Type) TakingComputed() *Type {
	lenient := *t
	lenient.takesComputed = true
	return &lenient
}

// parseComputed is parseDecimal for a number whose digits beyond the scale are only the rounding error of doubles. Any
// other number is lost.
func parseComputed(number []byte, precision, scale int) datafile.Cell {
	// Errors add up in a sum, and a difference keeps the error of its larger operands, so they may be far above the last
	// bit. But they stay far below both the number, or 1, and the decimal's last digit.
	const ofNumber, ofLastDigit = 1e-12, 1e-3

	f, err := strconv.ParseFloat(string(number), 64)
	if err != nil || !hasAllDigitsOf(number, f) {
		return lost
	}

	rounded := strconv.AppendFloat(nil, f, 'f', scale, 64)
	meant, _ := strconv.ParseFloat(string(rounded), 64) // It has just been printed.
	tolerance := min(ofNumber*max(math.Abs(f), 1), ofLastDigit*math.Pow10(-scale))
	if math.Abs(f-meant) > tolerance || !isShort(rounded) {
		return lost
	}

	c := parseDecimal(rounded, precision, scale)
	c.Inexact = true
	return c
}

// A double keeps any safeDigits digits, and is printed with up to doubleDigits.
const safeDigits, doubleDigits = 15, 17

// hasAllDigitsOf reports whether a number is a double that was printed in full, and not digits that someone has meant.
func hasAllDigitsOf(number []byte, f float64) bool {
	n, ok := normalize(number)
	if !ok || len(n.digits) <= doubleDigits {
		return ok && len(n.digits) >= safeDigits
	}
	return sameNumber(number, strconv.AppendFloat(nil, f, 'e', len(n.digits)-1, 64))
}

// isShort reports whether a double has kept all digits of a number.
func isShort(number []byte) bool {
	n, _ := normalize(number)
	return len(n.digits) <= safeDigits
}
