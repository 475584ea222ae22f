package builtin

import (
	"fmt"
	"regexp"
	"strings"
	"sync"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

// This file has to_char and to_number, with the symbols of the locale C.

func init() {
	register(func() []Entry {
		return append(forEach("int4 int8 numeric float4 float8", Entry{"to_char(T, text) text", formatNumber}),
			Entry{"to_number(text, text) numeric", scanNumber})
	})
}

// numberTemplate has the parts of a template such as FM$9,990.00MI.
type numberTemplate struct {
	isTrimmed     bool
	before, after string // texts around the number
	whole         string // 9, 0, commas and other separators
	fraction      string // 9 and 0
	// S, MI, PL or SG before the digits, or one of these or PR after them. A template has at most one.
	leadingSign, trailingSign string
}

var numberTemplateSyntax = sync.OnceValue(func() *regexp.Regexp {
	const text = `((?:"[^"\\]*"|[Ll]|[^\x00-\x7f]|[ !#$%&'()*+/:;<=>?@\[\]^_{|}~-])*)`
	const sign = `SG|sg|S|s|MI|mi|PL|pl`
	return regexp.MustCompile(`^` + text + `(` + sign + `)?([90](?:[90,Gg :/-]*[90])?)?(?:[.Dd]([90]+))?(` + sign + `|PR|pr)?` + text + `$`)
})

var (
	fillMode  = regexp.MustCompile(`"[^"]*"|FM|fm`)
	textPiece = regexp.MustCompile(`"[^"]*"|[Ll]`)
)

func (c *Call) numberTemplateArg() (t numberTemplate, _ error) {
	template, err := c.ConstantArg(1, "template")
	if err != nil {
		return t, err
	}

	match := numberTemplateSyntax().FindStringSubmatch(fillMode.ReplaceAllStringFunc(template, func(piece string) string {
		if piece[0] == '"' {
			return piece
		}
		t.isTrimmed = true
		return ""
	}))
	if match == nil || match[3] == "" || (match[2] != "" && match[5] != "") {
		return t, Unsupported("the template %.200q for numbers", template)
	}

	unquote := func(piece string) string {
		if piece[0] != '"' {
			return " " // The locale has no symbol for its currency.
		}
		return piece[1 : len(piece)-1]
	}
	t.before = textPiece.ReplaceAllStringFunc(match[1], unquote)
	t.leadingSign = strings.ToUpper(match[2])
	t.whole = strings.ReplaceAll(strings.ToUpper(match[3]), "G", ",")
	t.fraction = match[4]
	t.trailingSign = strings.ToUpper(match[5])
	t.after = textPiece.ReplaceAllStringFunc(match[6], unquote)
	return t, nil
}

func countDigits(template string) int {
	return strings.Count(template, "9") + strings.Count(template, "0")
}

func formatNumber(c *Call) (string, error) {
	t, err := c.numberTemplateArg()
	if err != nil {
		return "", err
	}

	return Let(func(v ...string) string {
		digits := t.digits(v[0])
		return Let(func(d ...string) string {
			return fmt.Sprintf("%s || %s || %s", c.Quote(t.before), t.signed(v[0], t.grouped(d[0])), c.Quote(t.after))
		}, digits)
	}, c.roundedText(c.Args[0], t)), nil
}

// roundedText returns a number's text with as many digits after its point as a template has.
func (c *Call) roundedText(number Value, t numberTemplate) string {
	scale := len(t.fraction)
	if !number.Type.Is(types.Float4, types.Float8) {
		return NumericText(c.Apply("round", c.As(number, types.Numeric), c.keep(c.Literal(fmt.Sprint(scale), types.Int4))))
	}

	// PostgreSQL drops the digits of a fraction that a float does not keep, and the rest of the template with them.
	kept := exactDigits
	if number.Type.Is(types.Float4) {
		kept = 6
	}
	room := fmt.Sprintf("greatest(%d - length(printf('%%.0f', abs($1))), 0)", kept)
	isOther := "NOT isfinite($1)"
	if t.after+t.trailingSign != "" {
		isOther += fmt.Sprintf(" OR %s < %d", room, scale)
	}
	return Expand(Check(isOther, sqlstate.FeatureNotSupported, "korvet does not support to_char of this float with this template",
		fmt.Sprintf("printf('%%.' || least(%s, %d) || 'f', $1)", room, scale)), "CAST("+number.SQL+" AS DOUBLE)")
}

// digits returns a character for each whole digit of the template, which may be a space, and then the fraction with its point.
func (t numberTemplate) digits(number string) string {
	width := countDigits(t.whole)
	whole := `split_part($1, '.', 1)`
	fraction := `split_part($1, '.', 2)`
	if t.isTrimmed {
		least := strings.LastIndex(t.fraction, "0") + 1
		fraction = fmt.Sprintf(`left(%s, %d) || rtrim(substr(%[1]s, %[2]d + 1), '0')`, fraction, least)
	}

	if first := strings.Index(t.whole, "0"); first >= 0 {
		whole = fmt.Sprintf(`repeat('0', %d - length(%s)) || %[2]s`, countDigits(t.whole[first:]), whole)
	} else if t.fraction != "" {
		whole = fmt.Sprintf(`CASE WHEN %s = '0' AND %s <> '' THEN '' ELSE %[1]s END`, whole, fraction)
	}

	fits := fmt.Sprintf(`lpad(%s, %d, ' ')`, whole, width)
	overflow := Quote(strings.Repeat("#", width))
	if t.fraction != "" {
		fits += ` || regexp_extract($1, '\.') || ` + fraction
		overflow += ` || '.' || repeat('#', length(split_part($1, '.', 2)))`
	}
	return Expand(fmt.Sprintf(`CASE WHEN length(split_part($1, '.', 1)) > %d THEN %s ELSE %s END`, width, overflow, fits), "ltrim("+number+", '-')")
}

var digitsOrSeparator = regexp.MustCompile(`[90]+|.`)

// grouped puts the separators between the digits. A comma is there only after a digit.
func (t numberTemplate) grouped(digits string) string {
	blank, trimmed := " ", "%s"
	if t.isTrimmed {
		blank, trimmed = "", "ltrim(%s, ' ')"
	}

	var pieces []string
	used := 0
	for _, piece := range digitsOrSeparator.FindAllString(t.whole, -1) {
		switch {
		case piece == ",":
			pieces = append(pieces, either(fmt.Sprintf("$1[%d] = ' '", used), blank, ","))
		case countDigits(piece) == 0:
			pieces = append(pieces, Quote(piece))
		default:
			pieces = append(pieces, fmt.Sprintf(trimmed, fmt.Sprintf("substr($1, %d, %d)", used+1, len(piece))))
			used += len(piece)
		}
	}
	return Expand(strings.Join(pieces, " || ")+fmt.Sprintf(" || substr($1, %d)", used+1), digits)
}

// signed adds the sign. The usual one and a leading S touch the first digit, and the others have their own place.
func (t numberTemplate) signed(number, digits string) string {
	blank := " "
	if t.isTrimmed {
		blank = ""
	}
	sign := func(minus, plus string) string { return either("starts_with("+number+", '-')", minus, plus) }

	touching, apart := "''", "''"
	switch name := t.leadingSign + t.trailingSign; {
	case name == "":
		touching = sign("-", blank)
	case name == "PR":
		touching, apart = sign("<", blank), sign(">", blank)
	case name == "PL":
		touching, apart = sign("-", blank), sign(blank, "+")
	case name == "MI":
		apart = sign("-", blank)
	case t.leadingSign == "S":
		touching = sign("-", "+")
	default:
		apart = sign("-", "+")
	}

	digits = `regexp_replace(` + digits + `, '[\d.#]', ` + touching + ` || '\0')`
	if t.leadingSign != "" {
		return apart + " || " + digits
	}
	return digits + " || " + apart
}

// scanNumber takes as many characters as the template has places for, and fails unless they plainly are a number.
func scanNumber(c *Call) (string, error) {
	t, err := c.numberTemplateArg()
	if err != nil {
		return "", err
	}
	if strings.Trim(t.whole, "90,") != "" || !strings.Contains(" S MI ", " "+t.trailingSign) || !strings.Contains(" S ", " "+t.leadingSign) {
		return "", Unsupported("this template in to_number")
	}

	const place = `(?: ?.)?`
	comma := ",?"
	if t.isTrimmed {
		comma = ""
	}
	places := ` ?[-+]?.?` + strings.NewReplacer("9", place, "0", place, ",", comma).Replace(t.whole[1:])
	if t.fraction != "" {
		places += strings.Repeat(place, len(t.fraction)+1)
	}

	shape := ` ?[-+]?[ $]*\d[\d,]*(\.\d*)?[ %]*| ?[-+]?\.\d+`
	if t.trailingSign != "" {
		places += `[-+]?`
		shape += `| *\d(?:[\d,]*\d)?(\.\d+)?[-+]`
	}

	// A text before the number skips as many characters, unless it is the currency and they belong to a number.
	taken := fmt.Sprintf(`regexp_extract($1, '^(?s)[^\d.,+-]{%d}(%s)', 1)`, len([]rune(t.before)), places)
	digits := `regexp_replace($1, '\D', '', 'g')`
	if t.fraction != "" {
		digits = fmt.Sprintf(`regexp_extract(regexp_replace($1, '[^\d.]', '', 'g'), '^\d*\.?\d{0,%d}')`, len(t.fraction))
	}

	return Let(func(v ...string) string {
		text := Expand(Check("NOT regexp_full_match($1, '"+shape+"')", sqlstate.InvalidTextRepresentation,
			"the text does not fit the template of to_number", either("contains($1, '-')", "-", "")+" || "+digits), v[0])
		overflows := fmt.Sprintf(`length(ltrim(split_part($1, '.', 1), '-0')) > %d`, countDigits(t.whole))
		return Expand(Check(overflows, sqlstate.NumericValueOutOfRange, "numeric field overflow", "$1"), parseNumber(text))
	}, c.Expand(taken)), nil
}
