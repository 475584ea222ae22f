package units

import (
	"cmp"
	"errors"
	"regexp"
	"strconv"
	"strings"
	"time"
)

const day = 24 * time.Hour

var (
	errDuration = errors.New("must be a duration like 500ms, 3s, 1m, 2h, 7d or PT1H")
	errMillis   = errors.New("must be a duration like 500ms, 3s, 1m, 2h, 7d or a number of milliseconds")

	durationPart = regexp.MustCompile(`^(` + decimal + `)\pZ*(\pL+)\pZ*`)
	isoDuration  = regexp.MustCompile(strings.ReplaceAll(`^p((?:Nw)?(?:Nd)?)(?:t((?:Nh)?(?:Nm)?(?:Ns)?))?$`,
		"N", decimal))
	// maybeMonths matches a leading capital M. Reading a retention of 6M as six minutes would delete data.
	maybeMonths = regexp.MustCompile(`^\+?` + decimal + `\pZ*M(?:\PL|$)`)
	timeForm    = regexp.MustCompile(`^(\d{4}-\d\d-\d\d)(?:[T ](\d?\d:\d\d)(:\d\d(?:[.,]\d+)?)?` +
		` ?(?:Z|UTC|GMT|([+-]\d\d)(?::?(\d\d))?)?)?$`)
)

func durationUnit(name string) time.Duration {
	switch name {
	case "ns":
		return time.Nanosecond
	case "us", "µs", "μs":
		return time.Microsecond
	case "ms", "millis", "millisecond", "milliseconds":
		return time.Millisecond
	case "s", "sec", "secs", "second", "seconds":
		return time.Second
	case "m", "min", "mins", "minute", "minutes":
		return time.Minute
	case "h", "hr", "hrs", "hour", "hours":
		return time.Hour
	case "d", "day", "days":
		return day
	case "w", "week", "weeks":
		return 7 * day
	case "y", "yr", "yrs", "year", "years":
		return 365 * day
	}
	return 0
}

// ParseDuration parses 500ms, 1.5h, 1h30m, 7D, 2 weeks or ISO 8601 (PT1H), in any case. Only 0 needs no unit. A year
// is 365 days. Months are refused, since they have no usual length.
func ParseDuration(text string) (time.Duration, error) {
	text = Trim(text)
	if text == "0" {
		return 0, nil
	}
	if maybeMonths.MatchString(text) {
		return 0, errors.New("is ambiguous: write m for minutes, or a number of days for months")
	}
	text = strings.ToLower(strings.TrimPrefix(text, "+"))
	if m := isoDuration.FindStringSubmatch(text); m != nil && !strings.HasSuffix(text, "t") {
		text = m[1] + m[2]
	}
	if text == "" || len(text) > maxLength {
		return 0, errDuration
	}
	var sum int64
	for text != "" {
		m := durationPart.FindStringSubmatch(text)
		if m == nil || durationUnit(m[2]) == 0 {
			return 0, errDuration
		}
		n, err := multiply(m[1], int64(durationUnit(m[2])))
		sum += n
		if err != nil || sum < 0 {
			return 0, errTooLarge
		}
		text = text[len(m[0]):]
	}
	return time.Duration(sum), nil
}

// ParseMillis parses a setting that Kafka counts in milliseconds: a plain number of them, which may be negative, or a
// duration that is a whole number of them.
func ParseMillis(text string) (time.Duration, error) {
	if ms, err := ParseInt(text, 64); err == nil {
		n, err := multiply(strconv.FormatInt(ms, 10), int64(time.Millisecond))
		return time.Duration(n), err
	}
	d, err := ParseDuration(text)
	if errors.Is(err, errDuration) || d%time.Millisecond != 0 {
		return 0, errMillis
	}
	return d, err
}

// ParseTime returns a time in Unix milliseconds. It takes an ISO 8601 date with an optional time and zone (UTC by
// default), a duration before now, or the milliseconds themselves. A number that is probably in another unit is
// refused. Times before 1970 become 0, because negative timestamps have special meanings in Kafka's protocol.
func ParseTime(text string, now time.Time) (int64, error) {
	text = Trim(text)
	if ms, err := ParseInt(text, 64); err == nil && ms >= 0 {
		if err := checkNumericTime(ms, now); err != nil {
			return 0, err
		}
		return ms, nil
	}
	if ago, err := ParseDuration(strings.TrimSuffix(text, " ago")); err == nil {
		return max(0, now.Add(-ago).UnixMilli()), nil
	}
	if m := timeForm.FindStringSubmatch(strings.ToUpper(text)); m != nil {
		full := m[1] + "T" + cmp.Or(m[2], "00:00") + cmp.Or(m[3], ":00") + cmp.Or(m[4], "+00") + ":" +
			cmp.Or(m[5], "00")
		if t, err := time.Parse(time.RFC3339, full); err == nil {
			return max(0, t.UnixMilli()), nil
		}
	}
	return 0, errors.New("must be a time like 2026-01-31T08:00:00Z, a day like 2026-01-31, an age like 7d, " +
		"or milliseconds since 1970")
}

// checkNumericTime refuses a number that was probably not meant as Unix milliseconds, such as 15, 2027 or a time in seconds.
// 0 passes, as the usual way to write a time before every record.
func checkNumericTime(ms int64, now time.Time) error {
	const forms = "write a time like 2026-01-31T08:00:00Z, a day like 2026-01-31 or an age like 15m"
	switch {
	case TimestampWarning(ms) != "":
		return errors.New("is a number, so it counts milliseconds since 1970 and means " + FormatTime(ms) + ": " + forms)
	case isOtherUnit(ms, now):
		return errors.New("is centuries ahead as milliseconds since 1970: " + forms)
	}
	return nil
}

// FormatTime writes Unix milliseconds in a form that ParseTime reads.
func FormatTime(ms int64) string {
	return time.UnixMilli(ms).UTC().Format("2006-01-02 15:04:05.999 UTC")
}

// TimestampWarning returns a warning about Unix milliseconds that were probably meant as seconds, days or a date such
// as 20260131 or 202601310800. It returns "" for others.
func TimestampWarning(ms int64) string {
	compact, err := time.Parse("200601021504", strconv.FormatInt(ms, 10))
	looksLikeDate := err == nil && compact.Year()/100 == 20
	plausible := ms >= 1e11 && !looksLikeDate
	if ms <= 0 || plausible {
		return ""
	}
	return "is too small for milliseconds since 1970 (it means " + time.UnixMilli(ms).UTC().Format(time.DateOnly) +
		"): write seconds multiplied by 1000"
}

// isOtherUnit reports whether a number is a time near now in microseconds, in nanoseconds or as 20260131080000. Read as
// milliseconds it lies after every record, so trimming by it would empty a topic.
func isOtherUnit(n int64, now time.Time) bool {
	near := func(t time.Time) bool { return t.After(now.AddDate(-20, 0, 0)) && t.Before(now.AddDate(1, 0, 0)) }
	compact, _ := time.Parse("20060102150405", strconv.FormatInt(n, 10)) // the zero time is not near
	return near(compact) || near(time.UnixMicro(n)) || near(time.Unix(0, n))
}
