package builtin

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

// This file has the input functions of dates and times. They know PostgreSQL's common forms, with the month before the day.

const (
	microsPerSecond = 1_000_000
	microsPerMinute = 60 * microsPerSecond
	microsPerHour   = 60 * microsPerMinute
	microsPerDay    = 24 * microsPerHour

	// The years of constants stay clear of the ends of PostgreSQL's range and of DuckDB's. The year 0 is 1 BC.
	minYear, maxYear = -4000, 290_000
)

const (
	monthNames = `jan(?:uary)?|feb(?:ruary)?|mar(?:ch)?|apr(?:il)?|may|june?|july?|aug(?:ust)?|sep(?:t|tember)?|oct(?:ober)?|` +
		`nov(?:ember)?|dec(?:ember)?`
	shortMonths = "jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec"
	dayNames    = `sun(?:day)?|mon(?:day)?|tue(?:s|sday)?|wed(?:s|nesday)?|thu(?:r|rs|rsday)?|fri(?:day)?|sat(?:urday)?`

	clockSyntax = `(?P<hour>\d\d?):(?P<minute>\d\d?)(?::(?P<second>\d\d?)(?P<fraction>\.\d{1,20})?)?(?:\s*(?P<half>[ap]m))?`
	zoneSyntax  = `(?P<zone>[-+]\d[\d:]*|[a-z][\w/+:-]*)`
)

var momentForms = sync.OnceValue(func() (forms []*regexp.Regexp) {
	parts := strings.NewReplacer(
		"YEAR", `(?P<year>\d{3,7})`, "YY", `(?P<year>\d{4}|\d\d)`, "MM", `(?P<month>\d\d?)`, "DD", `(?P<day>\d\d?)`,
		"MONTH", `(?P<month>`+monthNames+`)`, "WEEKDAY", `(?:(?:`+dayNames+`),?\s+)?`, "CLOCK", clockSyntax, " ", `\s+`)
	const era = `(?:\s+(?P<era>bc|ad))?`
	for _, form := range []string{
		`(?:YEAR-MM-DD|YEAR/MM/DD|YEAR\.MM\.DD)(?:(?: |t)CLOCK)?`,
		`(?P<year>\d{4}|\d\d)(?P<month>\d\d)(?P<day>\d\d)(?:(?: |t)(?:CLOCK|(?P<hour>\d\d)(?P<minute>\d\d)(?P<second>\d\d)?))?`,
		`(?:MM/DD/YY|MM-DD-YY|MM\.DD\.YY|YEAR-MONTH-DD|DD-MONTH-YY|MONTH-DD-YY|DD/MONTH/YY)(?:,? CLOCK)?`,
		`WEEKDAY(?:MONTH DD(?:,\s*| )YY|DD MONTH,? YY|YEAR MONTH DD)(?:,? CLOCK)?`,
		`WEEKDAYMONTH DD CLOCK YEAR`,
		`(?P<word>today|tomorrow|yesterday)(?: CLOCK)?`,
		`CLOCK`,
	} {
		forms = append(forms, regexp.MustCompile(`^(?i)(?:`+parts.Replace(form)+`)`+era+`(?:(?P<gap>\s*)`+zoneSyntax+`)??`+era+`$`))
	}
	return forms
})

// matchMoment returns the parts of a text by their names in momentForms, or nil.
func matchMoment(text string) map[string]string {
	for _, form := range momentForms() {
		match := form.FindStringSubmatch(text)
		if match == nil {
			continue
		}

		parts := map[string]string{}
		for i, name := range form.SubexpNames() {
			parts[name] += match[i]
		}
		if parts["zone"] == "" || parts["gap"] != "" || (parts["hour"] != "" && parts["half"] == "") {
			return parts
		}
	}
	return nil
}

// moment is what a text says about a date, a time or both.
type moment struct {
	date     time.Time // its midnight in UTC
	clock    int64     // in microseconds, up to 24:00
	location *time.Location
}

func errMomentSyntax(t types.Type, text string) error {
	return sqlstate.New(sqlstate.InvalidDatetimeFormat, "invalid input syntax for type %s: %.200q", t.SQLName, text)
}

func errMomentRange(text string) error {
	return sqlstate.New(sqlstate.DatetimeFieldOverflow, "date/time field value out of range: %.200q", text)
}

func (e *Env) readMoment(text string, t types.Type) (m moment, err error) {
	word := strings.ToLower(strings.Trim(text, types.Spaces))
	switch {
	case word == "now":
		return momentAt(e.now().In(e.location())), nil
	case word == "epoch" && !t.Is(types.Time), word == "allballs" && t.Is(types.Time):
		return momentAt(time.Unix(0, 0).UTC()), nil
	}

	parts := matchMoment(strings.Trim(text, types.Spaces))
	if parts == nil || !hasPartsOf(t, parts) {
		return m, errMomentSyntax(t, text)
	}

	var isDate, isClock bool
	m.date, isDate = e.readDate(parts)
	m.clock, isClock = readClock(parts)
	if !isDate || !isClock {
		return m, errMomentRange(text)
	}
	m.location, err = e.readZone(parts["zone"])
	return m, err
}

func hasPartsOf(t types.Type, parts map[string]string) bool {
	if len(parts["era"]) > len("bc") || (parts["era"] != "" && parts["year"] == "") {
		return false
	}
	if !t.Is(types.Time) {
		return parts["year"] != "" || parts["word"] != ""
	}

	// PostgreSQL takes few forms with a date for a time.
	isPlain := parts["year"] == "" && parts["word"] == "" && !strings.Contains(parts["zone"], "/")
	return parts["hour"] != "" && (isPlain || isoDateFirst.MatchString(parts[""]))
}

var isoDateFirst = regexp.MustCompile(`^\d{4}-\d\d-\d\d \d\d?:`)

func momentAt(t time.Time) moment {
	_, offset := t.Zone()
	local := t.UTC().Add(time.Duration(offset) * time.Second)
	date := local.Truncate(24 * time.Hour)
	return moment{date: date, clock: local.Sub(date).Microseconds(), location: time.FixedZone("", offset)}
}

func (e *Env) readDate(parts map[string]string) (_ time.Time, ok bool) {
	if parts["year"] == "" {
		days := map[string]int{"tomorrow": 1, "yesterday": -1}[strings.ToLower(parts["word"])]
		return momentAt(e.now().In(e.location())).date.AddDate(0, 0, days), true
	}

	year := atoi(parts["year"])
	isBC := strings.EqualFold(parts["era"], "bc")
	switch {
	case len(parts["year"]) == 2 && !isBC:
		year = 1970 + (year+30)%100
	case year == 0:
		return time.Time{}, false
	case isBC:
		year = 1 - year
	}

	month := atoi(parts["month"])
	if len(parts["month"]) > 2 {
		month = 1 + slices.Index(strings.Split(shortMonths, "|"), strings.ToLower(parts["month"][:3]))
	}

	date := time.Date(year, time.Month(month), atoi(parts["day"]), 0, 0, 0, 0, time.UTC)
	return date, int(date.Month()) == month && date.Day() == atoi(parts["day"]) && year >= minYear && year <= maxYear
}

func readClock(parts map[string]string) (micros int64, ok bool) {
	hour := atoi(parts["hour"])
	minute := atoi(parts["minute"])
	second := atoi(parts["second"])
	if parts["half"] != "" {
		if hour > 12 {
			return 0, false
		}
		hour %= 12
		if strings.EqualFold(parts["half"], "pm") {
			hour += 12
		}
	}

	micros = int64((hour*60+minute)*60+second)*microsPerSecond + fractionMicros(parts["fraction"])
	return micros, minute < 60 && second <= 60 && micros <= microsPerDay
}

// fractionMicros rounds a second's fraction such as .25, which may be empty.
func fractionMicros(fraction string) int64 {
	f, _ := strconv.ParseFloat(cmp.Or(fraction, "0"), 64)
	return int64(math.RoundToEven(f * microsPerSecond))
}

// isoOffset matches an offset in ISO's notation, which counts eastward.
var isoOffset = regexp.MustCompile(`^([-+])(0?\d|1[0-5])(?::([0-5]\d)(?::([0-5]\d))?|([0-5]\d))?$`)

func (e *Env) readZone(name string) (*time.Location, error) {
	match := isoOffset.FindStringSubmatch(name)
	switch {
	case name == "":
		return e.location(), nil
	case match != nil:
		return time.FixedZone(name, offsetOf([]string{match[1], match[2], match[3] + match[5], match[4]})), nil
	case name[0] == '+', name[0] == '-':
		return nil, sqlstate.New(sqlstate.InvalidDatetimeFormat, "time zone displacement out of range: %.200q", name)
	}
	return findZone(name)
}

func readTime(t types.Type) func(*Env, string) (string, error) {
	return func(e *Env, text string) (string, error) {
		word := strings.ToLower(strings.Trim(text, types.Spaces))
		if (word == "infinity" || word == "-infinity") && !t.Is(types.Time) {
			return fmt.Sprintf("CAST('%s' AS %s)", word, t.DuckDB()), nil
		}

		m, err := e.readMoment(text, t)
		if err != nil {
			return "", err
		}

		local := m.date.Add(time.Duration(m.clock) * time.Microsecond)
		switch {
		case t.Is(types.Date):
			return fmt.Sprintf("make_date(%d, %d, %d)", m.date.Year(), m.date.Month(), m.date.Day()), nil
		case t.Is(types.Time):
			return timeOfDay(fmt.Sprint(m.clock)), nil
		case t.Is(types.Timestamp):
			return fmt.Sprintf("make_timestamp(%d)", local.UnixMicro()), nil
		}
		return timestamptzAt(resolve(local, m.location)), nil
	}
}

func timestamptzAt(t time.Time) string { return fmt.Sprintf("make_timestamptz(%d)", t.UnixMicro()) }
