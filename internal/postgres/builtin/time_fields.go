package builtin

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

func init() { register(timeFields) }

func timeFields() []Entry {
	return slices.Concat(
		forEach("date time timestamp timestamptz interval",
			Entry{"extract(text, T) numeric", extract},
			Entry{"date_part(text, T) float8", byUnit(datePart)},
		),
		forEach("timestamp timestamptz interval", Entry{"date_trunc(text, T) T", byUnit(dateTrunc)}),
		[]Entry{{"date_trunc(text, timestamptz, text) timestamptz", byUnit(dateTrunc)}})
}

// timeField is a template for a whole number, of which extract returns the last digits as a fraction.
type timeField struct {
	template string
	scale    int
	grows    bool // with time, so that it is infinite for an infinity, and not NULL
}

var (
	clockFields = map[string]timeField{
		"microsecond": {template: "microsecond($1)"},
		"millisecond": {template: "microsecond($1)", scale: 3},
		"second":      {template: "microsecond($1)", scale: 6},
		"minute":      {template: "minute($1)"},
		"hour":        {template: "hour($1)"},
	}
	dateFields = map[string]timeField{
		"day":        {template: "day($1)"},
		"dow":        {template: "dayofweek($1)"},
		"isodow":     {template: "isodow($1)"},
		"doy":        {template: "dayofyear($1)"},
		"week":       {template: "week($1)"},
		"month":      {template: "month($1)"},
		"quarter":    {template: "quarter($1)"},
		"year":       {template: "year($1) - CAST(year($1) <= 0 AS INTEGER)", grows: true},
		"isoyear":    {template: "isoyear($1) - CAST(isoyear($1) <= 0 AS INTEGER)", grows: true},
		"decade":     {template: "(year($1) + 10000) // 10 - 1000", grows: true},
		"century":    {template: "(year($1) + CASE WHEN year($1) > 0 THEN 99 ELSE -100 END) // 100", grows: true},
		"millennium": {template: "(year($1) + CASE WHEN year($1) > 0 THEN 999 ELSE -1000 END) // 1000", grows: true},
	}
	intervalFields = map[string]timeField{
		"day":        {template: "day($1)"},
		"month":      {template: "month($1)"},
		"quarter":    {template: "month($1) // 3 + 1"},
		"year":       {template: "year($1)"},
		"decade":     {template: "year($1) // 10"},
		"century":    {template: "year($1) // 100"},
		"millennium": {template: "year($1) // 1000"},
		"epoch": {
			template: "CAST(31557600 * year($1) + 2592000 * month($1) + 86400 * day($1) AS HUGEINT) * 1000000 + " + partsOf("$1").micros,
			scale:    6,
		},
	}
)

const julianDay = "(CAST($1 AS DATE) - DATE '1970-01-01' + 2440588)"

// field returns a field of a value, with SQL in the place of its template.
func (e *Env) field(unit string, v Value) (timeField, error) {
	fields := map[string]timeField{"epoch": {template: "epoch_us($1)", scale: 6, grows: !v.Type.Is(types.Time)}}
	if !v.Type.Is(types.Date) {
		maps.Copy(fields, clockFields)
	}
	switch {
	case v.Type.Is(types.Interval):
		maps.Copy(fields, intervalFields)
	case v.Type.Is(types.Date):
		maps.Copy(fields, dateFields)
		fields["epoch"] = timeField{template: "epoch_us($1) // 1000000", grows: true}
		fields["julian"] = timeField{template: "CASE WHEN isfinite($1) THEN " + julianDay + " END", grows: true}
	case !v.Type.Is(types.Time):
		maps.Copy(fields, dateFields)
	}

	f, isField := fields[unit]
	offsetPart, isOffset := map[string]string{"timezone": "", "timezone_hour": " // 3600", "timezone_minute": " // 60 % 60"}[unit]
	switch {
	case isOffset && v.Type.Is(types.Timestamptz):
		f.template = "(" + e.zone().offsetAt(v.SQL) + offsetPart + ")"
	case !isField:
		return f, errUnit(unit, v.Type)
	case unit == "epoch":
		f.template = Expand(f.template, v.SQL)
	default:
		f.template = Expand(f.template, e.local(v))
	}
	return f, nil
}

func errUnit(unit string, t types.Type) error {
	return sqlstate.New(sqlstate.FeatureNotSupported, "unit %.200q not supported for type %s", unit, t.SQLName)
}

func extract(c *Call) (string, error) {
	word, err := c.ConstantArg(0, "field")
	if err != nil {
		return "", err
	}

	unit := unitOf(word)
	return Let(func(v ...string) string {
		f, err := c.field(unit, Value{SQL: v[0], Type: c.Args[1].Type})
		c.keep(Value{}, err)

		// Narrow decimals are much faster, and hold an epoch's microseconds for 30,000 years.
		c.Result = types.Fixed(10, f.scale)
		if unit == "epoch" {
			c.Result = types.Fixed(18, f.scale)
		}
		sql := c.toResult(f.template)
		if f.scale > 0 {
			sql = c.toResult(fmt.Sprintf("CAST(%s AS DECIMAL(%d,0)) * 0.%0*d", f.template, c.Result.Decimal.Precision, f.scale, 1))
		}

		if !f.grows {
			return sql
		}
		return Check("isinf("+v[0]+")", sqlstate.FeatureNotSupported, errNotFinite.Message, sql)
	}, c.Args[1].SQL), nil
}

// byUnit returns the emitter for a function of a unit and a value. If the unit is no constant, it has a branch for each common one.
func byUnit(emit func(c *Call, unit string, v Value) (string, error)) Emitter {
	return func(c *Call) (string, error) {
		return Let(func(v ...string) string {
			value := Value{SQL: v[1], Type: c.Args[1].Type}
			if word := c.Args[0].Constant; word != nil {
				sql, err := emit(c, unitOf(*word), value)
				c.keep(Value{}, err)
				return sql
			}

			sql := "CASE"
			var known []string
			var failure error
			for unit := range strings.FieldsSeq("second minute hour day week month quarter year") {
				branch, err := emit(c, unit, value)
				if err != nil {
					failure = err
					continue
				}
				sql += fmt.Sprintf(" WHEN lower(%s) = '%s' THEN %s", v[0], unit, branch)
				known = append(known, unit)
			}
			if known == nil { // Another argument is at fault.
				c.keep(Value{}, failure)
			}

			isOther := fmt.Sprintf("lower(%s) NOT IN ('%s') AND %s IS NOT NULL", v[0], strings.Join(known, "', '"), v[1])
			return Check(isOther, sqlstate.FeatureNotSupported, "korvet does not support this unit unless it is a constant", sql+" END")
		}, c.Args[0].SQL, c.Args[1].SQL), nil
	}
}

// datePart adds its doubles in PostgreSQL's order, on which the last digit depends.
func datePart(c *Call, unit string, v Value) (string, error) {
	if v.Type.Is(types.Date) {
		v = c.As(v, types.Timestamp)
	}
	f, err := c.field(unit, v)

	sql := c.toResult(f.template)
	switch {
	case unit == "julian" && v.Type.Is(types.Timestamp, types.Timestamptz):
		const seconds = "(epoch_us(CAST($1 AS TIME)) // 1000000 + microsecond($1) % 1000000 / 1e6)"
		return orInfinity(v, Expand("CASE WHEN isfinite($1) THEN "+julianDay+" + "+seconds+" / 86400 END", c.local(v))), nil
	case unit == "epoch" && v.Type.Is(types.Interval):
		sql = Expand(partsOf("$1").micros+" / 1e6 + 31557600e0 * year($1) + 2592000e0 * month($1) + 86400e0 * day($1)", v.SQL)
	case unit == "epoch":
		sql += " / 1e6"
	case f.scale > 0:
		sql = Expand(fmt.Sprintf("$1 // 1000000 * 1e%d + $1 %% 1000000 / 1e%d", 6-f.scale, f.scale), f.template)
	}

	if f.grows {
		sql = orInfinity(v, sql)
	}
	return sql, err
}

// orInfinity returns a moment's field, which is NULL for an infinity, or else that infinity as a double.
func orInfinity(moment Value, field string) string {
	return Expand("coalesce($2, CAST(CAST($1 AS VARCHAR) AS DOUBLE))", moment.SQL, field)
}

func dateTrunc(c *Call, unit string, v Value) (string, error) {
	if v.Type.Is(types.Interval) {
		template, ok := truncatedInterval(unit)
		if !ok {
			return "", errUnit(unit, v.Type)
		}
		return Expand(template, v.SQL), nil
	}

	length, isUnit := unitLengths[unit]
	template := "date_trunc('" + unit + "', $1)"
	switch years := length.months / 12; {
	case !isUnit && unit != "quarter":
		return "", errUnit(unit, v.Type)
	case unit == "decade":
		template = "coalesce(CAST(make_date((year($1) + 10000) // 10 * 10 - 10000, 1, 1) AS TIMESTAMP), $1)"
	case years > 1: // Centuries and millennia begin with their year 1.
		template = fmt.Sprintf("coalesce(CAST(make_date((year($1) + 9999) // %d * %[1]d - 9999, 1, 1) AS TIMESTAMP), $1)", years)
	}
	if v.Type.Is(types.Timestamp) {
		return Expand(template, v.SQL), nil
	}

	if len(c.Args) == 2 {
		return c.zone().truncate(v.SQL, template, length), nil
	}
	z, err := c.zoneArg(c.Args[2])
	return z.truncate(v.SQL, template, length), err
}

// truncate applies a template that truncates a timestamp to a unit of some length.
func (z zone) truncate(moment, template string, length span) string {
	switch {
	case z.isFixed:
		local := Expand(template, "make_timestamp(epoch_us($1)"+plus(z.offset*1e6)+")")
		return Expand("coalesce(make_timestamptz(epoch_us("+local+")"+plus(-z.offset*1e6)+"), $1)", moment)
	case length.micros == 0:
		return z.absolute(Expand(template, z.local(moment)))
	}

	// Within a day the offset stays, also in an hour that the clocks repeat.
	dropped := Expand(fmt.Sprintf("(epoch_us($1) %% %d + %[1]d) %% %[1]d", length.micros), z.local(moment))
	return Expand("CASE WHEN isinf($1) THEN $1 ELSE make_timestamptz(epoch_us($1) - $2) END", moment, dropped)
}
