package types

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgtype"
)

// intervalStyles has the values of the setting IntervalStyle, apart from the default.
var intervalStyles = map[string]func(f intervalFields, dst []byte) []byte{
	"iso_8601":         intervalFields.appendISO,
	"sql_standard":     intervalFields.appendStandard,
	"postgres_verbose": intervalFields.appendVerbose,
}

// InIntervalStyle returns a type whose AppendText follows a value of the setting IntervalStyle.
func (t Type) InIntervalStyle(style string) Type {
	appendFields := intervalStyles[style]
	switch {
	case appendFields == nil:
	case t.Element != nil:
		t.Element = new(t.Element.InIntervalStyle(style))
	case t.Fields != nil:
		t.Fields = slices.Clone(t.Fields)
		for i, field := range t.Fields {
			t.Fields[i].Type = field.Type.InIntervalStyle(style)
		}
	case t.OID == pgtype.IntervalOID:
		styled := *t.codec
		styled.text = func(dst, cell []byte, _ *time.Location) ([]byte, error) {
			i, err := parseInterval(string(cell))
			return appendFields(i.fields(), dst), err
		}
		t.codec = &styled
	}
	return t
}

// intervalFields each have their own sign. micros includes the seconds.
type intervalFields struct{ years, months, days, hours, minutes, micros int64 }

func (i interval) fields() intervalFields {
	const minute, hour = 60_000_000, 3_600_000_000
	return intervalFields{i.months / 12, i.months % 12, i.days, i.micros / hour, i.micros % hour / minute, i.micros % minute}
}

func (f intervalFields) hasClock() bool { return f.hours != 0 || f.minutes != 0 || f.micros != 0 }

// appendISO writes a text such as P1Y2M-3DT4H5M6.5S.
func (f intervalFields) appendISO(dst []byte) []byte {
	if f == (intervalFields{}) {
		return append(dst, "PT0S"...)
	}
	add := func(n int64, unit byte) {
		if n != 0 {
			dst = fmt.Appendf(dst, "%d%c", n, unit)
		}
	}

	dst = append(dst, 'P')
	add(f.years, 'Y')
	add(f.months, 'M')
	add(f.days, 'D')
	if f.hasClock() {
		dst = append(dst, 'T')
	}
	add(f.hours, 'H')
	add(f.minutes, 'M')
	if f.micros != 0 {
		dst = append(appendSeconds(dst, f.micros), 'S')
	}
	return dst
}

// appendStandard writes a text such as 1-2 or -3 4:05:06. An interval that the standard cannot express has all three
// parts, each with a sign.
func (f intervalFields) appendStandard(dst []byte) []byte {
	hasNegative := min(f.years, f.months, f.days, f.hours, f.minutes, f.micros) < 0
	hasPositive := max(f.years, f.months, f.days, f.hours, f.minutes, f.micros) > 0
	hasMonths := f.years != 0 || f.months != 0
	hasDaysOrClock := f.days != 0 || f.hasClock()

	switch {
	case !hasNegative && !hasPositive:
		return append(dst, '0')
	case (hasNegative && hasPositive) || (hasMonths && hasDaysOrClock):
		dst = fmt.Appendf(dst, "%c%d-%d %+d ", signOf(f.years+f.months), abs(f.years), abs(f.months), f.days)
		return f.appendClock(append(dst, signOf(f.hours+f.minutes+f.micros)))
	case hasNegative:
		dst = append(dst, '-')
	}

	if hasMonths {
		return fmt.Appendf(dst, "%d-%d", abs(f.years), abs(f.months))
	}
	if f.days != 0 {
		dst = fmt.Appendf(dst, "%d ", abs(f.days))
	}
	return f.appendClock(dst)
}

func (f intervalFields) appendClock(dst []byte) []byte {
	micros := int(abs(f.micros))
	return appendMinutes(fmt.Appendf(dst, "%d", abs(f.hours)), int(abs(f.minutes)), micros/1e6, micros%1e6)
}

// appendVerbose writes a text such as "@ 1 year -3 days 6.5 secs ago". If the first field is negative, all fields are
// negated, and the text ends with ago.
func (f intervalFields) appendVerbose(dst []byte) []byte {
	if f == (intervalFields{}) {
		return append(dst, "@ 0"...)
	}
	isPast := cmp.Or(f.years, f.months, f.days, f.hours, f.minutes, f.micros) < 0
	sign := int64(1)
	if isPast {
		sign = -1
	}

	dst = append(dst, '@')
	units := [...]string{"year", "mon", "day", "hour", "min"}
	for unit, n := range [...]int64{f.years, f.months, f.days, f.hours, f.minutes} {
		if n != 0 {
			dst = fmt.Appendf(dst, " %d %s%s", sign*n, units[unit], plural(sign*n != 1))
		}
	}
	if f.micros != 0 {
		dst = appendSeconds(append(dst, ' '), sign*f.micros)
		dst = append(dst, " sec"+plural(abs(f.micros) != 1e6)...)
	}

	if isPast {
		dst = append(dst, " ago"...)
	}
	return dst
}

func appendSeconds(dst []byte, micros int64) []byte {
	if micros < 0 {
		dst = append(dst, '-')
	}
	dst = fmt.Appendf(dst, "%d.%06d", abs(micros)/1e6, abs(micros)%1e6)
	return bytes.TrimSuffix(bytes.TrimRight(dst, "0"), []byte("."))
}

func plural(isPlural bool) string {
	if isPlural {
		return "s"
	}
	return ""
}

func signOf(n int64) byte {
	if n < 0 {
		return '-'
	}
	return '+'
}

func abs(n int64) int64 { return max(n, -n) }
