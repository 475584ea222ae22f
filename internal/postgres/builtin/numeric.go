package builtin

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

func init() { register(numerics) }

func numerics() []Entry {
	return []Entry{
		{"+(numeric, numeric) numeric", addNumerics("+")},
		{"-(numeric, numeric) numeric", addNumerics("-")},
		{"%(numeric, numeric) numeric", addNumerics("%")},
		{"mod(numeric, numeric) numeric", addNumerics("%")},
		{"*(numeric, numeric) numeric", multiplyNumerics},
		{"/(numeric, numeric) numeric", rounded(func(v ...string) string { return divideNumbers(v[0], v[1]) })},
		{"div(numeric, numeric) numeric(38,0)", divideNumericsWholly},

		{"+(numeric) numeric", keepingForm("$1", "$1")},
		{"-(numeric) numeric", keepingForm("-$1", `CASE WHEN starts_with($1, '-') THEN substr($1, 2) WHEN ltrim($1, '0.') = '' THEN $1 ELSE '-' || $1 END`)},
		{"@(numeric) numeric", keepingForm("abs($1)", "ltrim($1, '-')")},
		{"abs(numeric) numeric", keepingForm("abs($1)", "ltrim($1, '-')")},
		{"sign(numeric) numeric(1,0)", func(c *Call) (string, error) {
			return "CAST(sign(CAST(" + c.Args[0].SQL + " AS DOUBLE)) AS DECIMAL(1,0))", nil
		}},
		{"scale(numeric) int4", onTexts(func(v ...string) string { return Expand(scaleOf, v...) })},
		{"min_scale(numeric) int4", onTexts(func(v ...string) string { return Expand(scaleOf, trimScale(v[0])) })},
		{"trim_scale(numeric) numeric", onTexts(func(v ...string) string { return trimScale(v[0]) })},

		{"round(numeric) numeric", roundNumeric(true)},
		{"round(numeric, int4) numeric", roundNumeric(true)},
		{"trunc(numeric) numeric", roundNumeric(false)},
		{"trunc(numeric, int4) numeric", roundNumeric(false)},
		{"floor(numeric) numeric(38,0)", toWhole("floor", "starts_with($1, '-')", "- 1")},
		{"ceil(numeric) numeric(38,0)", toWhole("ceil", "NOT starts_with($1, '-')", "+ 1")},
		{"ceiling(numeric) numeric(38,0)", toWhole("ceil", "NOT starts_with($1, '-')", "+ 1")},
		{"width_bucket(numeric, numeric, numeric, int4) int4", widthBucket},

		{"sqrt(numeric) numeric", byFloats("sqrt", func(_ string, v ...string) string {
			return leastScale("15 - 2 * "+withParts(v[0], operand.weight), v...)
		})},
		{"exp(numeric) numeric", byFloats("exp", func(_ string, v ...string) string {
			return leastScale(Expand(`16 - CAST(trunc(CAST($1 AS DOUBLE) * 0.434294481903252e0) AS INTEGER)`, v...), v...)
		})},
		{"ln(numeric) numeric", byFloats("ln", logarithmScale)},
		{"log(numeric) numeric", byFloats("log", logarithmScale)},
		{"log10(numeric) numeric", byFloats("log", logarithmScale)},
		{"log(numeric, numeric) numeric", logarithm},
		{"^(numeric, numeric) numeric", byFloats("power", powerScale)},
		{"power(numeric, numeric) numeric", byFloats("power", powerScale)},
		{"pow(numeric, numeric) numeric", byFloats("power", powerScale)},
	}
}

func (c *Call) hasRoundedArg() bool {
	return slices.ContainsFunc(c.Args, func(v Value) bool { return v.Type.Decimal.IsRounded })
}

// onTexts returns the emitter for a function of numerics as texts.
func onTexts(compute func(numbers ...string) string) Emitter {
	return func(c *Call) (string, error) {
		texts := make([]string, len(c.Args))
		for i, arg := range c.Args {
			texts[i] = NumericText(arg)
		}
		c.Result.Decimal.IsRounded = c.Result.Is(types.Numeric) && !c.Result.Decimal.IsFixed && c.hasRoundedArg()
		return compute(texts...), nil
	}
}

// rounded is onTexts for a result that need not be exact.
func rounded(compute func(numbers ...string) string) Emitter {
	return func(c *Call) (string, error) {
		sql, err := onTexts(compute)(c)
		c.Result.Decimal.IsRounded = true
		return sql, err
	}
}

func keepingForm(fixed, text string) Emitter {
	return func(c *Call) (string, error) {
		c.Result = c.Args[0].Type.Unmodified()
		if c.Result.Decimal.IsFixed {
			return c.Expand(fixed), nil
		}
		return c.Expand(text), nil
	}
}

func (c *Call) toResult(sql string) string { return "CAST(" + sql + " AS " + c.Result.DuckDB() + ")" }

func addNumerics(operator string) Emitter {
	return func(c *Call) (string, error) {
		a := c.Args[0].Type.Decimal
		b := c.Args[1].Type.Decimal
		if operator != "%" && c.widens(operator, "CASE WHEN $1 >= $2 THEN $1 WHEN $1 < $2 THEN $2 END") {
			return c.widened.text(), nil
		}
		if !a.IsFixed || !b.IsFixed {
			return onTexts(func(v ...string) string {
				if operator != "%" {
					return addNumbers(operator, v[0], v[1], c.hasRoundedArg())
				}
				return Let(func(w ...string) string {
					return checkDivisor(Expand(isZeroNumber, w...), addNumbers("%", w[0], w[1], false))
				}, v...)
			})(c)
		}

		scale := max(a.Scale, b.Scale)
		c.Result = types.Fixed(max(a.Precision-a.Scale, b.Precision-b.Scale)+1+scale, scale)
		template := c.toResult(c.toResult("$1") + " " + operator + " " + c.toResult("$2"))
		if operator == "%" {
			template = checkDivisor("$2 = 0 AND $1 IS NOT NULL", template)
		}
		return c.Expand(template), nil
	}
}

func multiplyNumerics(c *Call) (string, error) {
	a := c.Args[0].Type.Decimal
	b := c.Args[1].Type.Decimal
	if a.Scale+b.Scale <= maxFixedScale && c.widens("*", "$1 + $2") {
		return c.widened.text(), nil
	}
	if !a.IsFixed || !b.IsFixed || a.Scale+b.Scale > maxFixedScale {
		return onTexts(func(v ...string) string { return multiplyNumbers(v[0], v[1], c.hasRoundedArg()) })(c)
	}

	// DuckDB keeps a product of narrow decimals narrow, and would overflow.
	c.Result = types.Fixed(a.Precision+b.Precision, a.Scale+b.Scale)
	widened := types.Fixed(c.Result.Decimal.Precision, a.Scale)
	return c.Expand(c.toResult("CAST($1 AS " + widened.DuckDB() + ") * $2")), nil
}

func divideNumericsWholly(c *Call) (string, error) {
	return Let(func(v ...string) string {
		scale := fmt.Sprintf("greatest(%s, %s)", Expand(scaleOf, v[0]), Expand(scaleOf, v[1]))
		return checkDivisor(Expand(isZeroNumber, v...), c.toResult(scaled(v[0], scale)+" // "+scaled(v[1], scale)))
	}, NumericText(c.Args[0]), NumericText(c.Args[1])), nil
}

func roundNumeric(rounds bool) Emitter {
	return func(c *Call) (string, error) {
		number := c.Args[0]
		places := c.keep(c.Literal("0", types.Int4))
		if len(c.Args) > 1 {
			places = c.Args[1]
		}

		scale, isConstant := places.Int()
		if !isConstant || scale < 0 || scale > maxFixedScale {
			limited := Expand(Check(fmt.Sprint("$1 > ", types.MaxExponent), sqlstate.NumericValueOutOfRange, errOverflow.Message,
				fmt.Sprintf("CASE WHEN $1 < -%d THEN -%[1]d ELSE $1 END", 2*types.MaxExponent)), places.SQL)
			c.Result.Decimal.IsRounded = c.hasRoundedArg()
			return rescale(NumericText(number), limited, rounds), nil
		}

		c.Result = types.Fixed(types.MaxDigits, scale)
		if d := number.Type.Decimal; d.IsFixed {
			c.Result = types.Fixed(d.Precision-d.Scale+1+scale, scale)
		}
		if rounds {
			return toDecimal(number, c.Result), nil
		}
		kept := fmt.Sprintf(`regexp_extract(%s, '^[^.]*(\.\d{0,%d})?')`, NumericText(number), scale)
		return toDecimal(Value{SQL: kept, Type: types.Numeric}, c.Result), nil
	}
}

// toWhole returns floor or ceil, which take a step from the whole digits if the number has a fraction and one sign.
func toWhole(name, hasSign, step string) Emitter {
	return func(c *Call) (string, error) {
		if c.Args[0].Type.Decimal.IsFixed {
			return c.Expand(c.toResult(name + "($1)")), nil
		}
		return c.Expand(c.toResult(`CAST(split_part($1, '.', 1) AS HUGEINT) + CASE WHEN ` + hasSign +
			` AND ltrim(split_part($1, '.', 2), '0') <> '' THEN 0 ` + step + ` ELSE 0 END`)), nil
	}
}

func widthBucket(c *Call) (string, error) {
	return Let(func(names ...string) string {
		v := slices.Clone(c.Args)
		for i := range v {
			v[i].SQL = names[i]
		}
		operand := v[0]
		low := v[1]
		high := v[2]
		count := v[3]

		inside := c.Apply("trunc", c.Apply("/", c.Apply("*", count, c.Apply("-", operand, low)), c.Apply("-", high, low)))

		const template = `CASE WHEN $1 IS NULL OR $2 IS NULL OR $3 IS NULL OR $4 IS NULL THEN NULL
			WHEN CASE WHEN $2 < $3 THEN $1 < $2 ELSE $1 > $2 END THEN 0
			WHEN CASE WHEN $2 < $3 THEN $1 >= $3 ELSE $1 <= $3 END THEN $4 + 1
			ELSE $5 + 1 END`
		bounds, _, err := c.Unify("width_bucket", operand, low, high)
		c.keep(Value{}, err)
		keys := make([]string, 3, 4)
		for i, bound := range bounds {
			keys[i], _ = Key(bound) // Numbers have keys.
		}
		keys = append(keys, count.SQL)

		return Let(func(k ...string) string {
			isWrong := Expand(`$1 IS NOT NULL AND $2 IS NOT NULL AND $3 IS NOT NULL AND $4 IS NOT NULL AND ($4 <= 0 OR $2 = $3)`, k...)
			if !operand.Type.Is(types.Numeric) {
				isWrong += " OR " + Expand(`isnan($1) OR NOT isfinite($2) OR NOT isfinite($3)`, k...)
			}
			return Check(isWrong, sqlstate.InvalidWidthBucket, "width_bucket needs a count above zero, and finite bounds that differ",
				Expand(template, append(k, c.As(inside, types.Int4).SQL)...))
		}, keys...)
	}, sqlOf(c.Args)...), nil
}

// byFloats computes a function of numerics as that of doubles. scale returns the scale of PostgreSQL's result.
func byFloats(name string, scale func(result string, numbers ...string) string) Emitter {
	return func(c *Call) (string, error) {
		return rounded(func(numbers ...string) string {
			return Let(func(v ...string) string {
				floats := make([]Value, len(v))
				for i := range v {
					floats[i] = Value{SQL: "CAST(" + v[i] + " AS DOUBLE)", Type: types.Float8}
				}
				return Let(func(result ...string) string {
					return approximate(result[0], scale(result[0], v...))
				}, c.refined(name, floats, v))
			}, numbers...)
		})(c)
	}
}

// corrections say how a result $1 changes if its operands $2 and $4 grow by the tiny $3 and $5.
//
// A double can lose the fraction or the parity of an exponent, so a power of a negative number reads both from the
// exponent's text $6.
var corrections = map[string]string{
	"exp": "$1 * (1 + $3)",
	"ln":  "$1 + $3 / $2",
	"log": "$1 + $3 / $2 / ln(10e0)",
	"power": checkRealPower(`$2 < 0 AND regexp_matches($6, '\.0*[1-9]')`, `CASE WHEN $2 = 0 THEN $1
		ELSE abs($1) * exp($4 * $3 / $2 + ln(abs($2)) * $5) * CASE WHEN $2 < 0 AND regexp_matches($6, '^-?\d*[13579](\.|$)') THEN -1 ELSE 1 END END`),
}

// lostDigits is the difference between a number and the double that is nearest to it, or 0 for a very large or small one.
const lostDigits = `coalesce(CASE WHEN abs(CAST($1 AS DOUBLE)) > 1e-10 THEN
	CAST(TRY_CAST($1 AS DECIMAL(38,32)) - TRY_CAST(printf('%.32f', CAST($1 AS DOUBLE)) AS DECIMAL(38,32)) AS DOUBLE) END, 0e0)`

// refined applies a function to the doubles that are nearest to some numbers, and corrects for what these have lost.
// Otherwise ln(1.0000001) or 1.05 ^ 360 would have fewer than 15 right digits.
func (c *Call) refined(name string, floats []Value, numbers []string) string {
	args := []string{c.Apply(name, floats...).SQL}
	for i, float := range floats {
		args = append(args, float.SQL, Expand(lostDigits, numbers[i]))
	}
	return Expand(cmp.Or(corrections[name], "$1"), append(args, numbers[len(numbers)-1])...)
}

func leastScale(scale string, numbers ...string) string {
	for _, number := range numbers {
		scale += ", " + Expand(scaleOf, number)
	}
	return fmt.Sprintf("least(greatest(%s), %d)", scale, types.MaxExponent)
}

// logarithmWeight is PostgreSQL's estimate of the position of the first digit of a natural logarithm.
func logarithmWeight(number string) string {
	return Expand(`CASE WHEN $1 <= 0 OR $2 = 0 THEN 0 WHEN $1 BETWEEN 0.9e0 AND 1.1e0 THEN CAST(floor(log10(abs($2)) + 1e-9) AS INTEGER)
		ELSE CAST(trunc(log10(abs(ln($1)))) AS INTEGER) END`,
		"CAST("+number+" AS DOUBLE)", Expand("CAST($1 AS DOUBLE) - 1 + "+lostDigits, number))
}

func logarithmScale(_ string, v ...string) string {
	return leastScale("16 - "+logarithmWeight(v[0]), v...)
}

func logarithm(c *Call) (string, error) {
	return rounded(func(numbers ...string) string {
		return Let(func(v ...string) string {
			natural := func(number string) Value {
				float := Value{SQL: "CAST(" + number + " AS DOUBLE)", Type: types.Float8}
				return Value{SQL: c.refined("ln", []Value{float}, []string{number}), Type: types.Float8}
			}
			scale := "16 - " + logarithmWeight(v[1]) + " + " + logarithmWeight(v[0])
			return approximate(c.Apply("/", natural(v[1]), natural(v[0])).SQL, leastScale(scale, v...))
		}, numbers...)
	})(c)
}

func powerScale(result string, v ...string) string {
	general := leastScale(Expand("16 - CAST(trunc(log10(abs($1))) AS INTEGER)", result), v...)
	return Expand(`CASE WHEN ltrim(split_part($2, '.', 2), '0') = '' AND abs(CAST($2 AS DOUBLE)) < 2147483648 THEN $3
		WHEN $1 = 0 THEN 16 ELSE $4 END`,
		result, v[1], leastScale("16", v[0]), general)
}
