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
	}
	return 0
}

// ParseDuration parses 500ms, 1.5h, 1h30m, 7D, 2 weeks or ISO 8601 (PT1H), in any case. Only 0 needs no unit. Months
// and years are refused, since they have no fixed length.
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
		return 0, errors.New("must be a duration like 500ms, 3s, 1m, 2h, 7d or a number of milliseconds")
	}
	return d, err
}

// minMisreadTime is the least number that can be a date such as 20260131, or a recent time in seconds. Smaller ones are
// accepted, because applications and tests give records such timestamps on purpose.
const minMisreadTime = 1e7

// ParseTime returns a time in Unix milliseconds. It takes an ISO 8601 date with an optional time and zone (UTC by
// default), a duration before now, or the milliseconds themselves. A number that is probably in another unit is
// refused. Times before 1970 become 0, because negative timestamps have special meanings in Kafka's protocol.
func ParseTime(text string, now time.Time) (int64, error) {
	text = Trim(text)
	if ms, err := ParseInt(text, 64); err == nil && ms >= 0 {
		if warning := TimestampWarning(ms); warning != "" && ms >= minMisreadTime {
			return 0, errors.New(warning + ", or a time like 2026-01-31T08:00:00Z or 2026-01-31")
		}
		if isOtherUnit(ms, now) {
			return 0, errors.New(
				"is centuries ahead as milliseconds since 1970: write a time like 2026-01-31T08:00:00Z")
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

// RetentionWarning returns a warning about a retention time without a unit that was probably meant as seconds, hours or
// days, such as 30 or 86400. It returns "" for others.
func RetentionWarning(text string) string {
	ms, err := ParseInt(text, 64)
	if err != nil || ms <= 0 || ms >= day.Milliseconds() || ms%time.Minute.Milliseconds() == 0 {
		return ""
	}
	return "has no unit, so it counts milliseconds and means " + (time.Duration(ms) * time.Millisecond).String() +
		": add a unit such as ms, s, h or d"
}

// isOtherUnit reports whether a number is a time near now in microseconds, in nanoseconds or as 20260131080000. Read as
// milliseconds it lies after every record, so trimming by it would empty a topic.
func isOtherUnit(n int64, now time.Time) bool {
	near := func(t time.Time) bool { return t.After(now.AddDate(-20, 0, 0)) && t.Before(now.AddDate(1, 0, 0)) }
	compact, _ := time.Parse("20060102150405", strconv.FormatInt(n, 10)) // the zero time is not near
	return near(compact) || near(time.UnixMicro(n)) || near(time.Unix(0, n))
}
