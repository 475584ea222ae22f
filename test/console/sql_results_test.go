package console

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/go-rod/rod/lib/input"

	"github.com/korvet-io/korvet/test/harness"
)

// These steps need no table, and each begins on a page of its own.
func TestSQLStatementsSortingAndChartsInChromium(t *testing.T) {
	_, a := start(t, harness.Profile{FileTier: true, Args: []string{
		"--korvet.sql.enabled=true", "--korvet.sql.max-rows=500", "--korvet.sql.duckdb-dir=" + harness.InstalledDuckDB(t),
	}})
	b := openBrowser(t, a.broker)
	b.MustEvalOnNewDocument(recordQueries)
	for _, step := range []func(tab, api){
		splitStatements, runStatements, sortLikeDuckDB, sortCutResult, showPlan, chooseSeries, chooseAxes, showGaps,
	} {
		b.visit("/tables")
		b.visit("/sql")
		step(b, a)
	}
}

// expectTexts waits until the elements of a selector have exactly these texts, joined by spaces.
func (b tab) expectTexts(selector, want string) {
	b.t.Helper()
	b.await(selector+" to be "+want, `(selector, want) =>
		[...document.querySelectorAll(selector)].map((e) => e.textContent).join(" ") === want`, selector, want)
}

// show runs a query, and waits for its result.
func (b tab) show(query string) {
	b.t.Helper()
	b.query(query)
	b.await("the result of "+query, `(query) => sent.at(-1) === query && !result.ariaBusy`, query)
	if problem := b.MustElement("#problem").MustText(); problem != "" {
		b.t.Fatalf("%s: %s", query, problem)
	}
}

func splitStatements(b tab, _ api) {
	const split = `async (text) => {
		const { statementsOf } = await import("/static/sql_statements.js");
		return statementsOf(text).map(({ from, to }) => text.slice(from, to)).join("|");
	}`
	for text, want := range map[string]string{
		"a; b ;;\n c -- d":                  "a;|b ;|c",
		`a ';''' ";"""; b`:                  `a ';''' ";""";|b`,
		`a '\'; b E'\';'; c else'\'; d`:     `a '\';|b E'\';';|c else'\';|d`,
		"a -- ';\n; /* /* ; */ ; */ b":      "a -- ';\n;|b",
		"a $$;$$ $x$ $$; $x$; b$$; c $1; d": "a $$;$$ $x$ $$; $x$;|b$$;|c $1;|d",
		"a; b 'c; d":                        "a;|b 'c; d",
		"-- a; b":                           "",
	} {
		if got := b.MustEval(split, text).Str(); got != want {
			b.t.Errorf("%q has the statements %q, want %q", text, got, want)
		}
	}

	// Whatever the text, the statements are in order, and each is one statement by itself.
	const fuzz = `async () => {
		const { statementsOf } = await import("/static/sql_statements.js");
		const parts = [";", ";", "'", '"', "e", "\\", "$", "$$", "--", "/*", "*/", "\n", " ", "a", "🚕"];
		let seed = 1;
		const pick = () => parts[(seed = (seed * 48271) % 2147483647) % parts.length];
		for (let n = 0; n < 20000; n++) {
			const text = Array.from({ length: n % 16 }, pick).join("");
			let end = 0;
			for (const { from, to } of statementsOf(text)) {
				const alone = statementsOf(text.slice(from, to));
				if (from < end || alone.length !== 1 || alone[0].to !== to - from) return text;
				end = to;
			}
		}
		return "";
	}`
	if text := b.MustEval(fuzz).Str(); text != "" {
		b.t.Errorf("%q is split wrongly", text)
	}
}

func runStatements(b tab, _ api) {
	b.query("SELECT '🚕;' AS one; -- first\nSELECT '🚕'; SELECT '🚕', missing;\nSELECT 4 AS four -- last")
	b.see("#grid th", "four")
	b.see("#run", "Run statement 4")

	b.Keyboard.MustType(input.ArrowUp, input.End)
	b.click("#run", "Run statement 3")
	b.seeInEditor(".cm-lintRange-error", "missing")
	b.click("#problem button", "Go to line 2, column 25")

	b.press(input.ControlLeft, input.Home)
	b.Keyboard.MustType(input.End)
	b.press(input.ControlLeft, input.Enter)
	b.see("#grid td", "🚕;")
	b.MustReload().MustWaitLoad()
	b.see("#run", "Run statement 1")

	b.write("FROM (\nSELECT 7 AS seven\n) WHERE false")
	b.Keyboard.MustType(input.ArrowUp, input.Home)
	b.press(input.ShiftLeft, input.End)
	b.click("#run", "Run selection")
	b.expectTexts("#grid td", "7")
}

func sortLikeDuckDB(b tab, a api) {
	for kind, values := range map[string]string{
		"HUGEINT":        "9007199254740993, -5, 9007199254740992, 10, 9, 170141183460469231731687303715884105727",
		"DECIMAL(38,20)": "'0.10000000000000000002', '-0.5', '0.10000000000000000001', '-10', '2'",
		"DOUBLE":         "'nan', '1e21', '-inf', 'inf', '-1e-7', '3'",
		"TIMESTAMPTZ":    "'2026-01-01 00:00:00.000002', '2026-01-01', '2026-01-01 00:00:00.000001', 'infinity', '12000-01-01', '-infinity'",
		"TIMESTAMP_NS":   "'2026-01-01 00:00:00.5', '2026-01-01 00:00:00.000000002', '2026-01-01 00:00:00.000000001'",
		"DATE":           "'0044-03-15 (BC)', '2026-01-01', '0100-01-01 (BC)', '0044-01-15 (BC)', '0001-01-01'",
		"INTERVAL":       "'10 days', '9 days', '-1 hour', '1 year', '100 hours', '2 months', '1 day 2 hours', '23 hours'",
		"TIMETZ":         "'10:00:00+02', '09:00:00+00', '03:15:00-05:30', '08:00:00.5+00'",
		"VARCHAR":        "'b', '🚕', 'ｚ', 'B', '', '10', '9', 'é'",
		"BLOB":           `'\xFF', 'b', '\x00', '\xC3\xA9'`,
		"BOOLEAN":        "true, false",
		"ENUM('z', 'a')": "'a', 'z'",
		"BIGINT[]":       "[10], [9, 1], [9], [], [9, NULL]",

		`STRUCT("a, b" BIGINT, c DECIMAL(4,1))`: `{'a, b': 10, c: 1}, {'a, b': 9, c: 10}, {'a, b': 9, c: 2}`,
	} {
		query := fmt.Sprintf("SELECT generate_subscripts(l, 1) AS n, unnest(l)::%s AS v FROM (SELECT [NULL, %s] AS l)", kind, values)
		b.show(query)
		for _, order := range []string{"v NULLS LAST", "v DESC NULLS LAST", "n"} {
			b.click("#grid th:last-child", "v")
			b.expectTexts("#grid td:first-child", a.firstColumn(query+" ORDER BY "+order))
		}
	}
}

// firstColumn returns the values of a query's first column, joined by spaces.
func (a api) firstColumn(query string) string {
	a.t.Helper()
	request, err := json.Marshal(map[string]string{"query": query})
	check(a.t, err)
	var result struct{ Rows [][]any }
	check(a.t, json.Unmarshal([]byte(a.expect("POST /sql "+string(request), 200)), &result))

	var values []string
	for _, row := range result.Rows {
		values = append(values, fmt.Sprint(row[0]))
	}
	return strings.Join(values, " ")
}

func sortCutResult(b tab, _ api) {
	b.show("SELECT range AS n FROM range(1000) ORDER BY 1")
	b.click("#grid th", "n")
	b.see("[aria-sort=ascending]", "n")
	b.Keyboard.MustType(input.Enter)
	b.expectTexts("#grid tbody tr:first-child", "499")
	b.see("#sort-note", "Only these 500 rows are sorted")

	b.show("SELECT range AS n FROM range(3) ORDER BY 1")
	b.expectTexts("#grid td", "0 1 2")
	b.click("#grid th", "n")
	b.expectTexts("#sort-note", "")
}

func showPlan(b tab, _ api) {
	b.show(`SELECT 'physical_plan' AS explain_key, repeat('│' || repeat(' ', 200) || '│' || chr(10), 60) AS explain_value`)
	b.await("the whole drawing, unwrapped", `() => {
		const plan = document.querySelector("#grid .plan pre");
		const lines = Math.round(plan.offsetHeight / parseFloat(getComputedStyle(plan).lineHeight));
		return plan.textContent.length === 60 * 203 && lines === 60 && grid.scrollHeight === grid.clientHeight;
	}`)
}

const hours = "FROM (SELECT range AS h, TIMESTAMP '2026-03-01' + INTERVAL (range) HOUR AS hour FROM range(24))"

func chooseSeries(b tab, _ api) {
	b.show("SELECT hour, status, 100000 // status AS n " + hours + ", unnest([200, 404, 500]) s(status)")
	b.click("#chart-kind button", "Line")
	b.expectTexts("#chart .legend", "200 404 500")

	b.show("SELECT hour, h % 3 AS a, h AS b " + hours)
	b.expectTexts("#chart .legend", "a b")

	b.show("SELECT hour, 's' || i AS shop, if(i = 0, -99, i) AS n " + hours + ", range(12) s(i) ORDER BY 1, i")
	b.expectTexts("#chart .legend", "s0 s5 s6 s7 s8 s9 s10 s11")
	b.see("#chart figcaption", "Only the 8 largest of 12 series")
}

func chooseAxes(b tab, _ api) {
	b.show(`SELECT hour, h AS "a&b", h % 2 AS odd, 2 * h AS twice, 3 * h AS thrice ` + hours)
	b.click("#chart-kind button", "Line")
	b.MustElement("#chart-x").MustSelect("a&b")
	b.MustElement("#chart-series").MustSelect("odd")
	b.click("#chart-y label", "twice")
	b.await("the choices in the link", `() => location.hash.endsWith("&chart=line&x=a%26b&y=thrice&series=odd")`)

	b.MustReload().MustWaitLoad()
	b.see("#progress", "Not run yet")
	b.click("#run", "Run")
	b.see("#chart .legends", "thrice by a&b")
	b.expectTexts("#chart .legend", "0 1")
	b.see("#chart .reading", "5\n1: 15")

	b.show("SELECT hour, h " + hours)
	b.see("#chart .legends", "h by hour")
	b.expectTexts("#chart figcaption", "")

	b.visit("/sql#q=SELECT+1+AS+n&chart=bar&x=gone")
	b.see("#progress", "Not run yet")
	b.click("#run", "Run")
	b.see("#chart figcaption", "no column named “gone”")
}

func showGaps(b tab, _ api) {
	b.show("SELECT 1")
	b.click("#chart-kind button", "Line")
	for query, want := range map[string]string{
		"SELECT hour, 1 " + hours:                                                          "1",
		"SELECT hour, 1 " + hours + " WHERE h NOT BETWEEN 6 AND 17":                        "2",
		"SELECT hour, 1 " + hours + " WHERE h IN (0, 1, 5, 9, 20)":                         "4",
		"SELECT hour, s, 1 " + hours + ", unnest(['a', 'b']) s(s) WHERE s = 'a' OR h != 3": "1 2",
		"SELECT hour, 's' || h % 2, 1 " + hours + " WHERE h != 9":                          "1 2",
		"SELECT DATE '2026-01-01' + INTERVAL (range) MONTH, 1 FROM range(12)":              "1",
		"SELECT epoch_ms(1000 * range + range * range % 7 * 140), 1 FROM range(99)":        "1",
	} {
		b.show(query)
		const pieces = `() => [...document.querySelectorAll("#chart .line")].map((e) => e.getAttribute("d").match(/M/g).length).join(" ")`
		if got := b.MustEval(pieces).Str(); got != want {
			b.t.Errorf("%s: the lines have %s pieces, want %s", query, got, want)
		}
	}

	b.click("#chart-kind button", "Bar")
	b.show("SELECT h, 1 " + hours + " WHERE h NOT BETWEEN 6 AND 17")
	b.see("#chart text", "10")
}
