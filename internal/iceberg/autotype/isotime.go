package autotype

import (
	"time"

	"github.com/korvet-io/korvet/internal/iceberg/decode"
)

const microsPerDay = 24 * 60 * 60 * 1_000_000

// MayBeTime is a quick test that every date and time passes.
func MayBeTime(text []byte) bool {
	return len(text) >= len(time.DateOnly) && text[4] == '-' && text[7] == '-'
}

// parseTime makes the value a time if all its text has one of these forms of ISO 8601, in the years 1 to 9999:
//
//	2026-01-31
//	2026-01-31T08:00               a space may stand for the T, as RFC 3339 allows
//	2026-01-31T08:00:30.25         with any number of digits after the point
//	2026-01-31T08:00:30Z           or with an offset such as +01, +0100 or +01:00
func (v *scalar) parseTime() {
	p := timeParser{rest: v.text}
	year := p.number(4, 1, 9999)
	p.expect('-')
	month := p.number(2, 1, 12)
	p.expect('-')
	day := p.number(2, 1, 31)
	date := time.Date(year, time.Month(month), day, 0, 0, 0, 0, time.UTC)

	seconds := date.Unix()
	clock := p.skip('T') || p.skip(' ')
	var micros, offset int
	var zoned bool
	if clock {
		var sinceMidnight int
		sinceMidnight, micros = p.clock()
		offset, zoned = p.zone()
		seconds += int64(sinceMidnight - offset)
	}

	realDay := day <= 28 || date.Day() == day
	inRange := seconds >= decode.MinSeconds && seconds < decode.EndSeconds
	if p.failed || len(p.rest) > 0 || !realDay || !inRange {
		return
	}

	v.family = LocalTimes
	if zoned {
		v.family = ZonedTimes
	}
	v.int = seconds*1e6 + int64(micros)
	v.clock = clock
	v.inexact = offset != 0 || p.truncated
}

// timeParser takes the parts of a time from the front of a text. After a failure, its results mean nothing.
type timeParser struct {
	rest      []byte
	failed    bool
	truncated bool // the time has digits below a microsecond
}

func (p *timeParser) skip(c byte) bool {
	found := len(p.rest) > 0 && p.rest[0] == c
	if found {
		p.rest = p.rest[1:]
	}
	return found
}

func (p *timeParser) expect(c byte) {
	if !p.skip(c) {
		p.failed = true
	}
}

func (p *timeParser) atDigit() bool { return len(p.rest) > 0 && p.rest[0]-'0' <= 9 }

func (p *timeParser) digit() int {
	if !p.atDigit() {
		p.failed = true
		return 0
	}
	n := int(p.rest[0] - '0')
	p.rest = p.rest[1:]
	return n
}

func (p *timeParser) number(digits, least, most int) (n int) {
	for range digits {
		n = 10*n + p.digit()
	}
	if n < least || n > most {
		p.failed = true
	}
	return n
}

// clock reads a time of day, as seconds since midnight and a fraction.
func (p *timeParser) clock() (seconds, micros int) {
	seconds = 3600 * p.number(2, 0, 23)
	p.expect(':')
	seconds += 60 * p.number(2, 0, 59)
	if !p.skip(':') {
		return seconds, 0
	}

	seconds += p.number(2, 0, 59)
	if !p.skip('.') {
		return seconds, 0
	}

	micros = 100_000 * p.digit()
	for weight := 10_000; p.atDigit(); weight /= 10 {
		digit := p.digit()
		micros += weight * digit
		p.truncated = p.truncated || (weight == 0 && digit != 0)
	}
	return seconds, micros
}

// zone reads the offset from UTC in seconds, if there is one.
func (p *timeParser) zone() (offset int, found bool) {
	sign := 1
	switch {
	case p.skip('Z'):
		return 0, true
	case p.skip('-'):
		sign = -1
	case !p.skip('+'):
		return 0, false
	}

	offset = 3600 * p.number(2, 0, 23)
	if p.skip(':') || p.atDigit() {
		offset += 60 * p.number(2, 0, 59)
	}
	return sign * offset, true
}
