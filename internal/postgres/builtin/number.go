package builtin

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

// This file has the conversions of numbers and booleans.

func init() { registerTypes(numberBehaviors, numberCasts) }

// spacesSQL matches any number of types.Spaces.
const spacesSQL = `[ \t\n\r\f\v]*`

func numberBehaviors() map[string]behavior {
	plain := SQL("CAST($1 AS VARCHAR)")
	return map[string]behavior{
		"int2":   {read: readInteger(types.Int2), parse: parseInteger, print: plain},
		"int4":   {read: readInteger(types.Int4), parse: parseInteger, print: plain},
		"int8":   {read: readInteger(types.Int8), parse: parseInteger, print: plain},
		"oid":    {read: readOID, parse: parseInteger, print: plain},
		"float4": {read: readFloat(types.Float4), parse: parseFloat, print: printFloat(6)},
		"float8": {read: readFloat(types.Float8), parse: parseFloat, print: printFloat(exactDigits)},
		"bool":   {read: readBool, parse: parseBool, print: SQL("CASE WHEN $1 THEN 't' WHEN NOT $1 THEN 'f' END")},
		"numeric": {
			parse:  func(c *Call) (string, error) { return parseNumber(c.Args[0].SQL), nil },
			print:  func(c *Call) (string, error) { return NumericText(c.Args[0]), nil },
			modify: modifyNumeric,
			key:    func(v Value) string { return numberKey(v.SQL) },
		},
	}
}

func numberCasts() []CastEntry {
	plain := func(c *Call) (string, error) { return c.toResult(c.Args[0].SQL), nil }
	return []CastEntry{
		{"int2", "int4 int8", Implicit, plain},
		{"int4", "int8", Implicit, plain},
		{"int4", "int2", Assignment, plain},
		{"int8", "int2 int4", Assignment, plain},
		{"int2 int4 int8", "float4 float8", Implicit, plain},
		{"int2 int4 int8", "numeric", Implicit, func(c *Call) (string, error) {
			c.Result.Decimal = decimalOf(c.Args[0].Type)
			return plain(c)
		}},
		{"int2 int4", "oid", Implicit, exactly("CAST($1 AS BIGINT) & 4294967295")},
		{"int8", "oid", Implicit, plain},
		{"oid", "int4", Assignment, exactly("(CAST($1 AS BIGINT) + 2147483648 & 4294967295) - 2147483648")},
		{"oid", "int8", Assignment, plain},
		{"int4", "bool", Explicit, SQL("$1 <> 0")},
		{"bool", "int4", Explicit, plain},
		{"bool", "text varchar bpchar", Assignment, SQL("CAST($1 AS VARCHAR)")},

		{"float4", "float8", Implicit, plain},
		{"float8", "float4", Assignment, SQL(checkUnderflow("$1 <> 0 AND CAST($1 AS FLOAT) = 0", "CAST($1 AS FLOAT)"))},
		// Both round half to even. DuckDB checks a range before it rounds, so 32767.6 would wrap around as a SMALLINT.
		{"float4 float8", "int2 int4 int8", Assignment, func(c *Call) (string, error) { return c.toResult(c.Expand("CAST($1 AS BIGINT)")), nil }},
		{"float4", "numeric", Assignment, func(c *Call) (string, error) { return fromFloat(c.Expand("CAST($1 AS DOUBLE)"), 6), nil }},
		{"float8", "numeric", Assignment, func(c *Call) (string, error) { return fromFloat(c.Args[0].SQL, exactDigits), nil }},

		{"numeric", "int2 int4 int8", Assignment, plain}, // Both round half away from zero.
		{"numeric", "float4 float8", Implicit, func(c *Call) (string, error) {
			// DuckDB divides a decimal's digits by a power of ten, which is right only if a double holds both.
			if d := c.Args[0].Type.Decimal; d.IsFixed && d.Precision <= exactDigits && c.Result.Is(types.Float8) {
				return plain(c)
			}
			if c.Args[0].Type.Decimal.IsFixed {
				return c.toResult(NumericText(c.Args[0])), nil
			}
			return Expand(checkedFloat(c.Result), c.Args[0].SQL), nil
		}},
	}
}

func errRange(t types.Type, text string) error {
	return sqlstate.New(sqlstate.NumericValueOutOfRange, "value %.200q is out of range for type %s", text, t.SQLName)
}

func readInteger(t types.Type) func(*Env, string) (string, error) {
	return func(_ *Env, text string) (string, error) {
		n, err := strconv.ParseInt(strings.Trim(text, types.Spaces), 10, 8*int(t.Size))
		switch {
		case errors.Is(err, strconv.ErrRange):
			return "", errRange(t, text)
		case err != nil:
			return "", invalidText(t, text)
		}
		return fmt.Sprintf("CAST('%d' AS %s)", n, t.DuckDB()), nil
	}
}

func readOID(_ *Env, text string) (string, error) {
	n, err := strconv.ParseInt(strings.Trim(text, types.Spaces), 10, 64)
	switch {
	case err != nil:
		return "", invalidText(types.OID, text)
	case n < math.MinInt32 || n > math.MaxUint32:
		return "", errRange(types.OID, text)
	}
	return fmt.Sprintf("CAST(%d AS UINTEGER)", uint32(n)), nil
}

// checkSyntax returns a template that is body if $1 is a valid text for a type.
func checkSyntax(t types.Type, pattern, body string) string {
	return CheckWith(`NOT regexp_full_match($1, '`+spacesSQL+`(?:`+pattern+`)`+spacesSQL+`')`, sqlstate.InvalidTextRepresentation,
		invalidTextSQL(t, "$1"), body)
}

func parseInteger(c *Call) (string, error) {
	isRange := "TRY_CAST($1 AS " + c.Result.DuckDB() + ") IS NULL AND $1 IS NOT NULL"
	message := `'value "' || left($1, 200) || '" is out of range for type ` + c.Result.SQLName + `'`
	return c.Expand(checkSyntax(c.Result, `[-+]?\d+`, CheckWith(isRange, sqlstate.NumericValueOutOfRange, message, c.toResult("$1")))), nil
}

func readFloat(t types.Type) func(*Env, string) (string, error) {
	return func(_ *Env, text string) (string, error) {
		if _, err := types.PlainNumber(text); errors.Is(err, strconv.ErrSyntax) && !specialNumber.MatchString(text) {
			return "", invalidText(t, text)
		}

		f, err := strconv.ParseFloat(strings.Trim(text, types.Spaces), 8*int(t.Size))
		digits, _, _ := strings.Cut(strings.ToLower(text), "e")
		if err != nil || (f == 0 && strings.ContainsAny(digits, "123456789")) {
			return "", errRange(t, text)
		}
		return fmt.Sprintf("CAST('%s' AS %s)", strconv.FormatFloat(f, 'g', -1, 8*int(t.Size)), t.DuckDB()), nil
	}
}

// checkedFloat returns a template that casts a valid text, and fails where it is too large or too small for the type.
func checkedFloat(t types.Type) string {
	cast := "CAST($1 AS " + t.DuckDB() + ")"
	isRange := `CASE WHEN isinf(` + cast + `) OR ` + cast + ` = 0 THEN regexp_matches($1, '^[^eE]*[1-9]') END`
	return CheckWith(isRange, sqlstate.NumericValueOutOfRange, `'"' || left($1, 200) || '" is out of range for type `+t.SQLName+`'`, cast)
}

func parseFloat(c *Call) (string, error) {
	return c.Expand(checkSyntax(c.Result, `(?i)[-+]?((\d+\.?\d*|\.\d+)(e[-+]?\d+)?|inf(inity)?|nan)`, checkedFloat(c.Result))), nil
}

// printFloat returns the output function of a float. DuckDB prints the same shortest digits, but PostgreSQL uses an
// exponent from other sizes on.
func printFloat(digits int) Emitter {
	return func(c *Call) (string, error) {
		layOut := func(v ...string) string {
			number := v[1]
			mantissa := Expand(`split_part(ltrim($1, '-'), 'e', 1)`, number)
			power := Expand(significant+` - `+scaleOf+` - 1 + CAST(coalesce(nullif(split_part($2, 'e', 2), ''), '0') AS INTEGER)`, mantissa, number)
			finite := Let(func(p ...string) string {
				return Expand(fmt.Sprintf(`CASE WHEN $2 BETWEEN -4 AND %d THEN $3
					ELSE left($1, 1) || CASE WHEN length($1) > 1 THEN '.' ELSE '' END || substr($1, 2) || printf('e%%+03d', $2) END`, digits-1),
					p[0], p[1], placePoint(p[0], Expand(`length($1) - 1 - $2`, p...)))
			}, Expand(`trim(`+digitsOf+`, '0')`, mantissa), power)
			return Expand(`CASE WHEN isnan($1) THEN 'NaN' ELSE CASE WHEN signbit($1) THEN '-' ELSE '' END ||
				CASE WHEN isinf($1) THEN 'Infinity' WHEN $1 = 0 THEN '0' ELSE $2 END END`, v[0], finite)
		}
		return Let(func(v ...string) string {
			return Let(layOut, v[0], shortestDigits(Value{SQL: v[0], Type: c.Args[0].Type}))
		}, c.Args[0].SQL), nil
	}
}

// shortestDigits returns the shortest text that is read as a float, and does not lie halfway to the next one. DuckDB's
// own text is that, but for large whole numbers.
func shortestDigits(float Value) string {
	limit := 1 << 53
	if float.Type.Is(types.Float4) {
		limit = 1 << 24
	}

	const digits = `replace(split_part(text, 'e', 1), '.', '')`
	reads := func(step, fraction string) string {
		return fmt.Sprintf(`TRY_CAST((CAST(%s AS BIGINT) + %s) || '.%s' || 'e' || (CAST(split_part(text, 'e', 2) AS INTEGER) + 1 - length(%[1]s))
			AS %[4]s) = abs($1)`, digits, step, fraction, float.Type.DuckDB())
	}
	isInside := reads("0", "00000000000000000000001") + " AND " + reads("-1", "99999999999999999999999")
	texts := `list_transform(list_resize([$1], 17, $1), lambda same, n: printf('%.' || (n - 1) || 'e', abs(CAST(same AS DOUBLE))))`
	return Expand(fmt.Sprintf(`CASE WHEN abs($1) >= %d AND isfinite($1) THEN list_filter(%s, lambda text: %s)[1] ELSE CAST($1 AS VARCHAR) END`,
		limit, texts, isInside), float.SQL)
}

var (
	trueTexts  = []string{"t", "tr", "tru", "true", "y", "ye", "yes", "on", "1"}
	falseTexts = []string{"f", "fa", "fal", "fals", "false", "n", "no", "of", "off", "0"}
)

func readBool(_ *Env, text string) (string, error) {
	word := strings.ToLower(strings.Trim(text, types.Spaces))
	if !slices.Contains(trueTexts, word) && !slices.Contains(falseTexts, word) {
		return "", invalidText(types.Bool, text)
	}
	return strconv.FormatBool(slices.Contains(trueTexts, word)), nil
}

func parseBool(c *Call) (string, error) {
	isTrue := `regexp_full_match($1, '(?i)` + spacesSQL + `(` + strings.Join(trueTexts, "|") + `)` + spacesSQL + `')`
	return c.Expand(checkSyntax(types.Bool, "(?i)"+strings.Join(slices.Concat(trueTexts, falseTexts), "|"), isTrue)), nil
}

// modifyNumeric rounds to the scale of numeric(precision, scale). DuckDB's cast fails if the digits do not fit.
func modifyNumeric(c *Call) (string, error) {
	declared := c.Result
	if declared.DeclaredPrecision() == declared.Decimal.Scale {
		return c.Expand(Check("abs("+c.toResult("$1")+") >= 1", sqlstate.NumericValueOutOfRange, "numeric field overflow", c.toResult("$1"))), nil
	}

	// DuckDB's cast does not notice if the rounding adds a digit, so it first rounds in a wider type.
	wider := types.Fixed(declared.Decimal.Precision+1, declared.Decimal.Scale)
	return c.toResult(toDecimal(c.Args[0], wider)), nil
}
