package builtin

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

// This file computes with numerics in the form of text, such as -12.50. See types.Decimal. Their digits are taken for
// a HUGEINT, so an exact result has at most 38, and a longer one is an error. The functions take and return SQL.

const (
	scaleOf  = `CAST(length(split_part($1, '.', 2)) AS INTEGER)`
	digitsOf = `replace($1, '.', '')`
)

// NumericText returns the text that PostgreSQL prints for a numeric.
func NumericText(v Value) string {
	if v.Type.Decimal.IsFixed {
		return "CAST(" + v.SQL + " AS VARCHAR)"
	}
	return v.SQL
}

// toDecimal rounds a number, in either form, to a fixed type.
func toDecimal(number Value, t types.Type) string {
	const narrowDigits = 18 // DuckDB reads a text as a wider decimal a hundred times more slowly.
	number = number.magnitude()
	if number.Type.Decimal.IsFixed || t.Decimal.Precision <= narrowDigits || t.Decimal.Scale >= narrowDigits {
		return "CAST(" + number.SQL + " AS " + t.DuckDB() + ")"
	}
	narrow := types.Fixed(narrowDigits, t.Decimal.Scale)
	return Expand("coalesce(CAST(TRY_CAST($1 AS "+narrow.DuckDB()+") AS "+t.DuckDB()+"), CAST($1 AS "+t.DuckDB()+"))", number.SQL)
}

// placePoint returns the number that some digits with a sign stand for at a scale, which may be negative.
func placePoint(digits, scale string) string {
	return Let(func(v ...string) string {
		return Expand(`CASE WHEN starts_with($1, '-') AND $3 <> '' THEN '-' ELSE '' END || CASE
			WHEN $2 <= 0 THEN CASE WHEN $3 = '' THEN '0' ELSE $3 || repeat('0', -$2) END
			WHEN length($3) > $2 THEN left($3, -$2) || '.' || right($3, $2)
			ELSE '0.' || repeat('0', $2 - length($3)) || $3 END`, v[0], v[1], "ltrim("+v[0]+", '-0')")
	}, "CAST("+digits+" AS VARCHAR)", scale)
}

// placeUnits is placePoint for a HUGEINT and a scale that is not negative. It is faster, since DuckDB is slow to trim a text.
func placeUnits(units, scale string) string {
	return bind(func(v ...string) string {
		return Once("CAST(abs("+v[0]+") AS VARCHAR)", func(digits string) string {
			return Expand(`CASE WHEN $1 < 0 THEN '-' ELSE '' END || CASE WHEN $2 = 0 THEN $3
				WHEN strlen($3) > $2 THEN left($3, -$2) || '.' || right($3, $2) ELSE '0.' || repeat('0', $2 - strlen($3)) || $3 END`,
				v[0], v[1], digits)
		})
	}, units, scale)
}

// scaled returns a number as a HUGEINT of units at a scale that is at least its own.
func scaled(number, scale string) string {
	return Expand(`CAST(`+digitsOf+` || repeat('0', $2 - `+scaleOf+`) AS HUGEINT)`, number, scale)
}

// rescale rounds a number half away from zero, or else toward zero, to a scale that may be negative.
func rescale(number, scale string, rounds bool) string {
	return Let(func(v ...string) string {
		dropped := Expand(scaleOf+` - $2`, v...)
		kept := `left($1, -$2)`
		if rounds {
			kept = `CASE WHEN substr($1, -$2, 1) >= '5' AND $2 <= length($1) THEN CAST(CAST('0' || left($1, -$2) AS HUGEINT) + 1 AS VARCHAR) ELSE left($1, -$2) END`
		}
		digits := Expand(`CASE WHEN $2 <= 0 THEN $1 || repeat('0', -$2) ELSE `+kept+` END`, Expand(`ltrim(`+digitsOf+`, '-')`, v[0]), dropped)
		return placePoint(Expand(`CASE WHEN starts_with($1, '-') THEN '-' ELSE '' END || $2`, v[0], digits), v[1])
	}, number, scale)
}

func trimScale(number string) string {
	return Expand(`regexp_replace($1, '\.0*$|(\.\d*[1-9])0+$', '\1')`, number)
}

// numberKey returns a text that sorts as the number does. It has the count of the whole digits before them. For a
// negative number each digit is inverted, and a last character makes the shorter fraction the greater.
func numberKey(number string) string {
	return Let(func(v ...string) string {
		digits := Expand(`lpad(CAST(length(split_part($1, '.', 1)) AS VARCHAR), 4, '0') || rtrim(replace(ltrim($1, '-'), '.', ''), '0')`, v[0])
		return fmt.Sprintf(`CASE WHEN starts_with(%s, '-') THEN 'n' || translate(%s, '0123456789', '9876543210') || '~' ELSE 'p' || %[2]s END`,
			v[0], digits)
	}, number)
}

// parseNumber is the input function of numeric.
func parseNumber(text string) string {
	return Let(func(v ...string) string {
		parts := Expand(`regexp_extract($1, '`+types.NumberSyntax+`', ['sign', 'whole', 'fraction', 'bare', 'exponent'])`, v[0])
		general := Let(func(p ...string) string {
			exponent := Expand(`CAST(coalesce(nullif($1['exponent'], ''), '0') AS INTEGER)`, p[0])
			digits := Expand(`replace($1['sign'], '+', '') || $1['whole'] || $1['fraction'] || $1['bare']`, p[0])
			number := placePoint(digits, Expand(`length($1['fraction'] || $1['bare']) - $2`, p[0], exponent))
			isSpecial := Expand(`regexp_matches($1, '(?i)^\s*(nan|[-+]?inf(inity)?)\s*$')`, v[0])
			return Check(isSpecial, sqlstate.FeatureNotSupported, errNotFinite.Message,
				CheckWith(Expand(`$1['whole'] || $1['bare'] = ''`, p[0]), sqlstate.InvalidTextRepresentation, invalidTextSQL(types.Numeric, v[0]),
					Check(fmt.Sprintf("abs(%s) > %d", exponent, types.MaxExponent), sqlstate.NumericValueOutOfRange, errOverflow.Message, number)))
		}, parts)
		return fmt.Sprintf(`CASE WHEN regexp_full_match(%s, '(0|-?[1-9]\d*)(\.\d+)?') THEN %[1]s ELSE %s END`, v[0], general)
	}, text)
}

// invalidTextSQL returns SQL for the message about a text that is no value of a type.
func invalidTextSQL(t types.Type, text string) string {
	return fmt.Sprintf(`'invalid input syntax for type %s: "' || left(%s, 200) || '"'`, t.SQLName, text)
}

var (
	errNotFinite = Unsupported("NaN and infinity as numeric")
	errOverflow  = sqlstate.New(sqlstate.NumericValueOutOfRange, "value overflows numeric format")
)

// fromFloat returns the first significant digits of a DOUBLE, without zeros at the end of its fraction.
func fromFloat(float string, digits int) string {
	return Let(func(v ...string) string {
		// DuckDB's own text will do if it is short, and has no exponent.
		const short = `CASE WHEN strlen($1) <= %d AND NOT contains($1, 'e') AND $1[-1] <= '9' AND $1 <> '-0.0'
			THEN CASE WHEN ends_with($1, '.0') THEN $1[:-3] ELSE $1 END ELSE $2 END`
		general := fromPrinted(v[0], fmt.Sprintf(`printf('%%.%de', $1)`, digits-1))
		return Once("CAST("+v[0]+" AS VARCHAR)", func(text string) string { return Expand(fmt.Sprintf(short, digits+1), text, general) })
	}, float)
}

// fromPrinted takes a template that prints a DOUBLE with an exponent.
func fromPrinted(float, printing string) string {
	printed := Expand(Check(`NOT isfinite($1)`, sqlstate.FeatureNotSupported, errNotFinite.Message, printing), float)
	return trimScale(Let(func(v ...string) string {
		mantissa := "split_part(" + v[0] + ", 'e', 1)"
		return placePoint(Expand(digitsOf, mantissa), Expand(scaleOf+` - CAST(split_part($2, 'e', 2) AS INTEGER)`, mantissa, v[0]))
	}, printed))
}

// exactDigits is the number of digits that a DOUBLE always keeps.
const exactDigits = 15

// approximate gives a DOUBLE the scale of PostgreSQL's result. It keeps all digits, unless those after the 15th are only
// the error of rounding, as in 1.2100000000000002 for 1.1 squared.
func approximate(float, scale string) string {
	const printing = `printf(CASE WHEN abs(CAST(printf('%.14e', $1) AS DOUBLE) - $1) <= abs($1) * 3e-16 THEN '%.14e' ELSE '%.16e' END, $1)`
	return rescale(fromPrinted(float, printing), scale, true)
}

// orApproximate uses doubles for rounded operands whose exact result would not fit.
func orApproximate(isRounded bool, length, exact, float, scale string) string {
	if !isRounded {
		return exact
	}
	printed := Expand(Check("NOT isfinite($1)", errOverflow.Code, errOverflow.Message,
		`regexp_replace(printf('%.' || CAST($2 AS VARCHAR) || 'f', $1), '^-([0.]*)$', '\1')`), float, scale)
	return fmt.Sprintf("CASE WHEN %s <= %d THEN %s ELSE %s END", length, types.MaxDigits, exact, printed)
}

// significantDigits are those of a number from the first that is not zero, and significant counts them.
const (
	significantDigits = `CASE WHEN $1 >= '1' THEN ` + digitsOf + ` ELSE regexp_replace(` + digitsOf + `, '^[-0]+', '') END`
	significant       = `strlen(` + significantDigits + `)`
)

// addNumbers applies +, - or %.
func addNumbers(operator, a, b string, isRounded bool) string {
	return Let(func(v ...string) string {
		scale := fmt.Sprintf("greatest(%s, %s)", Expand(scaleOf, v[0]), Expand(scaleOf, v[1]))
		return Let(func(w ...string) string {
			exact := placeUnits("("+scaled(w[0], w[2])+" "+operator+" "+scaled(w[1], w[2])+")", w[2])
			length := Expand(`greatest(instr($1 || '.', '.'), instr($2 || '.', '.')) + $3`, w...)
			return orApproximate(isRounded, length, exact, Expand(`CAST($1 AS DOUBLE) `+operator+` CAST($2 AS DOUBLE)`, w...), w[2])
		}, v[0], v[1], scale)
	}, a, b)
}

func multiplyNumbers(a, b string, isRounded bool) string {
	return Let(func(v ...string) string {
		scale := "(" + Expand(scaleOf, v[0]) + " + " + Expand(scaleOf, v[1]) + ")"
		product := fmt.Sprintf("(CAST(%s AS HUGEINT) * CAST(%s AS HUGEINT))", Expand(digitsOf, v[0]), Expand(digitsOf, v[1]))
		length := Expand(significant, v[0]) + " + " + Expand(significant, v[1])
		return orApproximate(isRounded, length, placeUnits(product, scale), Expand(`CAST($1 AS DOUBLE) * CAST($2 AS DOUBLE)`, v...), scale)
	}, a, b)
}

// operand is SQL for the parts of a number that may be repeated.
type operand struct{ text, digits, scale string }

// withParts gives body the parts of a number. Its digits are the significant ones.
func withParts(number string, body func(operand) string) string {
	return Let(func(text ...string) string {
		return bind(func(v ...string) string { return body(operand{text[0], v[0], v[1]}) },
			Expand(significantDigits, text[0]), Expand(scaleOf, text[0]))
	}, number)
}

// PostgreSQL stores a number in groups of four digits. weight is the position of the first group that is not zero, and
// leadingGroup its value.
func (o operand) weight() string {
	return Expand(`CASE WHEN $1 = '' THEN 0 ELSE (strlen($1) - $2 - 1) >> 2 END`, o.digits, o.scale)
}

func (o operand) leadingGroup() string {
	return Expand(`CAST(left($1 || '0000', ((strlen($1) - $2 - 1) & 3) + 1) AS INTEGER)`, o.digits, o.scale)
}

// quotientScale is the scale that PostgreSQL gives a quotient, so that it has at least 16 significant digits.
func quotientScale(a, b operand) string {
	return fmt.Sprintf("greatest(16 - 4 * (%s - %s - CAST(%s <= %s AS INTEGER)), %s, %s)",
		a.weight(), b.weight(), a.leadingGroup(), b.leadingGroup(), a.scale, b.scale)
}

func checkDivisor(isZero, body string) string {
	return Check(isZero, sqlstate.DivisionByZero, "division by zero", body)
}

const isZeroNumber = `ltrim($2, '0.') = '' AND $1 IS NOT NULL`

func divideNumbers(dividend, divisor string) string {
	return Let(func(v ...string) string {
		return withParts(v[0], func(a operand) string {
			return withParts(v[1], func(b operand) string {
				quotient := Once(quotientScale(a, b), func(scale string) string { return divideAt(scale, a, b) })
				return checkDivisor(b.digits+" = '' AND "+a.digits+" IS NOT NULL", quotient)
			})
		})
	}, dividend, divisor)
}

// divideAt rounds a quotient to a scale.
func divideAt(scale string, a, b operand) string {
	zeros := fmt.Sprintf("(%s - %s + %s)", scale, a.scale, b.scale)
	length := fmt.Sprintf("greatest(strlen(%s) + %s, strlen(%s))", a.digits, zeros, b.digits)
	units := Once("CAST('0' || "+b.digits+" AS HUGEINT)", func(divisor string) string {
		return fmt.Sprintf("(CAST('0' || %s || repeat('0', %s) AS HUGEINT) + (%s >> 1)) // %[3]s * "+
			"CASE WHEN starts_with(%s, '-') = starts_with(%s, '-') THEN 1 ELSE -1 END", a.digits, zeros, divisor, a.text, b.text)
	})
	return orApproximate(true, length, placeUnits(units, scale), Expand(`CAST($1 AS DOUBLE) / CAST($2 AS DOUBLE)`, a.text, b.text), scale)
}

var specialNumber = regexp.MustCompile(`(?i)^\s*(nan|[-+]?inf(inity)?)\s*$`)

// maxFixedScale leaves a fixed numeric room for the digits before its point.
const maxFixedScale = 18

func numericLiteral(text string) (Value, error) {
	plain, err := types.PlainNumber(text)
	switch {
	case errors.Is(err, strconv.ErrRange):
		return Value{}, errOverflow
	case err != nil && specialNumber.MatchString(text):
		return Value{}, errNotFinite
	case err != nil:
		return Value{}, invalidText(types.Numeric, text)
	}

	whole, fraction, _ := strings.Cut(strings.TrimPrefix(plain, "-"), ".")
	t := types.Numeric
	if len(whole+fraction) <= types.MaxDigits && len(fraction) <= maxFixedScale {
		t = types.Fixed(len(whole+fraction), len(fraction))
	}
	return Value{SQL: fmt.Sprintf("CAST('%s' AS %s)", plain, t.DuckDB()), Type: t, Constant: &plain}, nil
}

// decimalOf returns the form that a type's values have as numerics.
func decimalOf(t types.Type) types.Decimal {
	switch {
	case t.Is(types.Int2):
		return types.Fixed(5, 0).Decimal
	case t.Is(types.Int4):
		return types.Fixed(10, 0).Decimal
	case t.Is(types.Int8):
		return types.Fixed(19, 0).Decimal
	}
	return t.Decimal
}

func commonDecimal(all []types.Type) types.Decimal {
	common := types.Decimal{IsFixed: true, IsBounded: true}
	for _, t := range all {
		d := decimalOf(t)
		common.IsFixed = common.IsFixed && d.IsFixed && d.Scale == decimalOf(all[0]).Scale
		common.IsBounded = common.IsBounded && (d.IsFixed || d.IsBounded)
		common.IsRounded = common.IsRounded || d.IsRounded
		common.Precision = max(common.Precision, d.Precision)
		common.Scale = max(common.Scale, d.Scale)
	}

	switch {
	case common.IsFixed:
		return types.Fixed(common.Precision, common.Scale).Decimal
	case common.IsBounded:
		return types.Decimal{IsBounded: true, Scale: common.Scale}
	}
	return types.Decimal{IsRounded: common.IsRounded}
}
