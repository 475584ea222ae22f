package types

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

const (
	// sinceEpoch prints microseconds since 1970, which is several times faster than DuckDB's text for a time zone. The
	// infinities are the largest numbers.
	sinceEpoch = "coalesce(epoch_us($1), CASE WHEN $1 = 'infinity' THEN 9223372036854775807 " +
		"WHEN $1 = '-infinity' THEN -9223372036854775807 END)"

	// postgresEpoch is the start of the year 2000, from which the binary forms count.
	postgresEpoch = 946_684_800_000_000
	microsPerDay  = 86_400_000_000
)

var (
	dateCodec = codec{
		expression: sinceEpoch,
		text: func(dst, cell []byte, _ *time.Location) ([]byte, error) {
			return appendMoment(dst, cell, false, nil)
		},
		binary: func(dst, cell []byte) ([]byte, error) {
			micros, err := sincePostgresEpoch(cell)
			days := micros / microsPerDay
			if micros == math.MaxInt64 || micros == math.MinInt64 {
				days = micros >> 32
			}
			return binary.BigEndian.AppendUint32(dst, uint32(days)), err
		},
	}
	timestampCodec = codec{
		expression: sinceEpoch,
		text: func(dst, cell []byte, _ *time.Location) ([]byte, error) {
			return appendMoment(dst, cell, true, nil)
		},
		binary: appendBinaryTimestamp,
	}
	timestamptzCodec = codec{
		expression: sinceEpoch,
		text: func(dst, cell []byte, zone *time.Location) ([]byte, error) {
			return appendMoment(dst, cell, true, zone)
		},
		binary: appendBinaryTimestamp,
	}
	timeCodec = codec{
		text: sameText,
		binary: func(dst, cell []byte) ([]byte, error) {
			micros, err := parseClock(string(cell))
			return binary.BigEndian.AppendUint64(dst, uint64(micros)), err
		},
	}
)

func sincePostgresEpoch(cell []byte) (micros int64, err error) {
	micros, err = strconv.ParseInt(string(cell), 10, 64)
	switch micros {
	case math.MaxInt64:
		return math.MaxInt64, err
	case -math.MaxInt64:
		return math.MinInt64, err
	}
	return micros - postgresEpoch, err
}

func appendBinaryTimestamp(dst, cell []byte) ([]byte, error) {
	micros, err := sincePostgresEpoch(cell)
	return binary.BigEndian.AppendUint64(dst, uint64(micros)), err
}

// appendMoment writes a date in the style ISO. zone is nil for the types that have none. time.Time.AppendFormat would
// take half of the time of sending a typical result.
func appendMoment(dst, cell []byte, hasClock bool, zone *time.Location) ([]byte, error) {
	micros, err := strconv.ParseInt(string(cell), 10, 64)
	switch micros {
	case math.MaxInt64:
		return append(dst, "infinity"...), err
	case -math.MaxInt64:
		return append(dst, "-infinity"...), err
	}

	moment := time.UnixMicro(micros).In(cmp.Or(zone, time.UTC))
	year, month, day := moment.Date()
	shownYear := max(year, 1-year) // The year 0 is 1 BC.
	if shownYear >= 10_000 {
		dst = strconv.AppendInt(dst, int64(shownYear/10_000), 10)
	}
	dst = appendPair(appendPair(dst, shownYear/100), shownYear)
	dst = appendPair(append(dst, '-'), int(month))
	dst = appendPair(append(dst, '-'), day)

	if hasClock {
		hour, minute, second := moment.Clock()
		dst = appendPair(append(dst, ' '), hour)
		dst = appendMinutes(dst, minute, second, moment.Nanosecond()/1000)
	}
	if zone != nil {
		_, offset := moment.Zone()
		dst = appendOffset(dst, offset)
	}
	if year <= 0 {
		dst = append(dst, " BC"...)
	}
	return dst, err
}

// appendPair appends the last two digits of a number.
func appendPair(dst []byte, n int) []byte { return append(dst, byte('0'+n/10%10), byte('0'+n%10)) }

// appendMinutes appends what follows a clock's hours.
func appendMinutes(dst []byte, minutes, seconds, micros int) []byte {
	dst = appendPair(append(dst, ':'), minutes)
	dst = appendPair(append(dst, ':'), seconds)
	if micros == 0 {
		return dst
	}
	dst = appendPair(appendPair(appendPair(append(dst, '.'), micros/10_000), micros/100), micros)
	return bytes.TrimRight(dst, "0")
}

func appendOffset(dst []byte, seconds int) []byte {
	sign := byte('+')
	if seconds < 0 {
		sign, seconds = '-', -seconds
	}

	dst = appendPair(append(dst, sign), seconds/3600)
	if seconds%3600 != 0 {
		dst = appendPair(append(dst, ':'), seconds/60%60)
	}
	if seconds%60 != 0 {
		dst = appendPair(append(dst, ':'), seconds%60)
	}
	return dst
}

// parseClock returns the microseconds of a text such as -26:30:00.5.
func parseClock(text string) (micros int64, _ error) {
	digits, isNegative := strings.CutPrefix(text, "-")
	whole, fraction, _ := strings.Cut(digits, ".")
	var hours, minutes, seconds int64
	if _, err := fmt.Sscanf(whole+"."+(fraction + "000000")[:6], "%d:%d:%d.%d", &hours, &minutes, &seconds, &micros); err != nil {
		return 0, fmt.Errorf("read the time %q: %w", text, err)
	}

	micros += ((hours*60+minutes)*60 + seconds) * 1e6
	if isNegative {
		return -micros, nil
	}
	return micros, nil
}

var intervalCodec = codec{
	text: func(dst, cell []byte, _ *time.Location) ([]byte, error) {
		i, err := parseInterval(string(cell))
		return i.appendText(dst), err
	},
	binary: func(dst, cell []byte) ([]byte, error) {
		i, err := parseInterval(string(cell))
		dst = binary.BigEndian.AppendUint64(dst, uint64(i.micros))
		dst = binary.BigEndian.AppendUint32(dst, uint32(i.days))
		return binary.BigEndian.AppendUint32(dst, uint32(i.months)), err
	},
}

type interval struct{ months, days, micros int64 }

// parseInterval reads DuckDB's text, such as "1 year 2 months -3 days 04:05:06".
func parseInterval(text string) (i interval, err error) {
	words := strings.Fields(text)
	for ; len(words) >= 2; words = words[2:] {
		n, err := strconv.ParseInt(words[0], 10, 32)
		if err != nil {
			return i, err
		}

		switch strings.TrimSuffix(words[1], "s") {
		case "year":
			i.months += 12 * n
		case "month":
			i.months += n
		default:
			i.days += n
		}
	}

	if len(words) == 1 {
		i.micros, err = parseClock(words[0])
	}
	return i, err
}

// appendText writes the style postgres, in which a positive field that follows a negative one has a plus sign.
func (i interval) appendText(dst []byte) []byte {
	start := len(dst)
	previous := int64(0)
	begin := func(field int64) {
		if len(dst) > start {
			dst = append(dst, ' ')
		}
		if previous < 0 && field > 0 {
			dst = append(dst, '+')
		}
		previous = field
	}

	units := [...]string{"year", "mon", "day"}
	for unit, n := range [...]int64{i.months / 12, i.months % 12, i.days} {
		if n == 0 {
			continue
		}
		begin(n)
		dst = fmt.Appendf(dst, "%d %s", n, units[unit])
		if n != 1 {
			dst = append(dst, 's')
		}
	}
	if i.micros == 0 && len(dst) > start {
		return dst
	}

	begin(i.micros)
	if i.micros < 0 {
		dst = append(dst, '-')
	}
	micros := max(i.micros, -i.micros)
	seconds := micros / 1e6
	return appendMinutes(fmt.Appendf(dst, "%02d", seconds/3600), int(seconds/60%60), int(seconds%60), int(micros%1e6))
}
