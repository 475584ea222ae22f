package builtin

import (
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

func init() {
	register(integers)
	register(floats)
	register(anglesInDegrees)
}

// integers relies on DuckDB to fail where a result overflows.
func integers() []Entry {
	remainder := dividing("CASE WHEN $2 = -1 THEN $1 - $1 ELSE $1 % $2 END", "$1 % $2")
	return slices.Concat(
		forEach("int2 int4 int8",
			Entry{"+(T, T) T", SQL("$1 + $2")},
			Entry{"-(T, T) T", SQL("$1 - $2")},
			Entry{"*(T, T) T", SQL("$1 * $2")},
			Entry{"/(T, T) T", dividing("$1 // $2", "$1 // $2")},
			Entry{"%(T, T) T", remainder},
			Entry{"mod(T, T) T", remainder},
			Entry{"&(T, T) T", SQL("$1 & $2")},
			Entry{"|(T, T) T", SQL("$1 | $2")},
			Entry{"#(T, T) T", SQL("xor($1, $2)")},
			Entry{"~(T) T", SQL("~$1")},
		),
		forEach("int2 int4 int8 float4 float8",
			Entry{"+(T) T", SQL("$1")},
			Entry{"-(T) T", SQL("-$1")},
			Entry{"@(T) T", SQL("abs($1)")},
			Entry{"abs(T) T", SQL("abs($1)")},
		),
		forEach("int4 int8",
			Entry{"gcd(T, T) T", exactly("gcd(CAST($1 AS HUGEINT), CAST($2 AS HUGEINT))")},
			Entry{"lcm(T, T) T", exactly("lcm(CAST($1 AS HUGEINT), CAST($2 AS HUGEINT))")},
			Entry{"set generate_series(T, T) T", series},
			Entry{"set generate_series(T, T, T) T", series},
		),
		[]Entry{
			{"<<(int4, int4) int4", SQL("CAST((((CAST($1 AS HUGEINT) & 4294967295) << ($2 & 31)) + 2147483648 & 4294967295) - 2147483648 AS INTEGER)")},
			{"<<(int8, int4) int8", SQL(`CAST((((CAST($1 AS HUGEINT) & 18446744073709551615) * (CAST(1 AS HUGEINT) << ($2 & 63))) +
				9223372036854775808 & 18446744073709551615) - 9223372036854775808 AS BIGINT)`)},
			{"<<(int2, int4) int2", SQL("CAST((((CAST($1 AS HUGEINT) & 65535) << ($2 & 31)) + 32768 & 65535) - 32768 AS SMALLINT)")},
			{">>(int2, int4) int2", exactly("CAST($1 AS INTEGER) >> ($2 & 31)")},
			{">>(int4, int4) int4", SQL("$1 >> ($2 & 31)")},
			{">>(int8, int4) int8", SQL("$1 >> CAST($2 & 63 AS BIGINT)")},
			{"factorial(int8) numeric(38,0)", exactly(Check("$1 < 0", sqlstate.NumericValueOutOfRange,
				"factorial of a negative number is undefined", "factorial(CAST($1 AS INTEGER))"))},
			{"set generate_series(numeric, numeric) numeric", numericSeries},
			{"set generate_series(numeric, numeric, numeric) numeric", numericSeries},
		})
}

// exactly returns the emitter for a template whose type in DuckDB is not that of the result.
func exactly(template string) Emitter {
	return func(c *Call) (string, error) { return c.toResult(c.Expand(template)), nil }
}

// dividing checks the divisor, unless it is a positive constant, for which there is a faster template.
func dividing(template, byPositive string) Emitter {
	return func(c *Call) (string, error) {
		if n, isConstant := c.Args[1].Int(); isConstant && n > 0 {
			return c.Expand(byPositive), nil
		}
		return c.Expand(checkDivisor("$2 = 0 AND $1 IS NOT NULL", template)), nil
	}
}

func checkStep(step, body string) string {
	return Check(step+" = 0", sqlstate.InvalidParameterValue, "step size cannot equal zero", body)
}

func series(c *Call) (string, error) {
	args := c.Expand("CAST($1 AS BIGINT)") + ", " + c.Expand("CAST($2 AS BIGINT)")
	if len(c.Args) > 2 {
		args += ", " + c.Expand(checkStep("$3", "CAST($3 AS BIGINT)"))
	}

	if !slices.ContainsFunc(c.Args, func(v Value) bool { return v.Constant == nil }) {
		c.Rows = "(SELECT " + c.toResult("n") + " FROM generate_series(" + args + ") AS series(n))"
	}
	return "CAST(generate_series(" + args + ") AS " + c.Result.DuckDB() + "[])", nil
}

func numericSeries(c *Call) (string, error) {
	args := append(slices.Clone(c.Args), c.keep(c.Literal("1", types.Numeric)))
	return Let(func(names ...string) string {
		start := Value{SQL: names[0], Type: args[0].Type}
		span := c.Apply("-", Value{SQL: names[1], Type: args[1].Type}, start)
		step := Value{SQL: names[2], Type: args[2].Type}

		count := Expand("CASE WHEN sign($1) = -sign($2) THEN -1 ELSE CAST($3 AS BIGINT) END",
			c.As(span, types.Float8).SQL, c.As(step, types.Float8).SQL, c.Apply("div", span, step).SQL)
		return checkStep(c.As(step, types.Float8).SQL, Each("generate_series(0, "+count+")", func(n string) string {
			next := c.Apply("+", start, c.Apply("*", step, Value{SQL: n, Type: types.Int8}))
			return Expand("CASE WHEN $1 = 0 THEN $2 ELSE $3 END", n, NumericText(start), NumericText(next))
		}))
	}, sqlOf(args[:3])...), nil
}

func checkRealPower(isComplex, body string) string {
	return Check(isComplex, sqlstate.InvalidPower, "a negative number raised to a non-integer power yields a complex result", body)
}

func checkOverflow(condition, body string) string {
	return Check(condition, sqlstate.NumericValueOutOfRange, "value out of range: overflow", body)
}

func checkUnderflow(condition, body string) string {
	return Check(condition, sqlstate.NumericValueOutOfRange, "value out of range: underflow", body)
}

// floatOperator returns the emitter for an operator that fails where finite operands give an infinity. Where the
// condition mayUnderflow is true, it also fails if they give zero. The checks cost nothing while the result is ordinary.
func floatOperator(operation, mayUnderflow string) Emitter {
	return func(c *Call) (string, error) {
		unusual := checkOverflow("isinf("+operation+") AND NOT isinf($1) AND NOT isinf($2)", operation)
		isOrdinary := "isfinite(" + operation + ")"
		if mayUnderflow != "" {
			unusual = checkUnderflow(operation+" = 0 AND "+mayUnderflow, unusual)
			isOrdinary += " AND " + operation + " <> 0"
		}
		if operation == "$1 / $2" {
			unusual = checkDivisor("$2 = 0 AND NOT isnan($1)", unusual)
		}
		return Expand("CASE WHEN "+isOrdinary+" THEN "+operation+" ELSE "+unusual+" END", c.toResult(c.Args[0].SQL), c.toResult(c.Args[1].SQL)), nil
	}
}

func floats() (entries []Entry) {
	for _, operands := range []string{"(float4, float4) float4", "(float8, float8) float8", "(float4, float8) float8", "(float8, float4) float8"} {
		entries = append(entries,
			Entry{"+" + operands, floatOperator("$1 + $2", "")},
			Entry{"-" + operands, floatOperator("$1 - $2", "")},
			Entry{"*" + operands, floatOperator("$1 * $2", "$1 <> 0 AND $2 <> 0")},
			Entry{"/" + operands, floatOperator("$1 / $2", "$1 <> 0 AND NOT isinf($2)")})
	}

	logarithm := func(name string) Emitter {
		return SQL(Check("$1 = 0", sqlstate.InvalidLogarithm, "cannot take logarithm of zero",
			Check("$1 < 0", sqlstate.InvalidLogarithm, "cannot take logarithm of a negative number", name+"($1)")))
	}
	root := SQL(Check("$1 < 0", sqlstate.InvalidPower, "cannot take square root of a negative number", "sqrt($1)"))
	power := SQL(Check("$1 = 0 AND $2 < 0", sqlstate.InvalidPower, "zero raised to a negative power is undefined",
		checkRealPower("$1 < 0 AND floor($2) <> $2",
			checkOverflow("isinf(pow($1, $2)) AND isfinite($1) AND isfinite($2)",
				checkUnderflow("pow($1, $2) = 0 AND $1 <> 0 AND isfinite($1) AND isfinite($2)", "pow($1, $2)")))))

	return append(entries, []Entry{
		{"round(float8) float8", SQL("CASE WHEN abs($1 - trunc($1)) = 0.5e0 THEN 2 * round($1 / 2) ELSE round($1) END")},
		{"trunc(float8) float8", SQL("trunc($1)")},
		{"floor(float8) float8", SQL("floor($1)")},
		{"ceil(float8) float8", SQL("ceil($1)")},
		{"ceiling(float8) float8", SQL("ceil($1)")},
		{"sign(float8) float8", exactly("sign($1)")},
		{"width_bucket(float8, float8, float8, int4) int4", widthBucket},

		{"sqrt(float8) float8", root},
		{"|/(float8) float8", root},
		{"cbrt(float8) float8", SQL("cbrt($1)")},
		{"||/(float8) float8", SQL("cbrt($1)")},
		{"^(float8, float8) float8", power},
		{"power(float8, float8) float8", power},
		{"pow(float8, float8) float8", power},
		{"exp(float8) float8", SQL(checkOverflow("isinf(exp($1)) AND isfinite($1)", checkUnderflow("exp($1) = 0 AND isfinite($1)", "exp($1)")))},
		{"ln(float8) float8", logarithm("ln")},
		{"log(float8) float8", logarithm("log10")},
		{"log10(float8) float8", logarithm("log10")},

		{"pi() float8", SQL("pi()")},
		{"random() float8", SQL("random()")},
		{"degrees(float8) float8", SQL(checkOverflow("isinf($1 / 0.0174532925199432957692e0) AND isfinite($1)", "$1 / 0.0174532925199432957692e0"))},
		{"radians(float8) float8", SQL(checkUnderflow("$1 * 0.0174532925199432957692e0 = 0 AND $1 <> 0", "$1 * 0.0174532925199432957692e0"))},
		{"sin(float8) float8", within("isinf($1)", "sin($1)")},
		{"cos(float8) float8", within("isinf($1)", "cos($1)")},
		{"tan(float8) float8", within("isinf($1)", "tan($1)")},
		{"cot(float8) float8", within("isinf($1)", "1 / tan($1)")},
		{"asin(float8) float8", within("abs($1) > 1", "asin($1)")},
		{"acos(float8) float8", within("abs($1) > 1", "acos($1)")},
		{"atan(float8) float8", SQL("atan($1)")},
		{"atan2(float8, float8) float8", SQL("atan2($1, $2)")},
		{"sinh(float8) float8", SQL("sinh($1)")},
		{"cosh(float8) float8", SQL("cosh($1)")},
		{"tanh(float8) float8", SQL("tanh($1)")},
		{"asinh(float8) float8", SQL("asinh($1)")},
		{"acosh(float8) float8", within("$1 < 1", "acosh($1)")},
		{"atanh(float8) float8", within("abs($1) > 1", "CASE WHEN $1 = -1 THEN -atanh(1e0) ELSE atanh($1) END")},
	}...)
}

// anglesInDegrees scales each result by that for 30, 45 or 60 degrees, so that it is exact for these, as in PostgreSQL.
func anglesInDegrees() []Entry {
	const (
		radian = "0.0174532925199432957692e0"
		// These take an angle in the first quadrant, or a number from 0 to 1.
		sineTo30   = "sin(# * " + radian + ") / sin(30 * " + radian + ") / 2"
		cosineTo60 = "1 - (1 - cos(# * " + radian + ")) / (1 - cos(60 * " + radian + ")) / 2"
		arcSine    = "CASE WHEN abs($1) <= 0.5e0 THEN asin(abs($1)) / asin(0.5e0) * 30 ELSE 90 - acos(abs($1)) / acos(0.5e0) * 60 END"
	)
	of := func(template, angle string) string { return strings.ReplaceAll(template, "#", angle) }
	sine := "CASE WHEN $1 <= 30 THEN " + of(sineTo30, "$1") + " ELSE " + of(cosineTo60, "(90 - $1)") + " END"
	cosine := "CASE WHEN $1 <= 60 THEN " + of(cosineTo60, "$1") + " ELSE " + of(sineTo30, "(90 - $1)") + " END"

	reduced := func(inFirstQuadrant, isNegative string) Emitter {
		return func(c *Call) (string, error) {
			angle := c.Expand(checkInput("isinf($1)", "$1 % 360"))
			return Let(func(v ...string) string {
				half := Expand("least(abs($1), 360 - abs($1))", v[0])
				size := Expand(inFirstQuadrant, Expand("least($1, 180 - $1)", half))
				return Expand("CASE WHEN isnan($1) THEN $1 WHEN $1 = 0 THEN $3 * CASE WHEN signbit($1) AND $3 = 0 THEN -1 ELSE 1 END WHEN "+
					isNegative+" THEN -$3 ELSE $3 END", v[0], half, size)
			}, angle), nil
		}
	}

	return []Entry{
		{"sind(float8) float8", reduced(sine, "($1 < 0) <> (abs($1) > 180)")},
		{"cosd(float8) float8", reduced(cosine, "$2 > 90")},
		{"asind(float8) float8", within("abs($1) > 1", "CASE WHEN signbit($1) THEN -1 ELSE 1 END * "+arcSine)},
		{"acosd(float8) float8", within("abs($1) > 1", "CASE WHEN $1 < 0 THEN 90 + "+arcSine+" WHEN $1 <= 0.5e0 THEN 90 - "+arcSine+
			" ELSE acos($1) / acos(0.5e0) * 60 END")},
		{"atand(float8) float8", SQL("atan($1) / atan(1e0) * 45")},
		{"atan2d(float8, float8) float8", SQL("atan2($1, $2) / atan(1e0) * 45")},
	}
}

// within returns the emitter for a function that fails outside of its domain, and keeps NaN.
func within(isOutside, call string) Emitter {
	return SQL("CASE WHEN isnan($1) THEN $1 ELSE " + checkInput(isOutside, call) + " END")
}

func checkInput(isOutside, body string) string {
	return Check(isOutside, sqlstate.NumericValueOutOfRange, "input is out of range", body)
}
