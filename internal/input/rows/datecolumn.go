package rows

import (
	"fmt"
	"strings"
)

// dateColumn is the state of a column whose cells are converted to ISO 8601.
type dateColumn struct {
	orders       DateOrder // those that fit every cell so far
	beforeTime   byte
	sawShortYear bool
	guessed      bool // no option names the column, so a cell in ISO 8601, or one that is no date, stays as it is
}

// narrow rules out the orders in which a date does not exist, unless none would remain.
func (d *dateColumn) narrow(m *moment) {
	if !m.spelledOut && d.orders&m.orders != 0 {
		d.orders &= m.orders
	}
}

// learn finds the order from the first rows, so that 1/2/2026 can be read if 1/13/2026 follows it.
func (d *dateColumn) learn(sample []row, index int) {
	dotted := false
	for _, r := range sample {
		if m, ok := parseMoment(sampleCell(r, index)); ok {
			d.narrow(&m)
			dotted = dotted || (m.dotted && !m.spelledOut)
		}
	}
	if dotted && d.orders&DayFirst != 0 {
		d.orders = DayFirst // The countries that write 1.2.2026 put the day first.
	}
}

func (c *column) appendDate(out []byte, line int, cell string) ([]byte, error) {
	text := strings.TrimSpace(cell)
	if c.dates.guessed && isoMoment.MatchString(text) {
		return appendString(out, text), nil
	}

	m, ok := parseMoment(text)
	isMissing := !ok && (text == "" || c.isNullAlias(line, text))
	switch {
	case isMissing && c.dates.guessed:
		return append(out, "null"...), nil
	case isMissing:
		return c.appendStated(out, line, "")
	case c.dates.guessed && (!ok || !m.isPlainlyDate(text)):
		return appendString(out, cell), nil
	case !ok:
		return nil, c.refuse(text, errNoDate)
	}

	c.dates.narrow(&m)
	out, err := m.appendISO(append(out, '"'), c.dates.orders, c.dates.beforeTime)
	if err != nil {
		return nil, c.refuse(text, err)
	}

	if m.hasShortYear() && !c.dates.sawShortYear {
		c.dates.sawShortYear = true
		c.sink.Warn("year "+c.name, fmt.Sprintf("line %d: column %q: years with two digits, as in %q, are read as %d to %d",
			line, c.name, text, firstShortYear, firstShortYear+99))
	}
	return append(out, '"'), nil
}

// looksLikeDate is true for times of day too, but not for numbers such as 20260131 or versions such as 1.2.10.
func looksLikeDate(text string) bool {
	m, ok := parseMoment(text)
	mayBeVersion := m.dotted && m.hasShortYear() && len(text) < len("01.02.26")
	return ok && !mayBeVersion && !looksNumeric(text)
}
