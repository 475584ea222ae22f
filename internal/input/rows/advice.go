package rows

import (
	"fmt"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/schema/codec"
	"github.com/korvet-io/korvet/internal/util/shellword"
)

// Option returns a flag that names a column, as it is typed in a shell. The flags take lists in CSV's syntax.
func Option(flag, column string) string {
	if strings.ContainsAny(column, ",\"\n") {
		column = `"` + strings.ReplaceAll(column, `"`, `""`) + `"`
	}
	return flag + " " + shellword.Quote(column)
}

// OptionFor says which option keeps a column numeric despite a cell, or returns "" if none does.
func OptionFor(column, cell string) string {
	switch {
	case looksLikeAmount(cell):
		return Option("--number-column", column) + " reads it as a number"
	case !strings.ContainsAny(cell, "0123456789"):
		return missingAdvice
	}
	return ""
}

// advise names the option that converts a column of dates or amounts, which SQL would compare as text.
func (c *column) advise(sample []row, index int) {
	isText := c.inferred == codec.Text
	needsDates := c.stated.Has(codec.Time) && c.dates == nil
	if (isText || needsDates) && mostly(sample, index, looksLikeDate) {
		c.adviseOnDates(sample, index)
	}
	if !isText || !mostly(sample, index, looksLikeAmount) {
		return
	}

	for _, r := range sample {
		if text := sampleCell(r, index); looksLikeAmount(text) && !looksNumeric(text) {
			c.sink.Warn("amounts "+c.name, fmt.Sprintf("column %q has amounts such as %.40q, which stay text and cannot "+
				"be summed; %s makes them numbers", c.name, text, Option("--number-column", c.name)))
			return
		}
	}
}

func (c *column) adviseOnDates(sample []row, index int) {
	dates := dateColumn{orders: anyOrder}
	dates.learn(sample, index)

	var example, order string
	var first clock
	for _, r := range sample {
		text := sampleCell(r, index)
		m, ok := parseMoment(text)
		if !ok {
			continue
		}
		if !first.hasZone {
			first = m.clock
		}

		mixesZones := c.stated == 0 && m.hasZone && m.offset != first.offset
		if example == "" && (mixesZones || !m.sortsAs(text)) {
			example = text
		}
		if _, err := m.resolve(dates.orders); err == errDateOrder {
			order = ", with --date-order dmy, mdy or ymd"
		}
	}

	if example != "" {
		c.sink.Warn("dates "+c.name, fmt.Sprintf("column %q has dates or times such as %.40q, which stay text and "+
			"can compare wrongly; %s converts them to ISO 8601%s", c.name, example, Option("--date-column", c.name), order))
	}
}

// sortsAs reports whether the moment's text has the form of ISO 8601.
func (m *moment) sortsAs(text string) bool {
	date := strings.Join(m.parts[:], "-")
	isISO := m.spelledOut && len(date) == len("2026-01-31") && strings.HasPrefix(text, date)
	return (isISO || !m.hasDate()) && (m.sortable || !m.hasTime)
}

// mostly reports whether more than three quarters of a column's first values pass a test.
func mostly(sample []row, index int, test func(string) bool) bool {
	const enough = 100
	var values, passed int
	for _, r := range sample {
		text := sampleCell(r, index)
		if text == "" || text == "-" {
			continue
		}

		values++
		if test(text) {
			passed++
		}
		if values == enough {
			break
		}
	}
	return 4*passed > 3*values
}

// totalLabels begin the rows that spreadsheets add below a table.
var totalLabels = []string{"total", "totals", "grand total", "subtotal", "sum"}

func isTotal(r row) bool {
	first := r.cells[0]
	return slices.ContainsFunc(totalLabels, func(label string) bool {
		return len(label) == len(first) && strings.EqualFold(label, first)
	})
}
