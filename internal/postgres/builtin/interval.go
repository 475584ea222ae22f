package builtin

import (
	"fmt"
	"strings"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
)

func init() { register(intervals) }

// intervalParts has SQL for the three numbers of an interval.
// Entries compute with these, since DuckDB cannot tell '1 month' from '30 days'. See intervalConstant.
type intervalParts struct{ months, days, micros string }

// partsOf repeats its argument, which must be a name of Let or a placeholder.
func partsOf(interval string) intervalParts {
	return intervalParts{
		months: fmt.Sprintf("(12 * year(%s) + month(%[1]s))", interval),
		days:   fmt.Sprintf("day(%s)", interval),
		micros: fmt.Sprintf("(3600000000 * hour(%s) + 60000000 * minute(%[1]s) + microsecond(%[1]s))", interval),
	}
}

func (p intervalParts) interval() string {
	var terms []string
	for _, term := range [][2]string{
		{"to_months(CAST(%s AS INTEGER))", p.months}, {"to_days(CAST(%s AS INTEGER))", p.days}, {"to_microseconds(CAST(%s AS BIGINT))", p.micros},
	} {
		if term[1] != "0" {
			terms = append(terms, fmt.Sprintf(term[0], term[1]))
		}
	}
	if terms == nil {
		return "to_days(0)"
	}
	return "(" + strings.Join(terms, " + ") + ")"
}

func (p intervalParts) negated() intervalParts {
	negate := func(n string) string {
		if n == "0" {
			return n
		}
		return "(-(" + n + "))"
	}
	return intervalParts{negate(p.months), negate(p.days), negate(p.micros)}
}

// length returns the microseconds by which intervals are compared, with 30 days in a month.
func (p intervalParts) length() string {
	return fmt.Sprintf("(CAST(30 * CAST(%s AS BIGINT) + %s AS HUGEINT) * %d + %s)", p.months, p.days, microsPerDay, p.micros)
}

func intervalKey(v Value) string {
	if s, isConstant := v.span(); isConstant {
		return s.parts().length()
	}
	return Expand(partsOf("$1").length(), v.SQL)
}

func intervals() []Entry {
	a, b := partsOf("$1"), partsOf("$2")
	sum := func(operator string) Emitter {
		return SQL(intervalParts{a.months + operator + b.months, a.days + operator + b.days, a.micros + operator + b.micros}.interval())
	}

	return append([]Entry{
		{"+(interval, interval) interval", sum(" + ")},
		{"-(interval, interval) interval", sum(" - ")},
		{"-(interval) interval", SQL(a.negated().interval())},
		{"*(interval, float8) interval", multiplyInterval},
		{"*(float8, interval) interval", swapped(multiplyInterval)},
		{"/(interval, float8) interval", func(c *Call) (string, error) {
			return Let(func(v ...string) string {
				return checkDivisor(Expand("$2 = 0 AND $1 IS NOT NULL", v...), scaleInterval(v[0], "/", v[1]))
			}, sqlOf(c.Args)...), nil
		}},

		{"justify_hours(interval) interval", SQL(intervalParts{
			a.months, fmt.Sprint(a.withoutMonths().length(), " // ", microsPerDay), fmt.Sprint(a.withoutMonths().length(), " % ", microsPerDay),
		}.interval())},
		{"justify_days(interval) interval", SQL(intervalParts{
			"(30 * " + a.months + " + day($1)) // 30", "(30 * " + a.months + " + day($1)) % 30", a.micros,
		}.interval())},
		{"justify_interval(interval) interval", func(c *Call) (string, error) {
			return Expand(intervalParts{
				fmt.Sprint("$1 // ", 30*microsPerDay), fmt.Sprint("$1 // ", microsPerDay, " % 30"), fmt.Sprint("$1 % ", microsPerDay),
			}.interval(), c.Expand(a.length())), nil
		}},
		{"isfinite(interval) bool", strictly("true")},
	}, optional(7, "make_interval(int4, int4, int4, int4, int4, int4, float8) interval", makeInterval)...)
}

func (p intervalParts) withoutMonths() intervalParts { return intervalParts{"0", p.days, p.micros} }

func makeInterval(c *Call) (string, error) {
	args := append(sqlOf(c.Args), "0", "0", "0", "0", "0", "0", "0")
	micros := "3600000000 * $5 + 60000000 * CAST($6 AS BIGINT) + CAST($7 * 1e6 AS BIGINT)"
	return Expand(intervalParts{"12 * $1 + $2", "7 * $3 + $4", micros}.interval(), args...), nil
}

// multiplyInterval has a faster way for a constant and a whole number, as in n * INTERVAL '1 day'.
func multiplyInterval(c *Call) (string, error) {
	s, isConstant := c.Args[0].span()
	if !isConstant {
		return scaleInterval(c.Args[0].SQL, "*", c.Args[1].SQL), nil
	}

	times := func(n int64) string { return fmt.Sprintf("%d * $1", n) }
	return Let(func(factor ...string) string {
		whole := intervalParts{times(s.months), times(s.days), times(s.micros)}.interval()
		return Expand("CASE WHEN $1 = trunc($1) THEN "+whole+" ELSE $2 END", factor[0], scaleParts(s.parts(), "NULL", "*", factor[0]))
	}, c.Args[1].SQL), nil
}

// scaleInterval multiplies or divides. The fraction of the months becomes days, and that of the days becomes seconds.
// Both are first rounded to six digits.
func scaleInterval(interval, operator, factor string) string {
	return scaleParts(partsOf("$1"), interval, operator, factor)
}

// scaleParts takes parts that are numbers, or templates of the interval.
func scaleParts(p intervalParts, interval, operator, factor string) string {
	scaled := Expand(fmt.Sprintf("[%s %s $2, %s %[2]s $2, %[4]s %[2]s $2]", p.months, operator, p.days, p.micros), interval, factor)
	return Let(func(v ...string) string {
		return Let(func(days ...string) string {
			seconds := Expand("CAST(($1[2] - trunc($1[2]) + $2 - trunc($2)) * 86400 * 1e6 AS BIGINT) / 1e6", v[0], days[0])
			return Expand(intervalParts{
				"trunc($1[1])", "trunc($1[2]) + trunc($2) + trunc($3 / 86400)", "$1[3] + ($3 - trunc($3 / 86400) * 86400) * 1e6",
			}.interval(), v[0], days[0], seconds)
		}, Expand("CAST(($1[1] - trunc($1[1])) * 30 * 1e6 AS BIGINT) / 1e6", v[0]))
	}, scaled)
}

// truncatedInterval returns a template that drops the parts of an interval that are smaller than a unit.
func truncatedInterval(unit string) (template string, ok bool) {
	length, ok := unitLengths[unit]
	if unit == "quarter" {
		length, ok = span{months: 3}, true
	}

	p := partsOf("$1")
	switch {
	case length.months > 0:
		p = intervalParts{fmt.Sprintf("%s // %d * %[2]d", p.months, length.months), "0", "0"}
	case length.days > 0:
		p.micros = "0"
	default:
		p.micros = fmt.Sprintf("%s // %d * %[2]d", p.micros, length.micros)
	}
	return p.interval(), ok && unit != "week"
}

func modifyInterval(c *Call) (string, error) {
	if field := lastField(c.Result.Modifier); field != "second" {
		template, _ := truncatedInterval(field)
		return c.Expand(template), nil
	}

	p := partsOf("$1")
	p.micros = roundMicros(p.micros, c.Result.Modifier&0xFFFF)
	return c.Expand(p.interval()), nil
}

// roundMicros rounds half away from zero to some digits of a second. It repeats its argument.
func roundMicros(micros string, digits int32) string {
	step := precisionStep(digits)
	return fmt.Sprintf("(%s + sign(%[1]s) * CAST(%d AS BIGINT)) // %d * %[3]d", micros, step/2, step)
}

// printInterval writes the style postgres, in which a positive field that follows a negative one has a plus sign.
func printInterval(c *Call) (string, error) {
	if c.IntervalStyle != "" && c.IntervalStyle != "postgres" {
		return "", Unsupported("an interval as text in the style %s", c.IntervalStyle)
	}

	field := func(n, previous, unit string) string {
		return fmt.Sprintf(`CASE WHEN %s <> 0 THEN CASE WHEN %s < 0 AND %[1]s > 0 THEN '+' ELSE '' END || %[1]s ||
			CASE WHEN %[1]s = 1 THEN ' %[3]s' ELSE ' %[3]ss' END END`, n, previous, unit)
	}
	p := partsOf("$1")
	clock := `CASE WHEN $2 <> 0 OR ` + p.months + ` = 0 AND day($1) = 0 THEN
		CASE WHEN $2 < 0 THEN '-' WHEN coalesce(nullif(day($1), 0), ` + p.months + `) < 0 THEN '+' ELSE '' END ||
		printf('%02d:%02d:%02d', abs(hour($1)), abs(minute($1)), abs(second($1))) || rtrim(printf('.%06d', abs($2 % 1000000)), '.0') END`
	fields := []string{field("year($1)", "0", "year"), field("month($1)", "0", "mon"), field("day($1)", p.months, "day"), clock}

	return Let(func(v ...string) string {
		return Expand("nullif(concat_ws(' ', "+strings.Join(fields, ", ")+"), '')", v[0], Expand(p.micros, v[0]))
	}, c.Args[0].SQL), nil
}

// parseInterval reads PostgreSQL's own text, numbers with units from the largest to the smallest, and ISO 8601.
func parseInterval(c *Call) (string, error) {
	const whole, decimal = `[-+]?\d{1,9}`, `[-+]?\d{1,15}(?:\.\d+)?`
	units := []string{"year", "month", "week", "day", "hour", "minute", "second", "millisecond", "microsecond"}
	pattern := `^(?i)\s*`
	for i, unit := range units {
		number := decimal
		if i < 3 {
			number = whole
		}
		for _, line := range unitSpellings {
			if strings.HasPrefix(line, unit+" ") {
				pattern += `(?:(` + number + `) *(?:` + strings.ReplaceAll(line, " ", "|") + `)(?:\s+|$))?`
			}
		}
	}
	pattern += `(?:([-+]?)(\d{1,9}):([0-5]?\d)(?::([0-5]?\d(?:\.\d{1,6})?))?\s*)?$`

	iso := `'^P(?:(-?\d+Y))?(?:(-?\d+)(M))?(?:(-?\d+W))?(?:(-?\d+D))?(?:T(?:(-?\d+H))?(?:(-?\d+M))?(?:(-?[\d.]+S))?)?$'`
	plain := `CASE WHEN starts_with($1, 'P') THEN replace(regexp_replace($1, ` + iso + `, '\1 \2\3on \4 \5 \6 \7 \8'), ' on', '')
		ELSE regexp_replace($1, '^\s*(` + decimal + `)\s*$', '\1 s') END`

	count := func(name string) string {
		return "CAST(coalesce(nullif(split_part($1['" + name + "'], '.', 1), ''), '0') AS BIGINT)"
	}
	fraction := func(name string, micros int64) string {
		return fmt.Sprintf(`CASE WHEN contains($1['%s'], '.') THEN
			CAST(ceil(CAST('0.' || split_part($1['%[1]s'], '.', 2) AS DOUBLE) * %d - 0.5e0) AS BIGINT)
			* CASE WHEN starts_with($1['%[1]s'], '-') THEN -1 ELSE 1 END ELSE 0 END`, name, micros)
	}
	micros := fmt.Sprintf(`CASE WHEN $1['sign'] = '-' THEN -1 ELSE 1 END * (3600000000 * %s + 60000000 * %s + 1000000 * %s + %s) + %s`,
		count("h"), count("m"), count("s"), fraction("s", microsPerSecond), fraction("day", microsPerDay))
	for _, unit := range units[4:] {
		micros += fmt.Sprintf(" + %d * %s + %s", unitLengths[unit].micros, count(unit), fraction(unit, unitLengths[unit].micros))
	}
	sum := intervalParts{"12 * " + count("year") + " + " + count("month"), "7 * " + count("week") + " + " + count("day"), micros}

	const small = `$1['millisecond'] || $1['microsecond']`
	const clock = `$1['hour'] || $1['minute'] || $1['second'] || ` + small
	isOther := `$1['year'] || $1['month'] || $1['week'] || $1['day'] || $1['h'] || ` + clock + ` = '' OR
		$1['h'] <> '' AND ` + clock + ` <> '' OR contains($1['second'], '.') AND ` + small + ` <> ''`
	names := "['" + strings.Join(units, "', '") + "', 'sign', 'h', 'm', 's']"
	return Let(func(v ...string) string {
		checked := CheckWith(isOther, sqlstate.InvalidDatetimeFormat, invalidTextSQL(c.Result, "$2"), sum.interval())
		parts := "regexp_extract(" + Expand(plain, v[0]) + ", '" + pattern + "', " + names + ")"
		return Expand("CASE WHEN $2 IS NOT NULL THEN "+checked+" END", parts, v[0])
	}, c.Args[0].SQL), nil
}
