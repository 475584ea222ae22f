package codec

import (
	"strings"
	"time"
)

const secondsPerDay = 24 * 60 * 60

// timeType is a logical type that counts units since the epoch or since midnight.
type timeType struct {
	layout    string
	perSecond int64 // 0 for days
}

const (
	clockLayout = "15:04:05.999999999"
	localLayout = time.DateOnly + "T" + clockLayout
)

// timeTypeOf returns false for another logical type.
func timeTypeOf(logical string) (t timeType, ok bool) {
	if logical == "date" {
		return timeType{layout: time.DateOnly}, true
	}
	cut := strings.LastIndexByte(logical, '-') + 1
	switch logical[:cut] {
	case "time-":
		t.layout = clockLayout
	case "timestamp-":
		t.layout = time.RFC3339Nano
	case "local-timestamp-":
		t.layout = localLayout
	}
	switch logical[cut:] {
	case "millis":
		t.perSecond = 1e3
	case "micros":
		t.perSecond = 1e6
	case "nanos":
		t.perSecond = 1e9
	}
	return t, t.layout != "" && t.perSecond != 0
}

// format returns false for a value outside the day, or outside the years 1 to 9999.
func (t timeType) format(n int64) (string, bool) {
	const firstSecond, lastSecond = -62135596800, 253402300799
	seconds, nanos := n*secondsPerDay, int64(0) // a date has 32 bits
	if t.perSecond != 0 {
		seconds, nanos = n/t.perSecond, n%t.perSecond*(1e9/t.perSecond)
	}
	moment := time.Unix(seconds, nanos).UTC()
	outsideDay := t.layout == clockLayout && (n < 0 || seconds >= secondsPerDay)
	if moment.Unix() < firstSecond || seconds > lastSecond || outsideDay {
		return "", false
	}
	return moment.Format(t.layout), true
}

// holdsExactly reports whether text is in the type's own layout, and no more precise than the type.
func (t timeType) holdsExactly(text string) bool {
	moment, err := time.Parse(t.layout, text)
	return err == nil && (t.perSecond == 0 || int64(moment.Nanosecond())%(1e9/t.perSecond) == 0)
}

func (t timeType) example() string {
	return time.Date(2026, 1, 31, 8, 30, 0, 0, time.UTC).Format(t.layout)
}
