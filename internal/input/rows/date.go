package rows

import (
	"errors"
	"strconv"
	"strings"
	"time"
)

// DateOrder is a set of orders in which a date's numbers may be written.
type DateOrder uint8

// The orders.
const (
	DayFirst DateOrder = 1 << iota
	MonthFirst
	YearFirst
	anyOrder = DayFirst | MonthFirst | YearFirst
)

// firstShortYear is the earliest year that two digits can mean, as in POSIX.
const firstShortYear = 1969

// The reasons why a cell is not taken for a date. Each follows the cell's text in a message.
var (
	errNoDate     = errors.New("is not a date or time in a known form, such as 2026-01-31 08:30, 1/31/2026 or 31 Jan 2026")
	errDateOrder  = errors.New("can be read as several dates: choose with --date-order dmy, mdy or ymd")
	errOtherOrder = errors.New("does not have the order of day and month that the column's other dates or --date-order give")
)

// moment is a date, a time of day or both, as it was written.
type moment struct {
	clock
	parts  [3]string // the date's numbers; empty without a date
	orders DateOrder // those that the spelling allows
	// spelledOut means that the spelling shows the order whatever other cells have, as in 2026-01-31 and 31 Jan 2026.
	spelledOut bool
	dotted     bool
	lacksDay   bool // as in Jan 2026
}

// parseMoment accepts only dates that exist in at least one order.
func parseMoment(text string) (m moment, ok bool) {
	if colon := strings.IndexByte(text, ':'); colon >= 0 {
		date := strings.TrimRight(text[:colon], "0123456789")
		m.clock, ok = parseClock(text[len(date):])
		if !ok || date == "" {
			return m, ok && !m.hasZone
		}
		text = strings.TrimSuffix(date, "T")
	}
	if !m.splitDate(text) {
		return m, false
	}

	for order := DayFirst; order <= YearFirst; order <<= 1 {
		if _, exists := m.date(order); !exists {
			m.orders &^= order
		}
	}
	return m, m.orders != 0
}

// splitDate finds the parts of a date, and the orders that they may have.
func (m *moment) splitDate(text string) bool {
	numbers := make([]string, 0, len(m.parts))
	month := ""
	for word := range strings.FieldsFuncSeq(text, isDateSeparator) {
		digits, suffix := cutDigits(word)
		switch {
		case digits != "" && isOrdinalSuffix(suffix) && len(numbers) < len(m.parts):
			numbers = append(numbers, digits)
		case month == "" && monthNumber(word) != "":
			month = monthNumber(word)
		case !isWeekday(word):
			return false
		}
	}
	if len(numbers) == 0 {
		return false
	}

	first := numbers[0]
	m.orders = YearFirst
	m.spelledOut = true
	switch hasName := month != ""; {
	case hasName && len(numbers) == 1 && len(first) == 4:
		m.parts = [3]string{first, month, "1"}
		m.lacksDay = true
	case hasName && len(numbers) == 2 && len(first) == 4:
		m.parts = [3]string{first, month, numbers[1]}
	case hasName && len(numbers) == 2:
		m.parts = [3]string{numbers[1], month, first}
	case !hasName && len(numbers) == 1 && len(first) == len("20260131"):
		m.parts = [3]string{first[:4], first[4:6], first[6:]}
	case !hasName && len(numbers) == 3:
		m.parts = [3]string(numbers)
		m.orders = anyOrder
		m.spelledOut = len(first) == 4
		m.dotted = strings.Contains(text, ".")
	default:
		return false
	}
	return true
}

func isDateSeparator(c rune) bool { return c == '/' || c == '-' || c == '.' || c == ' ' || c == ',' }

func isOrdinalSuffix(s string) bool {
	return s == "" || s == "st" || s == "nd" || s == "rd" || s == "th"
}

func abbreviates(word, name string) bool {
	return len(word) >= 3 && len(word) <= len(name) && strings.EqualFold(word, name[:len(word)])
}

// monthNumber returns "" unless the word is a month's English name.
func monthNumber(word string) string {
	for month := time.January; month <= time.December; month++ {
		if abbreviates(word, month.String()) {
			return strconv.Itoa(int(month))
		}
	}
	return ""
}

func isWeekday(word string) bool {
	for day := time.Sunday; day <= time.Saturday; day++ {
		if abbreviates(word, day.String()) {
			return true
		}
	}
	return false
}

func (m *moment) hasDate() bool { return m.parts[0] != "" }

func (m *moment) hasShortYear() bool {
	return m.hasDate() && len(m.parts[0]) < 4 && len(m.parts[2]) < 4
}

// date reads the parts in one order.
func (m *moment) date(order DateOrder) (_ time.Time, exists bool) {
	ymd := m.parts
	switch order {
	case DayFirst:
		ymd = [3]string{m.parts[2], m.parts[1], m.parts[0]}
	case MonthFirst:
		ymd = [3]string{m.parts[2], m.parts[0], m.parts[1]}
	}
	isYear := len(ymd[0]) == 2 || len(ymd[0]) == 4
	if m.orders&order == 0 || !isYear || len(ymd[1]) > 2 || len(ymd[2]) > 2 {
		return time.Time{}, false
	}

	year := valueOf(ymd[0])
	if len(ymd[0]) == 2 {
		year = firstShortYear + (year+100-firstShortYear%100)%100
	}
	month := time.Month(valueOf(ymd[1]))
	date := time.Date(year, month, valueOf(ymd[2]), 0, 0, 0, 0, time.UTC)
	return date, year > 0 && date.Month() == month
}

// resolve returns the date on which all of a column's possible orders agree.
func (m *moment) resolve(orders DateOrder) (date time.Time, err error) {
	if m.spelledOut {
		orders = YearFirst
	}

	err = errOtherOrder
	for order := DayFirst; order <= YearFirst; order <<= 1 {
		if orders&m.orders&order == 0 {
			continue
		}
		reading, _ := m.date(order)
		if err == nil && !reading.Equal(date) {
			return date, errDateOrder
		}
		date = reading
		err = nil
	}
	return date, err
}

// appendISO writes the moment so that the order of texts is the order of times. That is why a time with a zone is
// converted to UTC, and ends in +00:00: a Z would sort after a fraction's point.
func (m *moment) appendISO(out []byte, orders DateOrder, beforeTime byte) ([]byte, error) {
	if !m.hasDate() {
		return m.appendTime(out, time.Time{}.Add(m.sinceMidnight)), nil
	}
	date, err := m.resolve(orders)
	if err != nil {
		return nil, err
	}

	at := date.Add(m.sinceMidnight - m.offset)
	if at.Year() < 1 || at.Year() > 9999 {
		return nil, errNoDate
	}
	out = at.AppendFormat(out, time.DateOnly)
	if m.hasTime {
		out = m.appendTime(append(out, beforeTime), at)
	}
	if m.hasZone {
		out = append(out, "+00:00"...)
	}
	return out, nil
}
