package rows

import (
	"cmp"
	"strconv"
	"strings"
	"unicode/utf8"
)

const (
	maxExactInteger = 1 << 53 // a double holds every integer up to this one
	maxExactDigits  = 15      // and every decimal number with this many significant digits
	groupSeparators = ".,' \u2019\u00a0\u202f"
)

// number is a decimal number as it was written.
type number struct {
	sign, whole, fraction string
	exponent              string // with its E
	grouped               bool   // it has thousands separators
}

// parseNumber reads a number whose decimal mark is '.' or ','.
func parseNumber(text string, mark byte) (n number, ok bool) {
	n.sign, text = cutSign(text)
	n.whole, text = cutDigits(text)

	separator, size := utf8.DecodeRuneInString(text)
	startsGroups := text != "" && len(n.whole) >= 1 && len(n.whole) <= 3 && n.whole[0] != '0'
	if startsGroups && separator != rune(mark) && strings.ContainsRune(groupSeparators, separator) {
		whole := []byte(n.whole)
		for strings.HasPrefix(text, string(separator)) {
			var group string
			group, text = cutDigits(text[size:])
			if len(group) != 3 {
				return n, false
			}
			whole = append(whole, group...)
		}
		n.whole = string(whole)
		n.grouped = true
	}

	if text != "" && text[0] == mark {
		n.fraction, text = cutDigits(text[1:])
		if n.fraction == "" {
			return n, false
		}
	}

	n.exponent = text
	hasDigits := n.whole != "" || n.fraction != ""
	return n, hasDigits && (text == "" || isExponent(text))
}

func cutSign(text string) (sign, rest string) {
	if rest, isMinus := strings.CutPrefix(text, "\u2212"); isMinus {
		return "-", rest
	}
	if text != "" && (text[0] == '-' || text[0] == '+') {
		return text[:1], text[1:]
	}
	return "", text
}

func cutDigits(text string) (digits, rest string) {
	n := 0
	for n < len(text) && isDigit(text[n]) {
		n++
	}
	return text[:n], text[n:]
}

func isExponent(text string) bool {
	_, err := strconv.Atoi(text[1:])
	return (text[0] == 'e' || text[0] == 'E') && err == nil
}

// evidentMark returns the decimal mark of a number that has only one reading, such as 1,5 but not 1,500, or else 0.
func evidentMark(text string) byte {
	withPoint, pointFits := parseNumber(text, '.')
	withComma, commaFits := parseNumber(text, ',')
	switch {
	case pointFits && !commaFits && withPoint.fraction != "":
		return '.'
	case commaFits && !pointFits && withComma.fraction != "":
		return ','
	}
	return 0
}

func looksNumeric(text string) bool {
	_, pointFits := parseNumber(text, '.')
	_, commaFits := parseNumber(text, ',')
	return pointFits || commaFits
}

// appendJSON keeps the digits of the fraction, so that a column which later widens to text shows them as written.
func (n *number) appendJSON(out []byte) []byte {
	out = append(out, strings.TrimPrefix(n.sign, "+")...)
	out = append(out, cmp.Or(strings.TrimLeft(n.whole, "0"), "0")...)
	if n.fraction != "" {
		out = append(append(out, '.'), n.fraction...)
	}
	return append(out, n.exponent...)
}

// isCode reports whether a numeric column would lose something: the zeros of 007, the plus of a phone number, the
// spelling of 1E5, or digits. Programs write exponents with a sign or after a fraction, as in 1e-05 and 1.0E10.
func (n *number) isCode() bool {
	switch {
	case len(n.whole) > 1 && n.whole[0] == '0':
		return true
	case n.fraction != "", strings.ContainsAny(n.exponent, "+-"):
		return !n.fitsDouble()
	case n.sign == "+", n.exponent != "":
		return true
	case len(n.whole) <= maxExactDigits:
		return false
	}
	value, err := strconv.ParseInt(n.whole, 10, 64)
	return err != nil || value > maxExactInteger
}

// isLong reports whether the number is a plain integer of 64 bits.
func (n *number) isLong() bool {
	_, err := strconv.ParseInt(n.sign+n.whole, 10, 64)
	return err == nil && n.whole[0] != '0' && n.sign != "+" && n.fraction == "" && n.exponent == ""
}

// mayBeSpreadsheetDate recognizes days since 1900, such as 45293, and dates such as 20240102.
func (n *number) mayBeSpreadsheetDate() bool { return len(n.whole) == 5 || len(n.whole) == 8 }

// fitsDouble reports whether the nearest double has all of the number's digits.
func (n *number) fitsDouble() bool {
	if n.exponent == "" && len(n.whole)+len(n.fraction) <= maxExactDigits {
		return true
	}

	value, err := strconv.ParseFloat(string(n.appendJSON(nil)), 64)
	digits := strings.Trim(n.whole+n.fraction, "0")
	printsAs := func(precision int) bool {
		printed, _ := parseNumber(strconv.FormatFloat(value, 'e', precision, 64), '.')
		return strings.Trim(printed.whole+printed.fraction, "0") == digits
	}
	return err == nil && (printsAs(-1) || printsAs(len(digits)-1))
}

// fractions tells versions and section numbers from amounts. A program writes amounts either with a fixed number of
// decimals (1.90, 1.10) or without final zeros (1.9, 1.1). Only in codes does 1.10 stand beside 1.9.
type fractions struct {
	shortest    int  // the fewest decimals of a number that has any
	longestZero int  // the most decimals of a number that ends in 0
	amount      bool // a number such as -1.5, 1.05 or 1.2345 cannot be a version
}

func (f *fractions) add(n number) {
	decimals := len(n.fraction)
	leadingZero := decimals > 1 && n.fraction[0] == '0'
	decorated := n.sign != "" || n.exponent != "" || n.grouped
	f.amount = f.amount || leadingZero || decorated || decimals > 3
	if decimals == 0 {
		return
	}

	f.shortest = min(cmp.Or(f.shortest, decimals), decimals)
	if n.fraction[decimals-1] == '0' {
		f.longestZero = max(f.longestZero, decimals)
	}
}

func (f fractions) areCodes() bool { return !f.amount && f.longestZero > f.shortest }
