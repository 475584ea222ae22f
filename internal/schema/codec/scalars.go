package codec

import (
	"encoding/base64"
	"fmt"
	"math/big"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/schema"
)

// maxDecimalDigits bounds a decimal's scale and its bytes, since conversions take quadratic time.
const maxDecimalDigits = 1000

// rational returns a number exactly.
func (d *document) rational(v int32) *big.Rat {
	r, _ := new(big.Rat).SetString(string(d.source(v))) // parseNumber has checked and bounded it
	return r
}

// integer returns a number that is whole, even if it is written as 1.0 or 1e3, or nil.
func (d *document) integer(v int32) *big.Int {
	if d.kind(v) == numberToken {
		if r := d.rational(v); r.IsInt() {
			return r.Num()
		}
	}
	return nil
}

func (d *document) signed(v int32, bits int) (int64, error) {
	if n := d.integer(v); n != nil && n.IsInt64() && (bits == 64 || n.Int64() == int64(int32(n.Int64()))) {
		return n.Int64(), nil
	}
	return 0, d.mismatch(v, fmt.Sprintf("a %d-bit integer", bits))
}

func (d *document) float(v int32, bits int) (float64, error) {
	text := string(d.scalar(v))
	if d.kind(v) == numberToken || text == "NaN" || text == "Infinity" || text == "-Infinity" {
		if f, err := strconv.ParseFloat(text, bits); err == nil {
			return f, nil
		}
	}
	return 0, d.mismatch(v, fmt.Sprintf("a %d-bit floating-point number", bits))
}

func (d *document) base64(v int32) ([]byte, error) {
	if d.kind(v) == stringToken {
		if data, err := base64.StdEncoding.AppendDecode(nil, d.scalar(v)); err == nil {
			return data, nil
		}
	}
	return nil, d.mismatch(v, "bytes in base64")
}

// decimal returns a number, which may be quoted, and how many digits it was written with after the point.
func (d *document) decimal(v int32) (value *big.Rat, scale int, err error) {
	number, err := parseDocument(d.scalar(v))
	if err == nil {
		defer number.release()
	}
	if err != nil || number.kind(0) != numberToken {
		return nil, 0, d.mismatch(v, "a decimal number")
	}
	mantissa, exponent, _ := strings.Cut(strings.ToLower(string(number.source(0))), "e")
	_, fraction, _ := strings.Cut(mantissa, ".")
	shift, _ := strconv.Atoi(exponent) // 0 if there is none
	return number.rational(0), max(len(fraction)-shift, 0), nil
}

func powerOfTen(n int) *big.Int { return new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(n)), nil) }

// unscaledBytes returns value * 10^scale in the shortest big-endian two's complement. It never rounds. A precision of
// 0 means any.
func unscaledBytes(value *big.Rat, precision, scale int) ([]byte, error) {
	if scale < 0 || scale > maxDecimalDigits {
		return nil, fmt.Errorf("the decimal's scale is not within 0 and %d", maxDecimalDigits)
	}
	scaled := new(big.Rat).Mul(value, new(big.Rat).SetInt(powerOfTen(scale)))
	if !scaled.IsInt() {
		return nil, fmt.Errorf("the decimal has more than %d digits after the point", scale)
	}
	n := scaled.Num()
	if precision > 0 && len(strings.TrimPrefix(n.String(), "-")) > precision {
		return nil, fmt.Errorf("the decimal has more than %d digits before the point", precision-scale)
	}
	if n.Sign() >= 0 {
		return n.FillBytes(make([]byte, n.BitLen()/8+1)), nil
	}
	data := n.Not(n).FillBytes(make([]byte, n.BitLen()/8+1))
	for i := range data {
		data[i] = ^data[i]
	}
	return data, nil
}

// decimal writes an unscaled value in big-endian two's complement, and reports whether it is within the limits.
func (w *jsonWriter) decimal(data []byte, scale int) bool {
	if len(data) > maxDecimalDigits/3 || scale < 0 || scale > maxDecimalDigits/2 {
		return false
	}
	w.out = schema.AppendDecimal(w.out, data, scale)
	return true
}
