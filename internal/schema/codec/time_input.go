package codec

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"
)

// The warnings about times. Their texts have no values, so that a caller can report each kind once.
var (
	errNoZone     = errors.New("the time has no zone, so it is read as UTC: add Z or an offset such as +01:00")
	errTooPrecise = errors.New("the time has more digits after the second than its type holds, so they are dropped")
	errOtherUnit  = errors.New("the number means a time in 1970 or outside the years 1 to 9999: check its unit")
	errNotInDay   = errors.New("the number is no time within a day: check its unit")
)

// writtenTime is a date, a time of day or both.
type writtenTime struct {
	time.Time // on 1970-01-01 without a date, and in UTC without a zone
	hasDate   bool
	hasClock  bool
	hasZone   bool
}

const (
	dateForm  = `(\d{4})[-/]?(\d\d)[-/]?(\d\d)`
	clockForm = `(\d\d?):(\d\d)(?::(\d\d)(?:[.,](\d+))?)?`
	// Go and Java print a zone's name after its offset. Alone, most names are ambiguous.
	zoneForm = ` ?(Z|UTC|GMT|[+-]\d\d(?::?\d\d)?(?: [A-Z]{3,5})?)(?:\[[\w/+-]+\])?`
)

var (
	timeForm     = regexp.MustCompile(`^(?:` + dateForm + `)?(?:(?:^|[T ])` + clockForm + `(?:` + zoneForm + `)?)?$`)
	compactClock = regexp.MustCompile(`^(\d{8}T\d\d)(\d\d)(\d\d)`)
	zoneOffset   = regexp.MustCompile(`^([+-]\d\d):?(\d\d)?`)
)

// maxTimeLength is far above the length of any time.
const maxTimeLength = 100

// parseWrittenTime reads ISO 8601 and the forms that databases, programming languages and HTTP print. It refuses those
// in which the order of day and month is a matter of custom.
func parseWrittenTime(text string) (writtenTime, bool) {
	text = strings.TrimSpace(text)
	if text == "" || len(text) > maxTimeLength {
		return writtenTime{}, false
	}
	for _, layout := range []string{"Mon, 2 Jan 2006 15:04:05 GMT", "Mon, 2 Jan 2006 15:04:05 -0700"} {
		if moment, err := time.Parse(layout, text); err == nil {
			return writtenTime{Time: moment, hasDate: true, hasClock: true, hasZone: true}, true
		}
	}
	m := timeForm.FindStringSubmatch(compactClock.ReplaceAllString(strings.ToUpper(text), "$1:$2:$3"))
	if m == nil {
		return writtenTime{}, false
	}
	date := cmp.Or(m[1], "1970") + "-" + cmp.Or(m[2], "01") + "-" + cmp.Or(m[3], "01")
	clock := cmp.Or(m[4], "00") + ":" + cmp.Or(m[5], "00") + ":" + cmp.Or(m[6], "00") + "." + cmp.Or(m[7], "0")
	zone := "Z"
	if offset := zoneOffset.FindStringSubmatch(m[8]); offset != nil {
		zone = offset[1] + ":" + cmp.Or(offset[2], "00")
	}
	moment, err := time.Parse(time.RFC3339, date+"T"+clock+zone)
	return writtenTime{Time: moment, hasDate: m[1] != "", hasClock: m[4] != "", hasZone: m[8] != ""}, err == nil
}

// isDate reports whether the time names a day and nothing within it.
func (w writtenTime) isDate() bool {
	hour, minute, second := w.Clock()
	_, offset := w.Zone()
	return w.hasDate && hour+minute+second+w.Nanosecond() == 0 && offset == 0
}

// writtenTime parses a string.
func (d *document) writtenTime(v int32) (writtenTime, bool) {
	if d.kind(v) != stringToken {
		return writtenTime{}, false
	}
	return parseWrittenTime(string(d.scalar(v)))
}

// fromWritten returns false for a time of another kind, or out of range. warning may be nil.
func (t timeType) fromWritten(w writtenTime) (n int64, warning error, ok bool) {
	switch t.layout {
	case time.DateOnly:
		return w.Unix() / secondsPerDay, nil, w.isDate()
	case clockLayout:
		ok = !w.hasDate && !w.hasZone
	case localLayout:
		ok = w.hasDate && !w.hasZone
	default:
		ok = w.hasDate
		if !w.hasZone {
			warning = errNoZone
		}
	}
	unit := 1e9 / t.perSecond
	n = w.Unix()*t.perSecond + int64(w.Nanosecond())/unit
	if int64(w.Nanosecond())%unit != 0 {
		warning = cmp.Or(warning, errTooPrecise)
	}
	inRange := time.Unix(n/t.perSecond, n%t.perSecond*unit).Unix() == w.Unix()
	return n, warning, ok && inRange
}

// The Unix seconds of the years 2001 to 2103.
const firstRecentSecond, lastRecentSecond = 1e9, 4.2e9

// checkNumber refuses a timestamp that is a recent time in a coarser unit, and would be stored as a day of 1970.
func (t timeType) checkNumber(n int64) (warning, err error) {
	text, printable := t.format(n)
	switch {
	case t.layout == clockLayout && !printable:
		return errNotInDay, nil
	case !printable:
		return errOtherUnit, nil
	case t.layout == clockLayout || t.layout == time.DateOnly:
		return nil, nil
	}
	perSecond := int64(1)
	for _, unit := range []string{"seconds", "milliseconds", "microseconds"} {
		seconds := n / perSecond
		if perSecond < t.perSecond && seconds >= firstRecentSecond && seconds <= lastRecentSecond {
			return nil, fmt.Errorf("%d looks like Unix %s, but would be stored as %s: multiply it by %d, or write the "+
				"time as text, such as %q", n, unit, text, t.perSecond/perSecond, t.example())
		}
		perSecond *= 1000
	}
	const leastDate = 1e7 // as in 20260131; tests use smaller timestamps on purpose
	if n >= leastDate && strings.HasPrefix(text, "1970") {
		return errOtherUnit, nil
	}
	return nil, nil
}
