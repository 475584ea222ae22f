package decode

import (
	"math"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
)

// shortNumberBytes is the length up to which a number can be parsed by one division, as 19.99 is 1999 / 100. A double
// holds both operands exactly, so the quotient is rounded only once, and equals the result of strconv.ParseFloat.
const shortNumberBytes = 15

// PutShortNumber fills the cell of a Long or a Double from a valid JSON value. It handles only short
// numbers without an exponent, and leaves the cell alone if it returns false.
func PutShortNumber(cell *datafile.Cell, k datafile.Kind, raw []byte) bool {
	if len(raw) > shortNumberBytes {
		return false
	}

	var digits int64
	scale := 0
	for i, c := range raw {
		switch {
		case c >= '0' && c <= '9':
			digits = digits*10 + int64(c-'0')
		case c == '.' && k == datafile.Double:
			scale = len(raw) - 1 - i
		case c != '-':
			return false
		}
	}
	if raw[0] == '-' {
		if digits == 0 { // an integer cannot carry the sign of -0.0
			return false
		}
		digits = -digits
	}

	cell.Valid = true
	if k == datafile.Long {
		cell.Int = digits
	} else {
		cell.Float = float64(digits) / math.Pow10(scale)
	}
	return true
}
