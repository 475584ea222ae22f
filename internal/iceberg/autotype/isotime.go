package autotype

import (
	"time"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/decode"
)

const microsPerDay = 24 * 60 * 60 * 1_000_000

// MayBeTime is a quick test that every date and time passes.
func MayBeTime(text []byte) bool {
	return len(text) >= len(time.DateOnly) && text[4] == '-' && text[7] == '-'
}

// HoldsTimes reports whether a kind of column is for dates or times.
func HoldsTimes(k datafile.Kind) bool { return familyOf(k) == LocalTimes || familyOf(k) == ZonedTimes }

// TimePattern returns a regular expression for the usual text that a kind of column holds, which SQL reads as parseTime
// does. The kind must hold times.
func TimePattern(k datafile.Kind) string {
	const (
		date  = `[1-9]\d{3}-\d\d-\d\d`
		clock = `[T ]([01]\d|2[0-3]):[0-5]\d`
		// SQL needs the seconds before a zone.
		seconds = `:[0-5]\d(\.\d+)?`
		zone    = `(Z|[+-](0\d|1[0-4])(:?[0-5]\d)?)`
	)

	switch k {
	case datafile.Date:
		return date
	case datafile.LocalTimestamp:
		return date + "(" + clock + "(" + seconds + ")?)?"
	}
	return date + clock + seconds + zone
}

// PutTime fills a cell from text, if that is a time which a kind of column holds. Otherwise it leaves the cell alone, and
// returns false.
func PutTime(cell *datafile.Cell, k datafile.Kind, text []byte) bool {
	var v scalar
	v.parseString(text)
	if v.family == Texts || v.family != familyOf(k) || (v.clock && k == datafile.Date) {
		return false
	}
	v.putTime(cell, k)
	return true
}

func (v *scalar) putTime(cell *datafile.Cell, k datafile.Kind) {
	cell.Valid = true
	cell.Int, cell.Inexact = v.int, v.inexact
	if k == datafile.Date {
		cell.Int /= microsPerDay
	}
}

// parseTime makes the value a time if all its text has one of these forms of ISO 8601, in the years 1 to 9999:
//
//	2026-01-31
//	2026-01-31T08:00               a space may stand for the T, as RFC 3339 allows
//	2026-01-31T08:00:30.25         with any number of digits after the point
//	2026-01-31T08:00:30Z           or with an offset such as +01, +0100 or +01:00
func (v *scalar) parseTime() {
	p := timeParser{text: v.text}
	year := 100*p.pair(99) + p.pair(99)
	p.expect('-')
	month := p.pair(12)
	p.expect('-')
	day := p.pair(31)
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

	realDay := min(year, month, day) > 0 && (day <= 28 || date.Day() == day)
	inRange := seconds >= decode.MinSeconds && seconds < decode.EndSeconds
	if p.failed || p.at < len(p.text) || !realDay || !inRange {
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

// timeParser takes the parts of a time from a text. After a failure, its results mean nothing.
type timeParser struct {
	text      []byte
	at        int
	failed    bool
	truncated bool // the time has digits below a microsecond
}

// peek returns the next byte, or 0 at the end.
func (p *timeParser) peek() byte {
	if p.at < len(p.text) {
		return p.text[p.at]
	}
	return 0
}

func (p *timeParser) skip(c byte) bool {
	found := p.peek() == c
	if found {
		p.at++
	}
	return found
}

func (p *timeParser) expect(c byte) {
	if !p.skip(c) {
		p.failed = true
	}
}

func (p *timeParser) atDigit() bool { return p.peek()-'0' <= 9 }

// pair reads a number of two digits.
func (p *timeParser) pair(most int) int {
	if p.at+2 > len(p.text) {
		p.failed = true
		return 0
	}

	tens, ones := p.text[p.at]-'0', p.text[p.at+1]-'0'
	p.at += 2
	n := 10*int(tens) + int(ones)
	if ones > 9 || n > most {
		p.failed = true
	}
	return n
}

// clock reads a time of day, as seconds since midnight and a fraction.
func (p *timeParser) clock() (seconds, micros int) {
	seconds = 3600 * p.pair(23)
	p.expect(':')
	seconds += 60 * p.pair(59)
	if !p.skip(':') {
		return seconds, 0
	}

	seconds += p.pair(59)
	if !p.skip('.') {
		return seconds, 0
	}

	p.failed = p.failed || !p.atDigit()
	for weight := 100_000; p.atDigit(); weight /= 10 {
		digit := int(p.peek() - '0')
		p.at++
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

	offset = 3600 * p.pair(23)
	if p.skip(':') || p.atDigit() {
		offset += 60 * p.pair(59)
	}
	return sign * offset, true
}
