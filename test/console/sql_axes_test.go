package console

import (
	"testing"

	"github.com/korvet-io/korvet/test/harness"
)

// openSQLPage starts a broker, and opens its SQL page.
func openSQLPage(t *testing.T) (tab, api) {
	_, a := start(t, harness.Profile{FileTier: true, Args: withDuckDB(t)})
	b := openBrowser(t, a.broker)
	b.MustEvalOnNewDocument(recordQueries)
	b.visit("/sql")
	return b, a
}

// drawnLines describes each line by the labels of its points from left to right, with a dash where two are joined.
const drawnLines = `() => {
	const readings = [...document.querySelectorAll("#chart .reading")];
	const distance = (reading, x) => Math.abs(reading.x.baseVal.value + reading.width.baseVal.value / 2 - x);
	const labelAt = (x) => readings.toSorted((a, b) => distance(a, x) - distance(b, x))[0].textContent.split("\n")[0];
	const describe = (line) => [...line.getAttribute("d").matchAll(/([ML])([\d.]+)/g)]
		.map(([, step, x]) => (step === "L" ? " - " : " | ") + labelAt(Number(x))).join("").slice(3);
	return [...document.querySelectorAll("#chart .line")].map(describe).join(" / ").replaceAll(":00:00", "h");
}`

func TestLinesHaveOrderedAxesAndGapsInChromium(t *testing.T) {
	b, _ := openSQLPage(t)
	b.show("SELECT 1")
	b.click("#chart-kind button", "Line")

	// Each list has the steps from the beginning of 2026, in the order of the rows.
	after := func(unit, steps string) string {
		return " FROM (SELECT i, TIMESTAMP '2026-01-01' + INTERVAL (i) " + unit + " AS t FROM unnest([" + steps + "]) s(i))"
	}
	const twoShops = ` FROM (SELECT shop, DATE '2026-01-01' + INTERVAL (i) MONTH AS t
		FROM (VALUES ('a', 6), ('a', 7), ('a', 11), ('b', 0), ('b', 1), ('b', 7)) v(shop, i))`
	const berlin = "t AT TIME ZONE 'Europe/Berlin'"

	for _, c := range []struct{ query, want string }{
		{"SELECT t::DATE, 1" + after("MONTH", "6, 0, 3, 1, 11"), "2026-01-01 - 2026-02-01 | 2026-04-01 | 2026-07-01 | 2026-12-01"},
		{"SELECT t::DATE, 1" + after("MONTH", "0, 2, 4, 6"), "2026-01-01 | 2026-03-01 | 2026-05-01 | 2026-07-01"},
		{"SELECT t::DATE, 1" + after("MONTH", "0, 3, 9"), "2026-01-01 - 2026-04-01 | 2026-10-01"},
		{"SELECT t::DATE AS month, 1" + after("MONTH", "0, 3, 9"), "2026-01-01 | 2026-04-01 | 2026-10-01"},
		{"SELECT last_day(t) AS d, 1" + after("MONTH", "0, 1, 2, 4"), "2026-01-31 - 2026-02-28 - 2026-03-31 | 2026-05-31"},
		{"SELECT t::DATE, 1" + after("YEAR", "0, 2, 3, 6"), "2026-01-01 | 2028-01-01 - 2029-01-01 | 2032-01-01"},
		{"SELECT t::DATE, 1" + after("WEEK", "0, 2, 5"), "2026-01-01 | 2026-01-15 | 2026-02-05"},
		{"SELECT t, 1" + after("HOUR", "0, 2, 5"), "2026-01-01 00h | 2026-01-01 02h | 2026-01-01 05h"},
		{"SELECT t, 1" + after("HOUR", "0, 6, 12, 18, 30"),
			"2026-01-01 00h - 2026-01-01 06h - 2026-01-01 12h - 2026-01-01 18h | 2026-01-02 06h"},
		{"SELECT " + berlin + ", 1" + after("DAY", "86, 87, 88, 90"), "2026-03-27 23h - 2026-03-28 23h - 2026-03-29 22h | 2026-03-31 22h"},
		{"SELECT " + berlin + ", 1" + after("MONTH", "2, 3, 6, 9"), "2026-02-28 23h - 2026-03-31 22h | 2026-06-30 22h | 2026-09-30 22h"},

		{"SELECT hour(t), 1" + after("HOUR", "20, 3, 0, 7, 8"), "0 | 3 | 7 - 8 | 20"},
		{"SELECT strftime(t, '%Y%m')::INT AS month, 1" + after("MONTH", "11, 12, 14"), "202612 - 202701 | 202703"},

		{"SELECT strftime(t, '%Y-%m'), shop, 1" + twoShops, "2026-07 - 2026-08 | 2026-12 / 2026-01 - 2026-02 | 2026-08"},
		{"SELECT strftime(t, '%b'), shop, 1" + twoShops, "Jul - Aug | Dec / Jan - Feb | Aug"},
		{"SELECT monthname(t), 1" + after("MONTH", "0, 1, 3, 7") + " ORDER BY 1", "January - February | April | August"},
		{"SELECT strftime(t, '%b'), 1" + after("MONTH", "6, 11, 0"), "Jan | Jul | Dec"},
		{"SELECT strftime(t, '%b'), 1" + after("MONTH", "10, 11, 12, 14") + " ORDER BY t", "Nov - Dec - Jan | Mar"},
		{"SELECT strftime(t, '%b %Y'), 1" + after("MONTH", "12, 14, 11"), "Dec 2026 - Jan 2027 | Mar 2027"},
		{"SELECT strftime(t, '%Y'), 1" + after("YEAR", "3, 0, 1"), "2026 - 2027 | 2029"},
		{"SELECT year(t) || '-Q' || quarter(t), 1" + after("MONTH", "12, 9, 0"), "2026-Q1 | 2026-Q4 - 2027-Q1"},
		{"SELECT strftime(t, '%G-W%V'), 1" + after("WEEK", "55, 53, 52"), "2026-W53 - 2027-W01 | 2027-W03"},
		{"SELECT strftime(t, '%Y-%m-%d'), 1" + after("DAY", "31, 30, 27"), "2026-01-28 | 2026-01-31 - 2026-02-01"},
		{"SELECT dayname(t), 1" + after("DAY", "0, 1, 4"), "Monday | Thursday - Friday"},
		{"SELECT strftime(t, '%Y-%m-%d %H:00'), 1" + after("HOUR", "24, 23, 20"), "2026-01-01 20:00 | 2026-01-01 23:00 - 2026-01-02 00:00"},
		{"SELECT strftime(t, '%H:%M'), 1" + after("HOUR", "9, 5, 6"), "05:00 - 06:00 | 09:00"},
		{"SELECT strftime(t, '%H'), 1" + after("HOUR", "9, 5, 6"), "05 - 06 | 09"},

		{"FROM (VALUES ('v2', 'a', 1), ('v10', 'a', 1), ('v1', 'b', 1), ('v10', 'b', 1))", "v2 - v10 / v1 | v10"},
		{"FROM (VALUES ('seen', 9), ('added', 5), ('paid', 2))", "seen - added - paid"},
	} {
		b.show(c.query)
		if got := b.MustEval(drawnLines).Str(); got != c.want {
			t.Errorf("%s\n got %s\nwant %s", c.query, got, c.want)
		}
	}

	b.click("#chart-kind button", "Bar")
	b.show("FROM (VALUES ('Jul', 2), ('Jan', 3), ('Dec', 1))")
	b.expectTexts("#chart text[text-anchor=middle]", "Jan Jul Dec")
	b.show("FROM (VALUES ('Jul', 3), ('Jan', 2), ('Dec', 1)) ORDER BY 2 DESC")
	b.expectTexts("#chart text[text-anchor=middle]", "Jul Jan Dec")
}
