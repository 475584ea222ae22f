package builtin

import (
	"fmt"
	"slices"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

// This file has the conversions of dates and times.

func init() { registerTypes(timeBehaviors, timeCasts) }

func timeBehaviors() map[string]behavior {
	return map[string]behavior{
		"date":        {read: readTime(types.Date), parse: parseMoment, print: printMoment},
		"time":        {read: readTime(types.Time), parse: parseTime, print: SQL("CAST($1 AS VARCHAR)"), modify: modifyTime},
		"timestamp":   {read: readTime(types.Timestamp), parse: parseMoment, print: printMoment, modify: modifyTimestamp("make_timestamp")},
		"timestamptz": {read: readTime(types.Timestamptz), parse: parseMoment, print: printMoment, modify: modifyTimestamp("make_timestamptz")},
		"interval": {
			read: func(e *Env, text string) (string, error) {
				s, err := readSpan(text, -1)
				return e.intervalConstant(s), err
			},
			parse:  parseInterval,
			print:  printInterval,
			modify: modifyInterval,
			key:    intervalKey,
		},
	}
}

func timeCasts() []CastEntry {
	const toTime = "CASE WHEN isfinite($1) THEN CAST($1 AS TIME) END"
	return []CastEntry{
		{"date", "timestamp", Implicit, SQL("CAST($1 AS TIMESTAMP)")},
		{"date timestamp", "timestamptz", Implicit, func(c *Call) (string, error) {
			return c.zone().absolute(c.Expand("CAST($1 AS TIMESTAMP)")), nil
		}},
		{"timestamp timestamptz", "date", Assignment, onLocal("CAST($1 AS DATE)")},
		{"timestamp timestamptz", "time", Assignment, onLocal(toTime)},
		{"timestamptz", "timestamp", Assignment, onLocal("$1")},
		{"time", "interval", Implicit, SQL("to_microseconds(epoch_us($1))")},
		{"interval", "time", Assignment, SQL("TIME '00:00:00' + to_microseconds(" + partsOf("$1").micros + ")")},
	}
}

// local returns a timestamptz as the session's clocks show it, and any other value as it is.
func (e *Env) local(v Value) string {
	if v.Type.Is(types.Timestamptz) {
		return e.zone().local(v.SQL)
	}
	return v.SQL
}

func onLocal(template string) Emitter {
	return func(c *Call) (string, error) { return Expand(template, c.local(c.Args[0])), nil }
}

// timestampOf adds some microseconds to a date's midnight.
func timestampOf(date, micros string) string {
	return "(CAST(" + date + " AS TIMESTAMP) + to_microseconds(" + micros + "))"
}

// timeOfDay returns the time for some microseconds since midnight, up to 24:00.
func timeOfDay(micros string) string {
	return Expand(fmt.Sprintf("CASE WHEN $1 = %d THEN TIME '24:00:00' ELSE TIME '00:00:00' + to_microseconds($1) END", microsPerDay), micros)
}

func modifyTime(c *Call) (string, error) {
	return timeOfDay(c.Expand(roundMicros("epoch_us($1)", c.Result.Modifier))), nil
}

// postgresEpoch is the start of the year 2000, away from which PostgreSQL rounds.
const postgresEpoch = "946684800000000"

func modifyTimestamp(maker string) Emitter {
	return func(c *Call) (string, error) {
		micros := roundMicros("(epoch_us($1) - "+postgresEpoch+")", c.Result.Modifier)
		return c.Expand("coalesce(" + maker + "(" + micros + " + " + postgresEpoch + "), $1)"), nil
	}
}

// printMoment mends DuckDB's text, which has the era after the date.
func printMoment(c *Call) (string, error) {
	return Let(func(v ...string) string {
		text := "CAST(" + c.local(Value{SQL: v[0], Type: c.Args[0].Type}) + " AS VARCHAR)"
		if c.Args[0].Type.Is(types.Timestamptz) {
			text += " || coalesce(" + printOffset(c.zone().offsetAt(v[0]), true) + ", '')"
		}
		return Expand(`CASE WHEN contains($1, '(') THEN replace($1, ' (BC)', '') || ' BC' ELSE $1 END`, "("+text+")")
	}, c.Args[0].SQL), nil
}

// printOffset returns a text such as +01 or -03:30.
func printOffset(seconds string, hasSeconds bool) string {
	template := `CASE WHEN $1 < 0 THEN '-' ELSE '+' END || printf('%02d', abs($1) // 3600) ||
		CASE WHEN $1 % 3600 = 0 THEN '' ELSE printf(':%02d', abs($1) // 60 % 60) END`
	if hasSeconds {
		template += ` || CASE WHEN $1 % 60 = 0 THEN '' ELSE printf(':%02d', abs($1) % 60) END`
	}
	return Expand(template, seconds)
}

// These read the texts that are no constants. They know fewer forms than the input functions.
const (
	clockPattern = `(\d\d?):([0-5]?\d)(?::([0-5]?\d|60)(\.\d{1,20})?)?(?: *([ap]m)(?: |$))?` +
		`(?: *(z|utc|gmt|[-+](?:0\d|1[0-5])(?:[0-5]\d|(?::[0-5]\d){0,2})))?`
	clockGroups = `'hour', 'minute', 'second', 'fraction', 'half', 'zone'`

	// hour12 has the hour of the groups of clockPattern, and is too large if it is above 12 with AM or PM.
	hour12 = `CASE WHEN $1['half'] = '' THEN CAST('0' || $1['hour'] AS BIGINT) WHEN CAST($1['hour'] AS BIGINT) > 12 THEN 25
		ELSE CAST($1['hour'] AS BIGINT) % 12 + CASE WHEN lower($1['half']) = 'pm' THEN 12 ELSE 0 END END`
	clockMicros = `((` + hour12 + ` * 60 + CAST('0' || $1['minute'] AS BIGINT)) * 60 + CAST('0' || $1['second'] AS BIGINT)) * 1000000 +
		CAST(CAST('0' || $1['fraction'] AS DOUBLE) * 1e6 AS BIGINT)`
)

func checkFields(isOutside, body string) string {
	return Check(isOutside, sqlstate.DatetimeFieldOverflow, "date/time field value out of range", body)
}

func checkedClock(groups string) string {
	return Expand(checkFields(fmt.Sprint("$1 > ", microsPerDay), "$1"), Expand(clockMicros, groups))
}

// checkForm fails for a text that a pattern has not matched, so that one of its groups is empty.
func checkForm(t types.Type, text, group, body string) string {
	return CheckWith(group+" = ''", sqlstate.InvalidDatetimeFormat, invalidTextSQL(t, text), body)
}

func parseTime(c *Call) (string, error) {
	return Let(func(text ...string) string {
		groups := Expand(`regexp_extract($1, '^(?i)\s*`+clockPattern+`\s*$', [`+clockGroups+`])`, text...)
		return Let(func(g ...string) string {
			return checkForm(types.Time, text[0], g[0]+"['hour']", timeOfDay(checkedClock(g[0])))
		}, groups)
	}, c.Args[0].SQL), nil
}

// parseMoment leaves the usual texts to DuckDB's cast, which is much faster.
func parseMoment(c *Call) (string, error) {
	const date, clock = `[1-9]\d{3}-\d\d-\d\d`, `[ T]([01]\d|2[0-3]):[0-5]\d:[0-5]\d(\.\d{1,6})?`
	usual := date + `(` + clock + `Z?)?`
	if c.Result.Is(types.Timestamptz) {
		usual = date + clock + `(Z|[-+](0\d|1[0-5])(:[0-5]\d)?)`
	}

	return Let(func(text ...string) string {
		return Expand(`CASE WHEN regexp_full_match($1, '`+usual+`|-?infinity') THEN `+c.toResult("$1")+` WHEN $1 IS NOT NULL THEN $2 END`,
			text[0], c.parseAnyMoment(text[0]))
	}, c.Args[0].SQL), nil
}

func (c *Call) parseAnyMoment(text string) string {
	// Each form becomes ISO's, in which a month's name follows a tilde.
	iso := "$1"
	for _, form := range [][2]string{
		{`(\d\d?)/(\d\d?)/(\d{4})`, `\3-\1-\2`},
		{`(\d{4})/(\d\d?)/(\d\d?)`, `\1-\2-\3`},
		{`(\d{4})(\d\d)(\d\d)`, `\1-\2-\3`},
		{`(` + monthNames + `) (\d\d?),? (\d{4})`, `\3-~\1-\2`},
		{`(\d\d?) (` + monthNames + `) (\d{4})`, `\3-~\2-\1`},
		{`(\d\d?)-(` + monthNames + `)-(\d{4})`, `\3-~\2-\1`},
	} {
		iso = fmt.Sprintf(`regexp_replace(%s, '^(?i)\s*%s( |$)', '%s\4')`, iso, form[0], form[1])
	}
	groups := Expand(`regexp_extract(`+iso+`, '^(?i)\s*(\d{4,6})-(\d\d?|~[a-z]+)-(\d\d?)(?:(?: +|t)`+clockPattern+`)?( bc)?\s*$',
		['year', 'month', 'day', `+clockGroups+`, 'era'])`, text)

	return Let(func(g ...string) string {
		date := makeDate(Expand(`CAST($1['year'] AS INTEGER) * CASE WHEN $1['era'] = '' THEN 1 ELSE -1 END`, g...),
			Expand(`coalesce(TRY_CAST($1['month'] AS INTEGER), `+monthNumber("$1['month'][2:]")+`)`, g...),
			Expand(`CAST($1['day'] AS INTEGER)`, g...))
		value := timestampOf(date, checkedClock(g[0]))

		switch {
		case c.Result.Is(types.Date):
			value = fmt.Sprintf("CASE WHEN %s >= 0 THEN %s END", checkedClock(g[0]), date)
		case c.Result.Is(types.Timestamptz):
			digits := Expand(`CAST(rpad(regexp_replace($1['zone'], '\D', '', 'g'), 6, '0') AS BIGINT)`, g...)
			offset := Expand(`($2 // 10000 * 3600 + $2 // 100 % 100 * 60 + $2 % 100) * CASE WHEN $1['zone'] ^@ '-' THEN -1 ELSE 1 END`, g[0], digits)
			value = Let(func(v ...string) string {
				return fmt.Sprintf(`CASE WHEN %s['zone'] = '' THEN %s ELSE make_timestamptz(epoch_us(%s) - 1000000 * %s) END`,
					g[0], c.zone().absolute(v[0]), v[0], offset)
			}, value)
		}
		return checkForm(c.Result, text, g[0]+"['year']", value)
	}, groups)
}

// monthNumber returns the number for a month's name. It is 1 for the empty text.
func monthNumber(name string) string {
	return "(strpos('" + shortMonths + "', lower(left(" + name + ", 3))) + 3) // 4"
}

// makeDate takes a negative year for one before Christ. DuckDB fails for a month or a day that does not exist.
func makeDate(year, month, day string) string {
	isOutside := fmt.Sprintf("($1 = 0 OR $1 < %d OR $1 > %d) AND $2 + $3 IS NOT NULL", minYear, maxYear)
	return Expand(checkFields(isOutside, "make_date(CASE WHEN $1 < 0 THEN $1 + 1 ELSE $1 END, $2, $3)"), year, month, day)
}

// onLocalClocks prepares a comparison of a date or a timestamp with a constant such as now(). If the zone's clocks never
// change, it converts the constant instead of the column, so that DuckDB can skip files.
func (e *Env) onLocalClocks(values []Value) []Value {
	isConstant := func(v Value) bool { return v.Type.Is(types.Timestamptz) && !tableAlias.MatchString(v.SQL) }
	isOther := func(v Value) bool { return !v.Type.Is(types.Date, types.Timestamp) && !isConstant(v) }
	if !slices.ContainsFunc(values, isConstant) || slices.ContainsFunc(values, isOther) || !e.zone().isFixed {
		return values
	}

	converted := slices.Clone(values)
	for i, v := range values {
		if isConstant(v) {
			converted[i] = Value{SQL: e.local(v), Type: types.Timestamp}
		}
	}
	return converted
}
