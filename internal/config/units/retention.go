package units

import (
	"errors"
	"strconv"
	"strings"
	"time"
)

// IsForever reports whether a retention is a word for no limit.
func IsForever(text string) bool {
	text = strings.ToLower(Trim(text))
	return text == "forever" || text == "unlimited"
}

// ParseRetention is ParseMillis for a retention, which may also be forever. That is -1 ms, as in Kafka.
func ParseRetention(text string) (time.Duration, error) {
	if IsForever(text) {
		return -time.Millisecond, nil
	}
	d, err := ParseMillis(text)
	if errors.Is(err, errMillis) {
		return 0, errors.New("must be a duration like 12h, 7d or 1y, a number of milliseconds, or forever")
	}
	return d, err
}

// ParseRetentionSize is ParseSize for a retention, which may also be forever. That is -1, as in Kafka.
func ParseRetentionSize(text string) (int64, error) {
	if IsForever(text) {
		return -1, nil
	}
	return ParseSize(text)
}

// FormatRetention writes milliseconds exactly, in a form that ParseRetention reads. Any negative number is forever.
func FormatRetention(ms int64) string {
	if ms < 0 {
		return "forever"
	}
	for _, unit := range []string{"y", "d", "h", "m", "s"} {
		if size := durationUnit(unit).Milliseconds(); ms > 0 && ms%size == 0 {
			return strconv.FormatInt(ms/size, 10) + unit
		}
	}
	return strconv.FormatInt(ms, 10) + "ms"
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
