package types

import (
	"regexp"
	"strconv"
	"strings"
)

const (
	// Spaces are those that an input function skips. The other spaces of Unicode are data.
	Spaces = " \t\n\r\f\v"

	// NumberSyntax matches a finite number. Its groups are the sign, the whole digits, the fraction after them, a fraction
	// without whole digits, and the exponent.
	NumberSyntax = `^[ \t\n\r\f\v]*([-+]?)(?:(\d+)\.?(\d*)|\.(\d+))(?:[eE]([-+]?\d+))?[ \t\n\r\f\v]*$`

	// MaxExponent bounds the zeros that an exponent such as 1e400 stands for.
	MaxExponent = 1000
)

var numberPattern = regexp.MustCompile(NumberSyntax)

// PlainNumber returns the text that PostgreSQL prints for a numeric. It fails with strconv.ErrSyntax or strconv.ErrRange.
func PlainNumber(text string) (string, error) {
	if isPlainNumber(text) {
		return text, nil
	}

	match := numberPattern.FindStringSubmatch(text)
	if match == nil {
		return "", strconv.ErrSyntax
	}
	exponent, _ := strconv.Atoi(match[5]) // It is 0 if there is none, and extreme if it is too long.
	if exponent > MaxExponent || exponent < -MaxExponent {
		return "", strconv.ErrRange
	}

	scale := len(match[3]+match[4]) - exponent
	digits := strings.TrimLeft(match[2]+match[3]+match[4]+strings.Repeat("0", max(-scale, 0)), "0")
	sign := ""
	if match[1] == "-" && digits != "" {
		sign = "-"
	}

	scale = max(scale, 0)
	digits = strings.Repeat("0", max(scale+1-len(digits), 0)) + digits
	return sign + strings.TrimSuffix(digits[:len(digits)-scale]+"."+digits[len(digits)-scale:], "."), nil
}

// isPlainNumber saves most numbers the regular expression.
func isPlainNumber(text string) bool {
	const digits = "0123456789"
	whole, fraction, hasPoint := strings.Cut(text, ".")
	return whole != "" && whole[0] != '0' && strings.Trim(whole, digits) == "" && strings.Trim(fraction, digits) == "" && hasPoint == (fraction != "")
}
