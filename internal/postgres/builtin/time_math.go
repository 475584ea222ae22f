package builtin

import (
	"fmt"
	"slices"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

func init() {
	register(timeArithmetic)
	register(timeMakers)
}

func timeArithmetic() []Entry {
	addTime := SQL(timestampOf("$1", "epoch_us($2)"))
	forward := SQL("$1 + to_microseconds(" + partsOf("$2").micros + ")")
	return slices.Concat(
		forEach("timestamp timestamptz",
			Entry{"+(T, interval) T", addInterval(false)},
			Entry{"+(interval, T) T", swapped(addInterval(false))},
			Entry{"-(T, interval) T", addInterval(true)},
			Entry{"age(T, T) interval", age},
			Entry{"age(T) interval", func(c *Call) (string, error) {
				return c.Return(c.Apply("age", c.keep(c.Literal("today", c.Args[0].Type)), c.Args[0]))
			}},
			Entry{"date_bin(interval, T, T) T", dateBin},
			Entry{"set generate_series(T, T, interval) T", timeSeries},
		),
		forEach("time timestamp timestamptz",
			Entry{"nullable overlaps(T, T, T, T) bool", overlaps},
			Entry{"nullable overlaps(T, interval, T, interval) bool", overlaps},
			Entry{"nullable overlaps(T, T, T, interval) bool", overlaps},
			Entry{"nullable overlaps(T, interval, T, T) bool", overlaps},
		),
		forEach("date timestamp timestamptz", Entry{"isfinite(T) bool", SQL("isfinite($1)")}),
		[]Entry{
			{"+(date, int4) date", addDays("+")},
			{"+(int4, date) date", swapped(addDays("+"))},
			{"-(date, int4) date", addDays("-")},
			{"-(date, date) int4", exactly(checkFinite("subtract infinite dates", "$1 - $2"))},
			{"+(date, interval) timestamp", addInterval(false)},
			{"+(interval, date) timestamp", swapped(addInterval(false))},
			{"-(date, interval) timestamp", addInterval(true)},
			{"+(date, time) timestamp", addTime},
			{"+(time, date) timestamp", swapped(addTime)},

			{"+(time, interval) time", forward},
			{"+(interval, time) time", swapped(forward)},
			{"-(time, interval) time", SQL("$1 - to_microseconds(" + partsOf("$2").micros + ")")},
			{"-(time, time) interval", SQL("to_microseconds(epoch_us($1) - epoch_us($2))")},

			{"-(timestamp, timestamp) interval", SQL("$1 - $2")},
			{"-(timestamptz, timestamptz) interval", func(c *Call) (string, error) {
				return utc.local(c.Args[0].SQL) + " - " + utc.local(c.Args[1].SQL), nil
			}},

			{"timezone(text, timestamp) timestamptz", atZone},
			{"timezone(text, timestamptz) timestamp", atZone},
			{"timezone(interval, timestamp) timestamptz", atOffset},
			{"timezone(interval, timestamptz) timestamp", atOffset},
		})
}

func timeMakers() []Entry {
	transactionStart := func(c *Call) (string, error) { return timestamptzAt(c.now()), nil }
	statementStart := func(c *Call) (string, error) {
		c.IsVolatile = true
		return timestamptzAt(c.StatementStart), nil
	}
	return []Entry{
		{"now() timestamptz", transactionStart},
		{"transaction_timestamp() timestamptz", transactionStart},
		{"statement_timestamp() timestamptz", statementStart},
		{"clock_timestamp() timestamptz", statementStart},

		{"make_date(int4, int4, int4) date", func(c *Call) (string, error) {
			return makeDate(c.Args[0].SQL, c.Args[1].SQL, c.Args[2].SQL), nil
		}},
		{"make_time(int4, int4, float8) time", func(c *Call) (string, error) { return timeOfDay(makeClock(c.Args)), nil }},
		{"make_timestamp(int4, int4, int4, int4, int4, float8) timestamp", makeTimestamp},
		{"make_timestamptz(int4, int4, int4, int4, int4, float8) timestamptz", makeTimestamp},
		{"make_timestamptz(int4, int4, int4, int4, int4, float8, text) timestamptz", makeTimestamp},
		{"to_timestamp(float8) timestamptz", SQL(`CASE WHEN isinf($1)
			THEN CAST(CASE WHEN $1 > 0 THEN 'infinity' ELSE '-infinity' END AS TIMESTAMPTZ)
			ELSE ` + checkRange("$1 < -210866803200", "make_timestamptz(CAST(($1 - 946684800) * 1e6 AS BIGINT) + "+postgresEpoch+")") + ` END`)},
	}
}

// swapped returns the emitter for an operator whose operands are the other way round.
func swapped(emit Emitter) Emitter {
	return func(c *Call) (string, error) {
		slices.Reverse(c.Args)
		return emit(c)
	}
}

func checkFinite(action, body string) string {
	return Check("(isinf($1) OR isinf($2)) AND $1 IS NOT NULL AND $2 IS NOT NULL", sqlstate.DatetimeFieldOverflow, "cannot "+action, body)
}

func checkRange(isOutside, body string) string {
	return Check(isOutside, sqlstate.DatetimeFieldOverflow, "date or timestamp out of range", body)
}

// inRange fails for a date or a timestamp before PostgreSQL's first day. DuckDB fails for those that are too late.
func inRange(moment string) string {
	return Expand(checkRange("epoch_us($1) < -210866803200000000", "$1"), moment)
}

// nearDays bounds the constant shifts whose results need no check, since no value is that close to the first day.
const nearDays = 36_500

func addDays(operator string) Emitter {
	return func(c *Call) (string, error) {
		sum := c.Expand("$1 " + operator + " $2")
		if days, isConstant := c.Args[1].Int(); isConstant && max(days, -days) < nearDays {
			return sum, nil
		}
		return inRange(sum), nil
	}
}

func addInterval(subtracts bool) Emitter {
	return func(c *Call) (string, error) {
		moment := c.As(c.Args[0], c.Result)
		shift := func(moment Value, by intervalParts) string {
			if subtracts {
				by = by.negated()
			}
			return c.shift(moment, by)
		}

		s, isConstant := c.Args[1].span()
		if isConstant && max(s.months, -s.months)*31+max(s.days, -s.days)+max(s.micros, -s.micros)/microsPerDay < nearDays {
			return shift(moment, s.parts()), nil
		}
		return inRange(Let(func(v ...string) string {
			return fmt.Sprintf("CASE WHEN %s IS NOT NULL THEN %s END", v[1], shift(Value{SQL: v[0], Type: moment.Type}, partsOf(v[1])))
		}, moment.SQL, c.Args[1].SQL)), nil
	}
}

// shift adds months and then days by the calendar, and then the time that passes.
func (e *Env) shift(moment Value, by intervalParts) string {
	steps := [][2]string{
		// With the operator, DuckDB would take a month for the same step as 30 days.
		{by.months, "add($1, to_months(CAST($2 AS INTEGER)))"},
		{by.days, "$1 + to_days(CAST($2 AS INTEGER))"},
	}
	steps = slices.DeleteFunc(steps, func(step [2]string) bool { return step[0] == "0" })

	z := e.zone()
	sql := moment.SQL
	if moment.Type.Is(types.Timestamp) || (z.isFixed && len(steps) > 0) {
		sql = e.local(moment)
		for _, step := range steps {
			sql = Expand(step[1], sql, step[0])
		}
		if by.micros != "0" {
			sql = Expand("$1 + to_microseconds($2)", sql, by.micros)
		}
		if moment.Type.Is(types.Timestamp) {
			return sql
		}
		return z.absolute(sql)
	}

	// A repeated time changes on the way to the clocks and back, so a step of nothing must be skipped.
	for _, step := range steps {
		sql = Expand("CASE WHEN $2 = 0 THEN $1 ELSE "+z.absolute(Expand(step[1], z.local("$1"), "$2"))+" END", sql, step[0])
	}
	if by.micros == "0" {
		return sql
	}
	return Expand("coalesce(make_timestamptz(epoch_us($1) + $2), $1)", sql, by.micros)
}

// age subtracts field by field. It borrows the days of the earlier moment's month.
func age(c *Call) (string, error) {
	const (
		clock  = "(epoch_us(CAST($1 AS TIME)) - epoch_us(CAST($2 AS TIME)))"
		days   = "(day($1) - day($2) - CAST(" + clock + " < 0 AS INTEGER))"
		months = "12 * (year($1) - year($2)) + month($1) - month($2) - CAST(" + days + " < 0 AS INTEGER)"
	)
	difference := intervalParts{
		months, days + " + CASE WHEN " + days + " < 0 THEN day(last_day($2)) ELSE 0 END", "(" + clock + " + 86400000000) % 86400000000",
	}.interval()

	return Let(func(v ...string) string {
		later := c.local(Value{SQL: Expand("greatest($1, $2)", v...), Type: c.Args[0].Type})
		earlier := c.local(Value{SQL: Expand("least($1, $2)", v...), Type: c.Args[0].Type})
		signed := Expand("CASE WHEN $1 < $2 THEN -$3 WHEN $1 >= $2 THEN $3 END", v[0], v[1], Expand(difference, later, earlier))
		return Expand(checkFinite("compute the age of an infinite timestamp", "$3"), v[0], v[1], signed)
	}, sqlOf(c.Args)...), nil
}

func dateBin(c *Call) (string, error) {
	maker := "make_" + c.Result.Name
	stride := partsOf("$1")
	checked := c.Expand(Check(stride.months+" <> 0", sqlstate.FeatureNotSupported, "the stride of date_bin cannot have months or years",
		Check(stride.length()+" <= 0", sqlstate.DatetimeFieldOverflow, "stride must be greater than zero",
			"CAST("+stride.length()+" AS BIGINT)")))

	s, _ := c.Args[0].span()
	if isPositive := min(s.days, s.micros) >= 0 && s != (span{}); isPositive && s.months == 0 && s.days < nearDays {
		checked = fmt.Sprintf("(%d + %d)", s.days*microsPerDay, s.micros)
	}

	const binned = "epoch_us($2) - ((epoch_us($2) - epoch_us($3)) % $1 + $1) % $1"
	return Expand("CASE WHEN isinf($2) AND $1 IS NOT NULL AND $3 IS NOT NULL THEN $2 ELSE "+
		checkRange("isinf($3) AND $2 IS NOT NULL AND $1 IS NOT NULL", maker+"("+binned+")")+" END", checked, c.Args[1].SQL, c.Args[2].SQL), nil
}

// timeSeries adds the step again and again, as DuckDB does too.
func timeSeries(c *Call) (string, error) {
	return Let(func(v ...string) string {
		step := partsOf(v[2])
		plain := func(z zone) string {
			return Each(fmt.Sprintf("generate_series(%s, %s, %s)", z.local(v[0]), z.local(v[1]), v[2]), z.absolute)
		}

		var series string
		switch z := c.zone(); {
		case c.Result.Is(types.Timestamp):
			series = Expand("generate_series($1, $2, $3)", v...)
		case z.isFixed:
			series = plain(z)
		default:
			series = fmt.Sprintf("CASE WHEN %s = 0 AND %s = 0 THEN %s ELSE %s END", step.months, step.days, plain(utc), c.calendarSeries(v...))
		}
		return Expand("CASE WHEN $1 IS NOT NULL AND $2 IS NOT NULL AND $3 IS NOT NULL THEN $4 END",
			v[0], v[1], v[2], "("+checkStep(step.length(), series)+")")
	}, sqlOf(c.Args)...), nil
}

// calendarSeries has steps of days or months in a zone whose clocks change. DuckDB's own series may take the other of
// two times that the clocks repeat, so each element is computed again from the one before it. That mends the series
// unless the step also has hours, which carry the difference on.
func (c *Call) calendarSeries(v ...string) string {
	step := partsOf(v[2])
	rough := Expand("generate_series($1, $2 + to_microseconds(sign($4) * 7200000000), $3)", v[0], v[1], v[2], step.length())
	return Let(func(r ...string) string {
		next := Each(r[0], func(previous string) string { return c.shift(Value{SQL: previous, Type: types.Timestamptz}, step) })
		checked := Expand(Check("$3 <> 0 AND $1[2:] <> $2[:-2]", sqlstate.FeatureNotSupported,
			"korvet does not support this series across a change of the clocks", "$2"), r[0], next, step.micros)
		return Expand("list_filter(list_prepend($1, $4), lambda moment: CASE WHEN $3 > 0 THEN moment <= $2 ELSE moment >= $2 END)",
			v[0], v[1], step.length(), checked)
	}, rough)
}

// overlaps follows the standard: a period without one end begins at the other, and may end at any later time.
func overlaps(c *Call) (string, error) {
	for _, end := range []int{1, 3} {
		if c.Args[end].Type.Is(types.Interval) {
			c.Args[end] = c.Apply("+", c.Args[end-1], c.Args[end])
		}
	}

	const firstEnd, secondEnd = "CASE WHEN $1 <= $2 THEN $2 WHEN $1 > $2 THEN $1 END", "CASE WHEN $3 <= $4 THEN $4 WHEN $3 > $4 THEN $3 END"
	return c.Expand(`CASE
		WHEN least($1, $2) > least($3, $4) THEN least($1, $2) < ` + secondEnd + ` OR CASE WHEN ` + firstEnd + ` IS NOT NULL THEN false END
		WHEN least($1, $2) < least($3, $4) THEN least($3, $4) < ` + firstEnd + ` OR CASE WHEN ` + secondEnd + ` IS NOT NULL THEN false END
		WHEN $1 IS NOT NULL AND $2 IS NOT NULL AND $3 IS NOT NULL AND $4 IS NOT NULL THEN true END`), nil
}

func atZone(c *Call) (string, error) {
	z, err := c.zoneArg(c.Args[0])
	if c.Result.Is(types.Timestamp) {
		return z.local(c.Args[1].SQL), err
	}
	return z.absolute(c.Args[1].SQL), err
}

func atOffset(c *Call) (string, error) {
	p := partsOf("$1")
	offset := c.Expand(Check(p.months+" <> 0 OR day($1) <> 0", sqlstate.InvalidParameterValue,
		"an interval as a time zone must not include months or days", "to_microseconds("+p.micros+" // 1000000 * 1000000)"))
	if c.Result.Is(types.Timestamp) {
		return utc.local(c.Args[1].SQL) + " + " + offset, nil
	}
	return utc.absolute("(" + c.Args[1].SQL + " - " + offset + ")"), nil
}

// makeClock returns the microseconds for hours, minutes and seconds.
func makeClock(args []Value) string {
	const micros = "(3600000000 * $1 + 60000000 * CAST($2 AS BIGINT) + CAST($3 * 1e6 AS BIGINT))"
	isOutside := fmt.Sprintf("%s IS NOT NULL AND ($1 < 0 OR $2 NOT BETWEEN 0 AND 59 OR $3 NOT BETWEEN 0 AND 60 OR %[1]s > %d)",
		micros, microsPerDay)
	return Expand(checkFields(isOutside, micros), sqlOf(args)...)
}

func makeTimestamp(c *Call) (string, error) {
	local := timestampOf(makeDate(c.Args[0].SQL, c.Args[1].SQL, c.Args[2].SQL), makeClock(c.Args[3:6]))
	if c.Result.Is(types.Timestamp) {
		return local, nil
	}
	if len(c.Args) == 6 {
		return c.zone().absolute(local), nil
	}

	// An offset counts eastward here, as it does in a timestamp's text.
	name := c.Args[6]
	if name.Constant == nil {
		z, err := c.zoneArg(name)
		return z.absolute(local), err
	}
	if *name.Constant == "" || (*name.Constant)[0] >= '0' && (*name.Constant)[0] <= '9' {
		return "", sqlstate.New(sqlstate.InvalidParameterValue, "time zone %.200q not recognized", *name.Constant)
	}
	location, err := c.readZone(*name.Constant)
	if err != nil {
		return "", err
	}
	return zoneOf(location).absolute(local), nil
}
