package schema

import (
	"math"
	"math/big"
	"strconv"
	"strings"
)

// A number has the same text in a printed record and in a table's string column.

// AppendDecimal appends the digits of a decimal whose unscaled value is in big-endian two's complement, as in Avro,
// Connect and confluent.type.Decimal. The bytes 04 d2 (1234) with scale 2 give 12.34. Callers must bound the bytes and
// the scale, because the conversion takes quadratic time.
func AppendDecimal(dst, unscaled []byte, scale int) []byte {
	n := new(big.Int).SetBytes(unscaled)
	if len(unscaled) > 0 && unscaled[0] >= 0x80 {
		n.Sub(new(big.Int).Lsh(big.NewInt(1), uint(8*len(unscaled))), n)
		dst = append(dst, '-')
	}

	digits := n.String()
	if scale <= 0 {
		if n.Sign() != 0 {
			digits += strings.Repeat("0", -scale)
		}
		return append(dst, digits...)
	}

	digits = strings.Repeat("0", max(scale+1-len(digits), 0)) + digits
	point := len(digits) - scale
	return append(append(append(dst, digits[:point]...), '.'), digits[point:]...)
}

// AppendFloat appends a finite number of 32 or 64 bits. It writes an exponent only where JavaScript does, so that
// 1500000 has the same text in every numeric type.
func AppendFloat(dst []byte, f float64, bits int) []byte {
	size := math.Abs(f)
	if size != 0 && (size < 1e-6 || size >= 1e21) {
		return strconv.AppendFloat(dst, f, 'e', -1, bits)
	}
	return strconv.AppendFloat(dst, f, 'f', -1, bits)
}
