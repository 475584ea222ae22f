package rows

import (
	"fmt"
	"math/bits"
	"regexp"
	"strings"
)

// isoMoment matches the dates and times that a typed table reads as they are.
var isoMoment = regexp.MustCompile(`^\d{4}-\d\d-\d\d(?:[T ]\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d(?::?\d\d)?)?)?$`)

// hopelessCells is how many cells that are no dates end a column's guess, if they are also the majority.
const hopelessCells = 1000

// dateGuess collects what a column's cells say about whether it holds dates, for a typed table.
type dateGuess struct {
	values       int
	dates, times int // times have no date
	orders       DateOrder
	dotted       bool
	evidentTime  bool   // a time has seconds, AM or PM, and so is no score or duration such as 3:45
	ambiguous    string // the first date that has several readings by itself
}

// add takes a cell that is not empty, without its padding.
func (g *dateGuess) add(text string) {
	others := g.values - g.dates - g.times
	if others >= hopelessCells && 2*others > g.values {
		return
	}

	g.values++
	if isoMoment.MatchString(text) {
		g.dates++
		return
	}

	m, ok := parseMoment(text)
	switch {
	case !ok:
	case !m.hasDate():
		g.times++
		g.evidentTime = g.evidentTime || m.evident
	case m.isPlainlyDate(text):
		g.dates++
		g.addOrder(&m, text)
	}
}

func (g *dateGuess) addOrder(m *moment, text string) {
	if m.spelledOut {
		return
	}

	g.orders &= m.orders
	g.dotted = g.dotted || m.dotted
	if _, err := m.resolve(anyOrder); err != nil && g.ambiguous == "" {
		g.ambiguous = strings.Clone(text)
	}
}

// isPlainlyDate is false for what only --date-column takes for a date: a month, a number such as 20260131, a list such as
// "1, 15, 20" and a version such as 10.11.12.
func (m *moment) isPlainlyDate(text string) bool {
	isList := m.hasDate() && !m.spelledOut && !strings.ContainsAny(text, "/-.")
	mayBeVersion := m.dotted && m.hasShortYear()
	return !m.lacksDay && !isList && !mayBeVersion && !looksNumeric(text)
}

// holdsDates reports whether the cells are dates in one order, or times of day. Like the table, it allows one other value
// in a hundred, or a single one among ten or more.
func (g *dateGuess) holdsDates() bool {
	others := g.values - g.dates
	if g.evidentTime && g.times > g.dates {
		others = g.values - g.times
	}
	isRare := 100*others <= g.values || (others == 1 && g.values >= 10)
	return g.values > 0 && isRare && g.orders != 0
}

// useGuess converts the column's cells if they are dates with only one reading. It reports whether they are dates at all.
func (c *column) useGuess(g dateGuess) bool {
	if !g.holdsDates() {
		return false
	}
	if g.dotted && g.orders&DayFirst != 0 {
		g.orders = DayFirst // The countries that write 1.2.2026 put the day first.
	}

	if g.ambiguous != "" && bits.OnesCount8(uint8(g.orders)) > 1 {
		c.sink.Warn("dates "+c.name, fmt.Sprintf("column %q stays text, because %.40q %v", c.name, g.ambiguous, errDateOrder))
		return true
	}

	c.dates = &dateColumn{orders: g.orders, beforeTime: ' ', guessed: true}
	return true
}
