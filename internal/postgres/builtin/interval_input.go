package builtin

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

// span is the value of an interval.
type span struct{ months, days, micros int64 }

func (s span) parts() intervalParts {
	return intervalParts{fmt.Sprint(s.months), fmt.Sprint(s.days), fmt.Sprint(s.micros)}
}

// unitSpellings has the names of the units of time, each before its other spellings.
var unitSpellings = []string{
	"microsecond microseconds us usec usecs usecond useconds", "millisecond milliseconds ms msec msecs msecond mseconds",
	"second seconds s sec secs", "minute minutes m min mins", "hour hours h hr hrs", "day days d", "week weeks w",
	"month months mon mons", "quarter qtr", "year years y yr yrs", "decade decades dec decs", "century centuries c cent",
	"millennium millennia millenniums mil mils",
}

// unitOf returns the name of the unit that a word spells, or else the word in lower case.
func unitOf(word string) string {
	word = strings.ToLower(word)
	for _, line := range unitSpellings {
		if spellings := strings.Fields(line); slices.Contains(spellings, word) {
			return spellings[0]
		}
	}
	return word
}

var unitLengths = map[string]span{
	"microsecond": {micros: 1}, "millisecond": {micros: 1000}, "second": {micros: microsPerSecond}, "minute": {micros: microsPerMinute},
	"hour": {micros: microsPerHour}, "day": {days: 1}, "week": {days: 7}, "month": {months: 1}, "year": {months: 12},
	"decade": {months: 120}, "century": {months: 1200}, "millennium": {months: 12000},
}

// An interval's modifier has a bit for each of its fields in the upper half, and its precision in the lower.
const (
	monthField, yearField, dayField     = 1 << 1, 1 << 2, 1 << 3
	hourField, minuteField, secondField = 1 << 10, 1 << 11, 1 << 12
)

// lastField returns the smallest unit that a modifier allows.
func lastField(modifier int32) string {
	switch fields := modifier >> 16; {
	case fields&secondField != 0:
		return "second"
	case fields&minuteField != 0:
		return "minute"
	case fields&hourField != 0:
		return "hour"
	case fields&dayField != 0:
		return "day"
	case fields&monthField != 0:
		return "month"
	}
	return "year"
}

// IntervalLiteral returns a constant such as INTERVAL '90' DAY, in which the modifier says what a bare number means.
func (e *Env) IntervalLiteral(text string, modifier int32) (Value, error) {
	s, err := readSpan(text, modifier)
	if err != nil {
		return Value{}, err
	}

	s = s.modified(modifier)
	plain := fmt.Sprintf("%d months %d days %d microseconds", s.months, s.days, s.micros)
	t := types.Interval
	t.Modifier = modifier
	return Value{SQL: e.intervalConstant(s), Type: t, Constant: &plain}, nil
}

// intervalConstant hides a constant in a subquery if the statement has another of the same length, as '1 month' and
// '30 days' are. DuckDB takes these for the same, and would compute only one of two expressions that differ in nothing else.
func (e *Env) intervalConstant(s span) string {
	if e.spans == nil {
		e.spans = map[span]span{}
	}

	length := span{days: 30*s.months + s.days + s.micros/microsPerDay, micros: s.micros % microsPerDay}
	if length.micros < 0 {
		length = span{days: length.days - 1, micros: length.micros + microsPerDay}
	}
	if _, isKnown := e.spans[length]; !isKnown {
		e.spans[length] = s
	}

	if e.spans[length] != s {
		return "(SELECT " + s.parts().interval() + ")"
	}
	return s.parts().interval()
}

// modified is modifyInterval in the broker.
func (s span) modified(modifier int32) span {
	switch field := lastField(modifier); field {
	case "year":
		return span{months: s.months / 12 * 12}
	case "month":
		return span{months: s.months}
	case "day":
		s.micros = 0
	case "hour", "minute":
		s.micros -= s.micros % unitLengths[field].micros
	default:
		step := precisionStep(modifier & 0xFFFF)
		s.micros = (s.micros + int64(cmp.Compare(s.micros, 0))*(step/2)) / step * step
	}
	return s
}

// precisionStep returns the microseconds that the last of some digits of a second stands for.
func precisionStep(digits int32) int64 { return int64(math.Pow10(6 - int(min(digits, 6)))) }

// span returns the value of an interval that is a constant.
func (v Value) span() (_ span, isConstant bool) {
	if v.Constant == nil {
		return span{}, false
	}
	s, err := readSpan(*v.Constant, -1)
	return s, err == nil
}

var (
	// spanField matches a clock, years with months, or a number with or without its unit.
	spanField = regexp.MustCompile(`^(?:([-+]?)\s*(?:(\d+):(\d\d?)(?::(\d\d?))?(\.\d+)?|(\d+)-(\d\d?))|` +
		`([-+]\s*\d+(?:\.\d*)?|\d+(?:\.\d*)?|\.\d+)(?:\s*([a-z]+))?)([\s,]*)`)
	isoSpan = regexp.MustCompile(strings.ReplaceAll(`^P(?:#Y)?(?:#M)?(?:#W)?(?:#D)?(?:T(?:#H)?(?:#M)?(?:#S)?)?$`, "#", `(-?\d{1,15}(?:\.\d+)?)`))
)

// spanReader adds up the fields of an interval's text.
type spanReader struct {
	span
	units                  []string // each of which may occur once
	isMalformed, overflows bool
}

func readSpan(text string, modifier int32) (span, error) {
	var r spanReader
	if match := isoSpan.FindStringSubmatch(text); match != nil {
		for i, unit := range []string{"year", "month", "week", "day", "hour", "minute", "second"} {
			if match[i+1] != "" {
				r.add(match[i+1], unit)
			}
		}
	} else {
		r.readFields(strings.ToLower(strings.Trim(text, types.Spaces)), modifier)
	}

	switch {
	case r.isMalformed || len(r.units) == 0:
		return span{}, errMomentSyntax(types.Interval, text)
	case r.overflows:
		return span{}, sqlstate.New(sqlstate.IntervalFieldOverflow, "interval field value out of range: %.200q", text)
	}
	return r.span, nil
}

func (r *spanReader) readFields(text string, modifier int32) {
	text, isAgo := strings.CutSuffix(text, " ago")
	var fields [][]string
	for rest := strings.TrimLeft(text, "@ "); rest != ""; {
		match := spanField.FindStringSubmatch(rest)
		if match == nil || len(fields) > len(unitLengths) {
			r.isMalformed = true
			return
		}
		rest = rest[len(match[0]):]
		fields = append(fields, match)

		// PostgreSQL reads 1h30m, but takes a longer word with digits after it for a date.
		isJoined := match[10] == "" && rest != ""
		r.isMalformed = r.isMalformed || (isJoined && (!slices.Contains([]string{"y", "d", "h", "m", "s"}, match[9]) || rest[0] < '0'))
	}

	// A bare number is the modifier's last field at the very end, and days before hours.
	var bareUnit string
	if !isAgo {
		bareUnit = lastField(modifier)
	}
	for _, field := range slices.Backward(fields) {
		unit := cmp.Or(unitOf(field[9]), bareUnit)
		switch {
		case field[2] != "":
			r.addClock(field[1:6], modifier>>16 == minuteField|secondField)
			unit = "hour"
		case field[6] != "":
			r.overflows = r.overflows || atoi(field[7]) > 11 || len(field[6]) > 9
			unit = "month"
			r.add(fmt.Sprint(field[1], 12*atoi(field[6])+atoi(field[7])), unit)
		default:
			r.add(strings.Join(strings.Fields(field[8]), ""), unit)
		}
		bareUnit = map[string]string{"hour": "day"}[unit]
	}

	if isAgo {
		r.span = span{-r.months, -r.days, -r.micros}
	}
}

// addClock adds a sign, hours, minutes, seconds and a fraction. Two numbers may be minutes and seconds instead.
func (r *spanReader) addClock(clock []string, prefersMinutes bool) {
	sign := clock[0]
	numbers := clock[1:4]
	fraction := clock[4]
	if numbers[2] == "" && (prefersMinutes || fraction != "") {
		numbers = []string{"0", numbers[0], numbers[1]}
	}
	r.isMalformed = r.isMalformed || r.micros != 0
	r.overflows = r.overflows || atoi(numbers[1]) > 59 || atoi(numbers[2]) > 60

	r.add(sign+numbers[0], "hour")
	r.add(sign+numbers[1], "minute")
	r.add(sign+cmp.Or(numbers[2], "0"), "second")
	r.add(fmt.Sprint(sign, fractionMicros(fraction)), "microsecond")
	r.add("0", "millisecond")
}

// add adds a number of units. The fraction of years becomes whole months, and that of other units goes on to the smaller ones.
func (r *spanReader) add(number, unit string) {
	length, isUnit := unitLengths[unit]
	r.isMalformed = r.isMalformed || !isUnit || slices.Contains(r.units, unit)
	r.units = append(r.units, unit)

	digits, decimals, _ := strings.Cut(number, ".")
	whole, err := strconv.ParseInt(cmp.Or(digits, "0"), 10, 64)
	fraction, _ := strconv.ParseFloat("0."+decimals, 64)
	if unit == "second" && fraction != 0 {
		r.isMalformed = r.isMalformed || slices.Contains(r.units, "millisecond") || slices.Contains(r.units, "microsecond")
		r.units = append(r.units, "millisecond", "microsecond")
	}
	if strings.HasPrefix(number, "-") {
		fraction = -fraction
	}

	exceeds := func(sum, each int64, limit float64) bool {
		return math.Abs(float64(sum))+(math.Abs(float64(whole))+1)*float64(each) > limit
	}
	r.overflows = r.overflows || err != nil || exceeds(r.months, length.months, math.MaxInt32) ||
		exceeds(r.days, length.days, math.MaxInt32) || exceeds(r.micros, length.micros, 9.2e18)
	r.months += whole * length.months
	r.days += whole * length.days
	r.micros += whole * length.micros

	if length.months > 1 {
		r.months += int64(math.RoundToEven(fraction * float64(length.months/12) * 12))
		return
	}
	days, restOfDay := math.Modf(fraction * float64(30*length.months+length.days))
	micros, rest := math.Modf(restOfDay*microsPerDay + fraction*float64(length.micros))
	r.days += int64(days)
	r.micros += int64(micros + math.RoundToEven(rest))
}
