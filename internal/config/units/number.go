// Package units parses numbers, sizes, durations, times and lists as people type them. Settings, flags, files and the
// console all use it. Errors and warnings complete a sentence about the value ("must be ...") and never repeat it.
package units

import (
	"errors"
	"math/big"
	"regexp"
	"strconv"
	"strings"
)

// maxLength bounds the arithmetic on a value.
const maxLength = 128

const decimal = `(?:\d+\.?\d*|\.\d+)`

var (
	errTooLarge = errors.New("is too large")

	groupedDigits = regexp.MustCompile(`^[+-]?(?:\d+(?:_\d+)+|[1-9]\d{0,2}(?:[, '\x{a0}\x{202f}]\d{3})+)$`)
	digitGrouping = strings.NewReplacer("_", "", ",", "", " ", "", "'", "", "\u00a0", "", "\u202f", "")
	basePrefix    = regexp.MustCompile(`^[+-]?0[xXoObB]`)
	sizeForm      = regexp.MustCompile(`^([+-]?` + decimal + `)\pZ*([kmgtp]?)i?(?:b|bytes?)?$`)
)

// ParseInt parses a whole number of the given bit size. Leading zeros do not make it octal. Digits may be grouped
// (1_000, 1,000), and 0x, 0o and 0b select another base.
func ParseInt(text string, bits int) (int64, error) {
	text, base := Trim(text), 10
	if groupedDigits.MatchString(text) {
		text = digitGrouping.Replace(text)
	} else if basePrefix.MatchString(text) {
		base = 0
	}
	n, err := strconv.ParseInt(text, base, bits)
	switch {
	case errors.Is(err, strconv.ErrRange):
		return 0, errTooLarge
	case err != nil:
		return 0, errors.New("must be a whole number")
	}
	return n, nil
}

// ParseSize parses a size in bytes: 1048576, 512KB, 1.5 GB, 10Gi or -1, in any case. All units are powers of 1024.
func ParseSize(text string) (int64, error) {
	if n, err := ParseInt(text, 64); err == nil {
		return n, nil
	}
	m := sizeForm.FindStringSubmatch(strings.ToLower(Trim(text)))
	fractionOfByte := m != nil && m[2] == "" && strings.Contains(m[1], ".")
	if m == nil || len(text) > maxLength || fractionOfByte {
		return 0, errors.New("must be a size like 1048576, 512KB, 100MB or 10GB")
	}
	return multiply(m[1], 1<<(10*strings.Index(" kmgtp", m[2])))
}

// RetentionSizeWarning returns a warning about a retention size without a unit that was probably meant as megabytes or
// gigabytes. It returns "" for others.
func RetentionSizeWarning(text string) string {
	if n, err := ParseInt(text, 64); err != nil || n <= 0 || n >= 1<<16 {
		return ""
	}
	return "has no unit, so it counts bytes: add a unit such as B, MB or GB"
}

// multiply returns a decimal number times a unit, computed exactly and then truncated.
func multiply(number string, unit int64) (int64, error) {
	r, ok := new(big.Rat).SetString(number)
	if !ok {
		return 0, errors.New("must be a number")
	}
	r.Mul(r, big.NewRat(unit, 1))
	n := new(big.Int).Quo(r.Num(), r.Denom())
	if !n.IsInt64() {
		return 0, errTooLarge
	}
	return n.Int64(), nil
}
