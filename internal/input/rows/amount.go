package rows

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/currency"
)

// currencyWords are the usual abbreviations that are neither a symbol nor a code of ISO 4217.
var currencyWords = []string{"kr", "zł", "Kč", "Ft", "Rs"}

// cutUnit separates an amount such as -$9,375.00, (12 EUR) or 5% into a signed number and its unit. It returns any other
// text unchanged.
func cutUnit(text string) (signed, unit string) {
	if text == "" || (isDigit(text[0]) && isDigit(text[len(text)-1])) {
		return text, ""
	}

	sign, rest := cutAmountSign(text)
	bare := strings.TrimLeftFunc(rest, isUnitCharacter)
	unit = rest[:len(rest)-len(bare)]
	if unit == "" {
		bare = strings.TrimRightFunc(rest, isUnitCharacter)
		unit = rest[len(bare):]
	}
	if unit != "" && !isUnit(unit) {
		return text, ""
	}

	innerSign, bare := cutAmountSign(strings.TrimSpace(bare))
	return sign + innerSign + bare, unit
}

// cutAmountSign also knows how accounts write a negative amount: in parentheses, or with the minus last.
func cutAmountSign(text string) (sign, rest string) {
	switch {
	case strings.HasPrefix(text, "(") && strings.HasSuffix(text, ")"):
		return "-", strings.TrimSpace(text[1 : len(text)-1])
	case strings.HasSuffix(text, "-"):
		return "-", text[:len(text)-1]
	}
	return cutSign(text)
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

func isUnitCharacter(c rune) bool {
	return c == '%' || unicode.IsLetter(c) || unicode.Is(unicode.Sc, c)
}

// isUnit accepts a country before a dollar sign, as in US$, but no factor, as in M$ or k€.
func isUnit(text string) bool {
	if symbol, size := utf8.DecodeRuneInString(text); size == len(text) {
		return !unicode.IsLetter(symbol)
	}
	if country, isDollar := strings.CutSuffix(text, "$"); isDollar {
		return slices.Contains([]string{"US", "A", "AU", "C", "CA", "HK", "MX", "NT", "NZ", "R", "S"}, country)
	}

	code, err := currency.ParseISO(text)
	return (err == nil && code.String() == text) || slices.Contains(currencyWords, text)
}

func looksLikeAmount(text string) bool {
	signed, _ := cutUnit(text)
	return looksNumeric(signed)
}

// amount reads a number that may have a unit. A column has one unit, because a sum of dollars and euros means nothing.
func (c *column) amount(line int, text string) (number, error) {
	signed, unit := cutUnit(text)
	if unit == "" || unit == c.unit || !looksNumeric(signed) {
		return c.number(signed)
	}
	if c.unit != "" {
		return number{}, fmt.Errorf("has another unit than the %s above it", c.unit)
	}

	c.unit = unit
	if unit == "%" {
		c.sink.Warn("percent", fmt.Sprintf("line %d: column %q: %.40q is read as %.40s, and is not divided by 100",
			line, c.name, text, signed))
	}
	return c.number(signed)
}
