package builtin

import (
	"fmt"
	"strings"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

func init() { register(statistics) }

func statistics() (entries []Entry) {
	aliases := map[string]string{"stddev": "stddev_samp", "variance": "var_samp"}
	for name := range strings.FieldsSeq("stddev stddev_samp stddev_pop variance var_samp var_pop") {
		standard := name
		if aliases[name] != "" {
			standard = aliases[name]
		}
		entries = append(entries, forEach("float4 float8", Entry{"aggregate " + name + "(T) float8", ofModestFloats(aggregate(standard))})...)
		entries = append(entries, forEach("int2 int4 int8 numeric", Entry{"aggregate " + name + "(T) numeric", exactSpread(standard)})...)
	}

	// DuckDB gives NaN where a variance is zero, and PostgreSQL NULL.
	needsSpread := map[string]string{"corr": "$2 <> 0 AND $3 <> 0", "regr_slope": "$2 <> 0", "regr_intercept": "$2 <> 0", "regr_r2": "$2 <> 0"}
	for name, condition := range needsSpread {
		entries = append(entries, Entry{"aggregate " + name + "(float8, float8) float8", ofModestFloats(func(c *Call) (string, error) {
			return Expand("CASE WHEN "+condition+" THEN $1 END",
				c.Aggregate(name, "$1", "$2"), c.Aggregate("regr_sxx", "$1", "$2"), c.Aggregate("regr_syy", "$1", "$2")), nil
		})})
	}
	for name := range strings.FieldsSeq("covar_pop covar_samp regr_avgx regr_avgy regr_sxx regr_sxy regr_syy") {
		entries = append(entries, Entry{"aggregate " + name + "(float8, float8) float8", ofModestFloats(aggregate(name))})
	}
	return append(entries, Entry{"aggregate regr_count(float8, float8) int8", aggregate("regr_count")})
}

// ofModestFloats fails for NaN, infinities and numbers whose squares overflow, which DuckDB treats in other ways.
func ofModestFloats(emit Emitter) Emitter {
	return func(c *Call) (string, error) {
		sql, err := emit(c)
		for i := range c.Args {
			sql = Check("CAST("+c.largest(i)+" AS DOUBLE) > "+maxSquared, sqlstate.NumericValueOutOfRange,
				"korvet does not support statistics of NaN, infinities or numbers beyond "+maxSquared, sql)
		}
		return sql, err
	}
}

// exactSpread computes a variance or a standard deviation from exact sums, as PostgreSQL does.
func exactSpread(name string) Emitter {
	return func(c *Call) (string, error) {
		if c.Clauses.IsDistinct {
			return "", Unsupported("%s with DISTINCT over %s", c.Function.Name, c.Args[0].Type.SQLName)
		}

		x := c.As(c.Args[0], types.Numeric)
		rows := c.counted()
		sum := c.sum()
		c.Args[0] = c.Apply("*", x, x)
		squares := c.sum()

		c.Result.Decimal.IsRounded = true
		return Let(func(v ...string) string {
			rows.SQL = v[0]
			sum = Value{SQL: v[1], Type: sum.Type}
			squares = Value{SQL: v[2], Type: squares.Type}
			others := rows
			if strings.HasSuffix(name, "_samp") {
				others.SQL = "(" + rows.SQL + " - 1)"
			}

			numerator := NumericText(c.Apply("-", c.Apply("*", rows, squares), c.Apply("*", sum, sum)))
			return Let(func(n ...string) string {
				spread := divideNumbers(n[0], NumericText(c.Apply("*", c.As(rows, types.Numeric), others)))
				if strings.HasPrefix(name, "stddev") {
					spread = rootAtScale(spread)
				}
				return "CASE WHEN " + others.SQL + " <= 0 THEN NULL WHEN CAST(" + n[0] + " AS DOUBLE) <= 0 THEN '0' ELSE " + spread + " END"
			}, numerator)
		}, rows.SQL, sum.SQL, squares.SQL), nil
	}
}

// rootAtScale returns a number's square root, with the number's scale. One of few digits is rounded exactly, since the
// deviation of two values often lies just beside a half.
func rootAtScale(number string) string {
	return Let(func(v ...string) string {
		scale := Expand(scaleOf, v[0])
		square := scaled(v[0], "2 * "+scale)
		exact := Let(func(n ...string) string {
			return Expand("$2 - CAST($2 * $2 - $2 >= $1 AND $2 > 0 AS INTEGER) + CAST($2 * $2 + $2 < $1 AS INTEGER)",
				n[0], "CAST(sqrt(CAST("+n[0]+" AS DOUBLE)) AS HUGEINT)")
		}, square)
		return fmt.Sprintf("CASE WHEN %s + %s <= %d THEN %s ELSE %s END", Expand(significant, v[0]), scale, 2*exactDigits,
			placePoint(exact, scale), approximate("sqrt(CAST("+v[0]+" AS DOUBLE))", scale))
	}, number)
}
