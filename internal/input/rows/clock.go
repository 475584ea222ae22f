package rows

import (
	"strconv"
	"strings"
	"time"
)

// clock is a time of day.
type clock struct {
	hasTime, hasZone      bool
	sinceMidnight, offset time.Duration
	fraction              string // the digits after the seconds
	evident               bool   // it has seconds, AM or PM
	sortable              bool   // the hour has two digits, and counts to 24
}

// parseClock reads times such as 8:30, 8:30:15 PM and 20:30:15.25+01:00.
func parseClock(text string) (c clock, ok bool) {
	hours, text := cutDigits(text)
	minutes, text := cutDigits(strings.TrimPrefix(text, ":"))
	seconds := "00"
	if rest, found := strings.CutPrefix(text, ":"); found {
		c.evident = true
		seconds, text = cutDigits(rest)
		if strings.HasPrefix(text, ".") || strings.HasPrefix(text, ",") {
			c.fraction, text = cutDigits(text[1:])
		}
	}
	if hours == "" || len(hours) > 2 || !isBelow60(minutes) || !isBelow60(seconds) {
		return c, false
	}

	hour := valueOf(hours)
	text = strings.ToUpper(strings.TrimSpace(strings.ReplaceAll(text, ".", "")))
	countsTo12 := strings.HasPrefix(text, "AM") || strings.HasPrefix(text, "PM")
	if hour > 23 || (countsTo12 && hour > 12) {
		return c, false
	}
	if countsTo12 {
		c.evident = true
		hour %= 12
		if text[0] == 'P' {
			hour += 12
		}
		text = strings.TrimSpace(text[2:])
	}

	c.hasTime = true
	c.sortable = len(hours) == 2 && !countsTo12
	c.sinceMidnight = time.Duration(hour*3600+valueOf(minutes)*60+valueOf(seconds)) * time.Second
	c.hasZone = text != ""
	c.offset, ok = parseZone(text)
	return c, ok
}

// parseZone refuses names such as CST, which several zones share.
func parseZone(text string) (offset time.Duration, ok bool) {
	text = strings.TrimPrefix(strings.TrimPrefix(text, "UTC"), "GMT")
	if text == "" || text == "Z" {
		return 0, true
	}

	sign, text := cutSign(text)
	digits, rest := cutDigits(strings.Replace(text, ":", "", 1))
	if len(text) == 2 {
		digits += "00"
	}
	if sign == "" || rest != "" || len(digits) != 4 || digits[:2] > "23" || !isBelow60(digits[2:]) {
		return 0, false
	}

	offset = time.Duration(valueOf(digits[:2])*60+valueOf(digits[2:])) * time.Minute
	if sign == "-" {
		offset = -offset
	}
	return offset, true
}

func isBelow60(digits string) bool { return len(digits) == 2 && digits < "60" }

// valueOf converts a few digits.
func valueOf(digits string) int {
	n, _ := strconv.Atoi(digits)
	return n
}

// appendTime writes the time of day of at, with the clock's fraction.
func (c *clock) appendTime(out []byte, at time.Time) []byte {
	out = at.AppendFormat(out, time.TimeOnly)
	if fraction := strings.TrimRight(c.fraction, "0"); fraction != "" {
		out = append(append(out, '.'), fraction...)
	}
	return out
}
