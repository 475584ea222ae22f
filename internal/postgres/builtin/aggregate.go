package builtin

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

func init() {
	register(aggregates)
	register(windowFunctions)
}

// Clauses are the parts of an aggregate's or a window function's call besides its arguments, in DuckDB's SQL.
type Clauses struct {
	IsDistinct bool
	OrderBy    string // the list after ORDER BY, or ""
	Direction  string // of that list's first item, such as DESC NULLS FIRST, or ""
	Filter     string // a condition, or ""
	Over       string // what stands in the parentheses after OVER, if IsWindow
	IsWindow   bool

	// Position returns the number by which the rows are in order without OrderBy. It is nil if they have no order.
	Position func() string
}

// aggregateMark stands in the SQL of every aggregate, so that Expand can tell that it has one.
const aggregateMark = "system.main."

// Aggregate returns a call of one of DuckDB's aggregates or window functions, with this call's clauses. Its arguments are
// templates.
func (c *Call) Aggregate(name string, templates ...string) string {
	args := make([]string, len(templates))
	for i, template := range templates {
		args[i] = c.Expand(template)
	}
	if !c.Clauses.IsDistinct {
		collects := name == "list" || name == "string_agg"
		if collects && c.Clauses.OrderBy == "" && c.Clauses.Position != nil {
			c.Clauses.OrderBy = c.Clauses.Position()
		}
		return c.Clauses.call(name, args...)
	}

	if slices.ContainsFunc(c.Args[1:], func(v Value) bool { return v.Constant == nil && !v.IsNull }) {
		c.keep(Value{}, Unsupported("DISTINCT over several arguments"))
	}
	values := Each(c.distinctValues(), func(value string) string {
		return Expand(templates[0], append([]string{value}, sqlOf(c.Args[1:])...)...)
	})
	if name == "list" {
		return values
	}
	return "list_aggregate(" + strings.Join(slices.Concat([]string{values, Quote(name)}, args[1:]), ", ") + ")"
}

func (c Clauses) call(name string, args ...string) string {
	list := strings.Join(args, ", ")
	if c.IsDistinct {
		list = "DISTINCT " + list
	}
	if c.OrderBy != "" {
		list += " ORDER BY " + c.OrderBy
	}

	sql := name + "(" + list + ")"
	if c.Filter != "" {
		sql += " FILTER (WHERE " + c.Filter + ")"
	}
	if c.IsWindow {
		return "(" + sql + " OVER (" + c.Over + "))"
	}
	return "(" + aggregateMark + sql + ")"
}

// unordered returns the clauses for an aggregate whose result does not depend on its rows' order.
func (c Clauses) unordered() Clauses {
	c.OrderBy = ""
	return c
}

// distinctValues lists the first argument's distinct values. They are sorted, since PostgreSQL finds them by sorting.
func (c *Call) distinctValues() string {
	subject := c.Args[0]
	values := c.Clauses.unordered().call("list", subject.SQL)
	direction, nulls, _ := strings.Cut(cmp.Or(c.Clauses.Direction, "ASC NULLS LAST"), " ")
	if !HasKey(subject.Type) {
		return fmt.Sprintf("list_sort(%s, '%s', '%s')", values, direction, nulls)
	}

	return Let(func(list ...string) string {
		keys := Each(list[0], func(value string) string { return c.key(Value{SQL: value, Type: subject.Type}) })
		return Let(func(k ...string) string {
			return Let(func(order ...string) string {
				return Expand("list_select($1, list_select($2, $3))", list[0], order[0], runStarts(Expand("list_select($1, $2)", k[0], order[0])))
			}, fmt.Sprintf("list_grade_up(%s, '%s', '%s')", k[0], direction, nulls))
		}, keys)
	}, values)
}

// aggregate returns the emitter for one of DuckDB's aggregates with the same arguments.
func aggregate(name string) Emitter {
	return func(c *Call) (string, error) {
		templates := make([]string, len(c.Args))
		for i := range templates {
			templates[i] = fmt.Sprint("$", i+1)
		}
		return c.toResult(c.Aggregate(name, templates...)), nil
	}
}

func aggregates() []Entry {
	const ordered = "int2 int4 int8 oid float4 float8 numeric text bpchar date time timestamp timestamptz interval anyarray"
	return slices.Concat(
		[]Entry{
			{"aggregate count() int8", func(c *Call) (string, error) { return c.Aggregate("count_star"), nil }},
			{"aggregate count(any) int8", count},
			{"aggregate sum(int2) int8", aggregate("sum")},
			{"aggregate sum(int4) int8", aggregate("sum")},
			{"aggregate sum(int8) numeric(38,0)", aggregate("sum")},
			{"aggregate sum(float4) float4", sumFloats},
			{"aggregate sum(float8) float8", sumFloats},
			{"aggregate sum(numeric) numeric", func(c *Call) (string, error) { return c.Return(c.sum()) }},
			{"aggregate sum(interval) interval", func(c *Call) (string, error) { return c.Return(c.sum()) }},
			{"aggregate avg(interval) interval", average},

			{"aggregate bool_and(bool) bool", aggregate("bool_and")},
			{"aggregate every(bool) bool", aggregate("bool_and")},
			{"aggregate bool_or(bool) bool", aggregate("bool_or")},
			{"aggregate array_agg(anyelement) anyarray", func(c *Call) (string, error) { return c.Aggregate("list", "$1"), nil }},
			{"aggregate string_agg(text, text) text", joinTexts},
			{"aggregate string_agg(bytea, bytea) bytea", joinBytes},

			{"ordered mode(anyelement) anyelement", mode},
			{"ordered percentile_disc(float8, anyelement) anyelement", percentile(false)},
			{"ordered percentile_disc(float8[], anyelement) anyarray", percentile(false)},
		},
		forEach("float8 interval",
			Entry{"ordered percentile_cont(float8, T) T", percentile(true)},
			Entry{"ordered percentile_cont(float8[], T) T[]", percentile(true)},
		),
		forEach("int2 int4 int8 numeric", Entry{"aggregate avg(T) numeric", average}),
		forEach("float4 float8", Entry{"aggregate avg(T) float8", averageFloats}),
		forEach("int2 int4 int8",
			Entry{"aggregate bit_and(T) T", aggregate("bit_and")},
			Entry{"aggregate bit_or(T) T", aggregate("bit_or")},
			Entry{"aggregate bit_xor(T) T", aggregate("bit_xor")},
		),
		forEach(ordered, Entry{"aggregate min(T) T", extreme("min")}, Entry{"aggregate max(T) T", extreme("max")}),
	)
}

// largest returns the greatest magnitude of an argument. NaN is greater than all others.
func (c *Call) largest(i int) string {
	clauses := c.Clauses.unordered()
	clauses.IsDistinct = false
	return clauses.call("max", "abs("+c.Args[i].SQL+")")
}

// maxSquared is the size from which PostgreSQL's sum of squares may overflow, which it keeps even for an average.
const maxSquared = "1e150"

func sumFloats(c *Call) (string, error) {
	return Expand(checkOverflow("isinf($1) AND isfinite($2)", c.toResult("$1")), c.Aggregate("sum", "$1"), c.largest(0)), nil
}

func averageFloats(c *Call) (string, error) {
	return Expand(checkOverflow("CAST($2 AS DOUBLE) > "+maxSquared+" AND isfinite($2)", "$1"), c.Aggregate("avg", "$1"), c.largest(0)), nil
}

func count(c *Call) (string, error) {
	if c.Clauses.IsDistinct {
		return c.Clauses.unordered().call("count", c.key(c.Args[0].magnitude())), nil
	}
	return c.Clauses.unordered().call("count", Presence(c.Args[0])), nil
}

func extreme(name string) Emitter {
	return func(c *Call) (string, error) {
		v := c.Args[0]
		c.Result = v.Type.Unmodified()
		c.Clauses.IsDistinct = false
		if HasKey(v.Type) {
			return c.Clauses.unordered().call("arg_"+name, v.SQL, c.key(v.magnitude())), nil
		}
		return c.Clauses.unordered().call(name, v.SQL), nil
	}
}

// sum adds up the first argument, which is an integer, a numeric or an interval.
func (c *Call) sum() Value {
	c.Clauses = c.Clauses.unordered()
	v := c.Args[0]
	if v.Type.Is(types.Interval) {
		months := c.Aggregate("sum", "12 * date_part('year', $1) + date_part('month', $1)")
		days := c.Aggregate("sum", "date_part('day', $1)")
		micros := c.Aggregate("sum", "3600000000 * date_part('hour', $1) + 60000000 * date_part('minute', $1) + date_part('microseconds', $1)")
		const interval = "to_months(CAST($1 AS INTEGER)) + to_days(CAST($2 AS INTEGER)) + to_microseconds(CAST($3 AS BIGINT))"
		return Value{SQL: Expand(interval, months, days, micros), Type: types.Interval}
	}

	if d := decimalOf(v.Type); d.IsFixed {
		t := types.Fixed(types.MaxDigits, d.Scale)
		return Value{SQL: "CAST(" + c.Aggregate("sum", "$1") + " AS " + t.DuckDB() + ")", Type: t}
	}
	if d := v.Type.Decimal; d.IsBounded && !c.Clauses.IsDistinct {
		scale := c.Expand(scaleOf)
		if v.widened != nil {
			scale = v.widened.scale
		}

		t := types.Fixed(types.MaxDigits, d.Scale)
		total := &widened{Value{SQL: c.Clauses.call("sum", widest(v)), Type: t}, c.Clauses.call("max", scale)}
		return Value{SQL: total.text(), Type: v.Type.Unmodified()}
	}
	return Value{SQL: c.sumTexts(), Type: Loosened(v.Type.Unmodified())}
}

// widest returns a bounded numeric as a DECIMAL of its largest scale.
func widest(v Value) string {
	if v.widened != nil {
		return v.widened.decimal.SQL
	}
	return toDecimal(v, types.Fixed(types.MaxDigits, v.Type.Decimal.Scale))
}

// sumTexts adds the whole parts and the fractions of numerics apart, so that each has room.
func (c *Call) sumTexts() string {
	const (
		maxScale = 28
		unit     = "CAST('10000000000000000000000000000' AS HUGEINT)" // one at that scale
	)
	digits := func(from, count int) string {
		return c.Aggregate("sum", fmt.Sprintf("CASE WHEN starts_with($1, '-') THEN -1 ELSE 1 END * "+
			"CAST(rpad(substr(split_part($1, '.', 2), %d), %d, '0') AS BIGINT)", from, count))
	}
	wholes := c.Aggregate("sum", "CAST(split_part($1, '.', 1) AS HUGEINT)")
	fractions := Expand("$1 * 10000000000 + $2", digits(1, 18), digits(19, maxScale-18))

	return Let(func(v ...string) string {
		whole := Expand("$1 + $2 // "+unit, v...)
		return Let(func(w ...string) string {
			// Only a rounded sum may lose digits, and only those that lie beyond its 15th.
			isLost := "$3 < $4"
			if c.Args[0].Type.Decimal.IsRounded {
				isLost += " AND $1 = 0 AND abs($2) < 1000000000000000000"
			}
			const total = "CAST(CAST(CAST($1 AS VARCHAR) || repeat('0', $3) AS HUGEINT) + $2 // CAST('1' || repeat('0', 28 - $3) AS HUGEINT) AS VARCHAR) || " +
				"repeat('0', $4 - $3)"
			return placePoint(Expand(Check(isLost, errOverflow.Code, errOverflow.Message, total), w...), w[3])
		}, whole, Expand("$2 % "+unit, v...),
			fmt.Sprintf("least(%s, %d, greatest(%d - strlen(CAST(abs(%s) AS VARCHAR)), 0))", v[2], maxScale, types.MaxDigits, whole), v[2])
	}, wholes, fractions, c.Aggregate("max", scaleOf))
}

// counted returns the number of rows whose first argument is not NULL.
func (c *Call) counted() Value {
	sql, _ := count(c) // It reports through c.
	return Value{SQL: sql, Type: types.Int8}
}

func average(c *Call) (string, error) { return c.Return(c.Apply("/", c.sum(), c.counted())) }

func joinTexts(c *Call) (string, error) {
	if separator := c.Args[1]; separator.Constant != nil && len(*separator.Constant) <= maxQuotedBytes {
		return c.Aggregate("string_agg", "$1", Quote(*separator.Constant)), nil
	}

	// Each row has its own separator.
	return joinParts(c.Aggregate("list", "CASE WHEN $1 IS NOT NULL THEN [coalesce($2, ''), $1] END")), nil
}

// joinBytes joins the digits of the bytes, since DuckDB joins only texts.
func joinBytes(c *Call) (string, error) {
	parts := c.Aggregate("list", "CASE WHEN $1 IS NOT NULL THEN [coalesce(hex($2), ''), hex($1)] END")
	return "unhex(" + joinParts(parts) + ")", nil
}

// joinParts joins a list of pairs, each of a separator and a text. The first pair loses its separator.
func joinParts(parts string) string {
	return Expand("CASE WHEN list_count($1) > 0 THEN array_to_string(flatten($1)[2:], '') END", parts)
}

// sortedValues lists those of WITHIN GROUP without NULLs. It is NULL if there are none.
func (c *Call) sortedValues() string {
	subject := c.Args[len(c.Args)-1]
	clauses := c.Clauses
	clauses.Filter = cmp.Or(clauses.Filter, "true") + " AND " + subject.SQL + " IS NOT NULL"
	return clauses.call("list", subject.SQL)
}

// runStarts lists where each run of equal values begins. A lambda that indexed the list would copy it for each element.
func runStarts(list string) string {
	const starts = "list_transform(list_zip($1, list_concat($1[:1], $1), true), " +
		"lambda pair, i: CASE WHEN i = 1 OR pair[1] IS DISTINCT FROM pair[2] THEN i END)"
	return Expand("list_filter("+starts+", lambda start: start IS NOT NULL)", list)
}

// mode takes the first of the longest runs of equal values.
func mode(c *Call) (string, error) {
	return Let(func(list ...string) string {
		return Let(func(keys ...string) string {
			runs := Expand("list_zip($1, list_append($1[2:], len($2) + 1))", runStarts(keys[0]), keys[0])
			return "list_extract(" + list[0] + ", -list_max(list_transform(" + runs + ", lambda run: [run[2] - run[1], -run[1]]))[2])"
		}, Each(list[0], func(value string) string { return c.key(Value{SQL: value, Type: c.Result}) }))
	}, c.sortedValues()), nil
}

func percentile(isContinuous bool) Emitter {
	return func(c *Call) (string, error) {
		at := func(list, fraction string) string {
			value := Expand("$1[greatest(CAST(ceil($2 * len($1)) AS BIGINT), 1)]", list, fraction)
			if isContinuous {
				value = c.interpolate(list, Expand("$2 * (len($1) - 1)", list, fraction))
			}
			return Check("NOT "+fraction+" BETWEEN 0 AND 1", sqlstate.NumericValueOutOfRange, "a percentile must be between 0 and 1",
				"CASE WHEN "+fraction+" IS NOT NULL THEN "+value+" END")
		}

		return Let(func(v ...string) string {
			if c.Args[0].Type.Element == nil {
				return at(v[0], v[1])
			}
			return "CASE WHEN " + v[0] + " IS NOT NULL THEN " + Each(v[1], func(fraction string) string { return at(v[0], fraction) }) + " END"
		}, c.sortedValues(), c.Args[0].SQL), nil
	}
}

// interpolate returns the value at a position in a list, which counts from 0 and may have a fraction.
func (c *Call) interpolate(list, position string) string {
	t := c.Args[1].Type.Unmodified()
	return Let(func(v ...string) string {
		low := Value{SQL: v[0], Type: t}
		step := c.Apply("*", c.Apply("-", Value{SQL: v[1], Type: t}, low), Value{SQL: v[2], Type: types.Float8})
		return fmt.Sprintf("CASE WHEN %s = 0 THEN %s ELSE %s END", v[2], low.SQL, c.Apply("+", low, step).SQL)
	},
		Expand("$1[CAST(floor($2) AS BIGINT) + 1]", list, position),
		Expand("$1[CAST(ceil($2) AS BIGINT) + 1]", list, position),
		Expand("$1 - floor($1)", position))
}

func windowFunctions() (entries []Entry) {
	for _, name := range []string{"lag", "lead"} {
		entries = append(entries,
			Entry{"window " + name + "(anyelement) anyelement", aggregate(name)},
			Entry{"window " + name + "(anyelement, int4) anyelement", aggregate(name)},
			Entry{"window " + name + "(anyelement, int4, anyelement) anyelement", aggregate(name)})
	}

	positive := func(argument string, code sqlstate.Code) string {
		return Check(argument+" <= 0", code, "the argument of a window function must be greater than zero", argument)
	}
	return append(entries, []Entry{
		{"window row_number() int8", aggregate("row_number")},
		{"window rank() int8", aggregate("rank")},
		{"window dense_rank() int8", aggregate("dense_rank")},
		{"window percent_rank() float8", aggregate("percent_rank")},
		{"window cume_dist() float8", aggregate("cume_dist")},
		{"window first_value(anyelement) anyelement", aggregate("first_value")},
		{"window last_value(anyelement) anyelement", aggregate("last_value")},
		{"window ntile(int4) int4", func(c *Call) (string, error) {
			_, err := c.ConstantArg(0, "count") // PostgreSQL takes that of a partition's first row, and DuckDB each row's own.
			return c.toResult(c.Aggregate("ntile", positive("$1", "22014"))), err
		}},
		{"window nth_value(anyelement, int4) anyelement", func(c *Call) (string, error) {
			return c.Aggregate("nth_value", "$1", positive("$2", "22016")), nil
		}},
	}...)
}
