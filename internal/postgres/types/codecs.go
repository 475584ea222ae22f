package types

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"math"
	"math/big"
	"strconv"
	"strings"
	"time"
)

// codec turns the cells of a result into PostgreSQL's two forms. The text forms are written here, since pgtype's are
// those that PostgreSQL reads, and not always those that it prints and that drivers expect.
type codec struct {
	// expression makes DuckDB print a cell. In it, $1 stands for the value. "" is DuckDB's own text.
	expression string
	text       func(dst, cell []byte, zone *time.Location) ([]byte, error)
	binary     func(dst, cell []byte) ([]byte, error)
}

// AppendText appends the text form of a cell that is not NULL.
func (t *Type) AppendText(dst, cell []byte, zone *time.Location) ([]byte, error) {
	switch {
	case t.IsVector:
		return appendTextVector(dst, cell), nil
	case t.Element != nil:
		return appendTextArray(dst, cell, t.Element, zone)
	case t.Fields != nil:
		return appendTextRecord(dst, cell, t.Fields, zone)
	}
	return t.codec.text(dst, cell, zone)
}

// AppendBinary appends the binary form of a cell that is not NULL.
func (t *Type) AppendBinary(dst, cell []byte) ([]byte, error) {
	switch {
	case t.Element != nil:
		return appendBinaryArray(dst, cell, t.Element)
	case t.Fields != nil:
		return appendBinaryRecord(dst, cell, t.Fields)
	}
	return t.codec.binary(dst, cell)
}

func sameText(dst, cell []byte, _ *time.Location) ([]byte, error) { return append(dst, cell...), nil }

var textCodec = codec{
	text:   sameText,
	binary: func(dst, cell []byte) ([]byte, error) { return append(dst, cell...), nil },
}

var printedCodec = codec{
	text:   sameText,
	binary: func(dst, _ []byte) ([]byte, error) { return dst, errors.New("korvet sends this type only as text") },
}

var boolCodec = codec{
	text: func(dst, cell []byte, _ *time.Location) ([]byte, error) {
		return append(dst, cell[:min(len(cell), 1)]...), nil
	},
	binary: func(dst, cell []byte) ([]byte, error) {
		if string(cell) == "true" {
			return append(dst, 1), nil
		}
		return append(dst, 0), nil
	},
}

var byteaCodec = codec{
	expression: "hex($1)",
	text: func(dst, cell []byte, _ *time.Location) ([]byte, error) {
		const lowerCase = 0x20 // Digits already have this bit.
		dst = append(dst, `\x`...)
		for _, digit := range cell {
			dst = append(dst, digit|lowerCase)
		}
		return dst, nil
	},
	binary: hex.AppendDecode,
}

var uuidCodec = codec{
	text: sameText,
	binary: func(dst, cell []byte) ([]byte, error) {
		return hex.AppendDecode(dst, bytes.ReplaceAll(cell, []byte("-"), nil))
	},
}

var oidCodec = codec{
	text: sameText,
	binary: func(dst, cell []byte) ([]byte, error) {
		n, err := strconv.ParseUint(string(cell), 10, 32)
		return binary.BigEndian.AppendUint32(dst, uint32(n)), err
	},
}

func integerCodec(size int) *codec {
	return &codec{text: sameText, binary: func(dst, cell []byte) ([]byte, error) {
		n, err := strconv.ParseInt(string(cell), 10, 8*size)
		var encoded [8]byte
		binary.BigEndian.PutUint64(encoded[:], uint64(n))
		return append(dst, encoded[8-size:]...), err
	}}
}

var numericCodec = codec{
	text: func(dst, cell []byte, _ *time.Location) ([]byte, error) {
		// DuckDB prints .5 if a decimal's type has no digit before its point.
		digits, isNegative := bytes.CutPrefix(cell, []byte("-"))
		if isNegative {
			dst = append(dst, '-')
		}
		if bytes.HasPrefix(digits, []byte(".")) {
			dst = append(dst, '0')
		}
		return append(dst, digits...), nil
	},
	binary: func(dst, cell []byte) ([]byte, error) { return appendNumeric(dst, string(cell)) },
}

// appendNumeric writes a decimal in groups of four digits. Like PostgreSQL, and unlike pgtype, it leaves out the
// groups of zeros at both ends.
func appendNumeric(dst []byte, text string) ([]byte, error) {
	const groupDigits, negative = 4, 0x4000
	text, isNegative := strings.CutPrefix(text, "-")
	whole, fraction, _ := strings.Cut(text, ".")
	digits := "000"[:-len(whole)&3] + whole + fraction + "000"[:-len(fraction)&3]

	weight := (len(whole)+3)/groupDigits - 1
	for strings.HasPrefix(digits, "0000") {
		digits = digits[groupDigits:]
		weight--
	}
	for strings.HasSuffix(digits, "0000") {
		digits = digits[:len(digits)-groupDigits]
	}

	sign := 0
	if digits == "" {
		weight = 0
	} else if isNegative {
		sign = negative
	}
	for _, field := range []int{len(digits) / groupDigits, weight, sign, len(fraction)} {
		dst = binary.BigEndian.AppendUint16(dst, uint16(field))
	}

	for ; digits != ""; digits = digits[groupDigits:] {
		group, err := strconv.ParseUint(digits[:groupDigits], 10, 16)
		if err != nil {
			return dst, err
		}
		dst = binary.BigEndian.AppendUint16(dst, uint16(group))
	}
	return dst, nil
}

func floatCodec(bits int) *codec {
	return &codec{
		text: func(dst, cell []byte, _ *time.Location) ([]byte, error) {
			if bits == 64 && isPlainDouble(cell) {
				return append(dst, bytes.TrimSuffix(cell, []byte(".0"))...), nil
			}
			f, err := parseFloat(cell, bits)
			return appendFloat(dst, f, bits), err
		},
		binary: func(dst, cell []byte) ([]byte, error) {
			f, err := parseFloat(cell, bits)
			if bits == 32 {
				return binary.BigEndian.AppendUint32(dst, math.Float32bits(float32(f))), err
			}
			return binary.BigEndian.AppendUint64(dst, math.Float64bits(f)), err
		},
	}
}

// isPlainDouble reports whether PostgreSQL would print the same digits as DuckDB, without an exponent.
func isPlainDouble(cell []byte) bool {
	point := bytes.IndexByte(cell, '.')
	return point > 0 && point <= 15 && bytes.IndexByte(cell, 'e') < 0 && !bytes.HasPrefix(cell[point-1:], []byte("0.0000"))
}

func parseFloat(cell []byte, bits int) (float64, error) {
	if string(cell) == "nan" || string(cell) == "-nan" {
		return math.Float64frombits(0x7ff8 << 48), nil // PostgreSQL's NaN, whose bits differ from Go's
	}
	return strconv.ParseFloat(string(cell), bits)
}

// appendFloat writes the fewest digits that identify the value. As in PostgreSQL, it has an exponent only if it would
// need more digits before its point than the type always keeps, or four zeros after it.
func appendFloat(dst []byte, f float64, bits int) []byte {
	small, large := 1e-4, 1e15
	if bits == 32 {
		small, large = float64(float32(1e-4)), 1e6
	}

	switch size := math.Abs(f); {
	case math.IsInf(f, 1):
		return append(dst, "Infinity"...)
	case math.IsInf(f, -1):
		return append(dst, "-Infinity"...)
	case size >= large || (size < small && size != 0):
		return appendExponential(dst, f, bits)
	}
	return strconv.AppendFloat(dst, f, 'f', -1, bits)
}

// appendExponential never writes digits that lie halfway to the next float, although they would be read as the same.
// Only those of whole numbers can.
func appendExponential(dst []byte, f float64, bits int) []byte {
	text := strconv.FormatFloat(f, 'e', -1, bits)
	for precision := 1; math.Abs(f) > 1 && isHalfway(text, f, bits); precision++ {
		if longer := strconv.FormatFloat(f, 'e', precision, bits); len(longer) > len(text) {
			text = longer
		}
	}
	return append(dst, text...)
}

func isHalfway(text string, f float64, bits int) bool {
	exact, _ := new(big.Rat).SetString(text)
	mirrored := new(big.Rat).Add(exact, exact)
	mirrored.Sub(mirrored, new(big.Rat).SetFloat64(f))

	next, isFloat := mirrored.Float64()
	return isFloat && next != f && (bits == 64 || float64(float32(next)) == next)
}
