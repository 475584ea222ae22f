package console

import (
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/go-rod/rod/lib/input"
	"github.com/go-rod/rod/lib/proto"

	"github.com/korvet-io/korvet/test/harness"
)

// recordQueries keeps the texts that a page has sent in window.sent.
const recordQueries = `{
	const original = fetch;
	window.sent = [];
	window.fetch = (url, options) => {
		if (url.endsWith("/sql") && options.body) sent.push(JSON.parse(options.body).query);
		return original(url, options);
	};
}`

const firstCompletion = ".cm-tooltip:not(.cm-tooltip-autocomplete-disabled) li:first-child"

func (b tab) press(modifier, key input.Key) { b.KeyActions().Press(modifier).Type(key).MustDo() }

func (b tab) seeInEditor(selector, text string) {
	b.t.Helper()
	b.await(text+" in the editor's "+selector, `(selector, text) =>
		[...editor.shadowRoot.querySelectorAll(selector)].some((e) => e.textContent.includes(text))`, selector, text)
}

func (b tab) write(query string) {
	b.MustEval(`() => editor.shadowRoot.querySelector(".cm-content").focus()`)
	b.press(input.ControlLeft, input.KeyA)
	b.MustInsertText(query)
}

func (b tab) query(text string) {
	b.write(text)
	b.press(input.ControlLeft, input.Enter)
}

// expectNoMoreQueries relies on the order of a page's timers: one for a refresh after a second would fire before this.
func (b tab) expectNoMoreQueries() {
	b.t.Helper()
	const script = `async () => {
		const before = sent.length;
		await new Promise((resolve) => setTimeout(resolve, 1500));
		return sent.slice(before).join();
	}`
	if sent := b.MustEval(script).Str(); sent != "" {
		b.t.Errorf("the page has sent %q", sent)
	}
}

// The steps build on each other. All run below a proxy's path, as a user who may read one topic.
func TestSQLPageInChromium(t *testing.T) {
	admin, _, client := startWithACLs(t, 1, "--korvet.sql.enabled=true", "--korvet.sql.max-rows=500",
		"--korvet.sql.duckdb-dir="+harness.InstalledDuckDB(t))
	admin.expect(`POST /topics {"topic":"private","table":"json"}`, 200)
	admin.expect(`POST /topics {"topic":"orders","table":"json",
		"configs":{"remote.storage.iceberg.column.prefix":"kafka_"}}`, 200)
	check(t, client.ProduceSync(t.Context(), numbered("orders", 600, 1, time.Now().Add(-time.Hour))...).FirstErr())
	admin.expect(`POST /topics/orders/messages {"value":"{\"n\":9007199254740993,\"order\":\"`+markup+`\"}"}`, 200)

	b := openBrowser(t, admin.broker).belowPath()
	b.MustEvalOnNewDocument(recordQueries)
	for _, step := range []func(tab, api){
		openSharedQuery, refreshQuery, queryATable, queryWithKeys, pointAtError, drawCharts, downloadResult, stopQueries,
		changeUser,
	} {
		step(b, admin)
	}
}

const countQuery = "SELECT count(*) + 0 AS \"a&b #1\"\nFROM orders"

func openSharedQuery(b tab, _ api) {
	link := "/sql#q=" + strings.ReplaceAll(url.QueryEscape(countQuery), "%2A", "*") + "&chart=bar&refresh=1"
	b.visit(link)
	b.submit("#login", "user", "alice", "password", password)
	b.seeInEditor(".cm-line", `+ 0 AS "a&b #1"`)
	b.see("#progress", "Not run yet")
	b.expectNoMoreQueries()
	b.see("#sources .entry", "kafka_offset")
	if b.MustEval("() => sent.length").Int() > 0 || strings.Contains(b.MustHTML(), "private") {
		b.t.Error("the link has run its query, or the page names a table that alice may not read")
	}

	check(b.t, proto.BrowserGrantPermissions{Permissions: []proto.BrowserPermissionType{
		proto.BrowserPermissionTypeClipboardReadWrite, proto.BrowserPermissionTypeClipboardSanitizedWrite,
	}}.Call(b.Browser()))
	b.click("#share", "Copy link")
	b.await("the link in the clipboard", `async (link) => await navigator.clipboard.readText() === link`, b.root+link)
}

func refreshQuery(b tab, a api) {
	b.click("#run", "Run")
	b.see("#grid td", "601")
	b.write("SELECT half")
	b.see("#progress", "as you last ran it")
	a.expect(`POST /topics/orders/messages {"value":"{}"}`, 200)
	b.see("#grid td", "602")
	b.await("only the first text, and the focus in the editor",
		`(query) => sent.every((text) => text === query) && document.activeElement === editor`, countQuery)

	const hide = `(value) => {
		Object.defineProperty(document, "hidden", {value, configurable: true});
		document.dispatchEvent(new Event("visibilitychange"));
	}`
	b.MustEval(hide, true)
	a.expect(`POST /topics/orders/messages {"value":"{}"}`, 200)
	b.expectNoMoreQueries()
	b.MustEval(hide, false)
	b.see("#grid td", "603")

	// A site that has opened the page can change its fragment.
	b.MustEval(`() => { location.hash = "q=SELECT+42&refresh=1&chart=pie" }`)
	b.see("#link-notes", "must be line or bar")
	b.see("#progress", "Not run yet")
	b.expectNoMoreQueries()
}

func queryATable(b tab, _ api) {
	b.visit("/tables/orders")
	b.click("header a", "Query")
	b.seeInEditor(".cm-line", `SELECT kafka_timestamp, kafka_key, n, "order"`)
	b.press(input.ControlLeft, input.Enter)
	b.see("#outcome", "100 rows")
	b.see("#grid td.n", "9007199254740993")
	b.see("#grid td", markup)
	b.see("#grid td.absent", "null")
	b.expectLinksBelowRoot()

	for example, reading := range map[string]string{"Records by order": markup + "\nrecords: 1", "per minute": ":00\nrecords"} {
		b.visit("/tables")
		b.click("nav a", "SQL")
		b.click("#examples button", example)
		b.see("#chart .reading", reading)
	}
}

func queryWithKeys(b tab, _ api) {
	complete := func(typed, option, want string) {
		b.t.Helper()
		b.MustInsertText(typed)
		b.seeInEditor(firstCompletion, option)
		b.Keyboard.MustType(input.Tab)
		b.seeInEditor(".cm-line", want)
	}
	b.write("SELECT ")
	complete("kafka_k", "kafka_key", "SELECT kafka_key")
	b.MustInsertText(" AS sel")
	b.seeInEditor(firstCompletion, "SELECT")
	b.Keyboard.MustType(input.Enter)
	b.seeInEditor(".cm-line:not(:last-child)", "AS sel")

	b.write("FROM ")
	complete("ord", "orders", "FROM orders")
	complete(" o SELECT o.ord", "order", `o."order"`)
	complete(", kafka_of", "kafka_offset", ", kafka_offset")
	b.Keyboard.MustType(input.Slash, input.Digit2)
	b.MustInsertText(" WHERE n = 7")
	b.Keyboard.MustType(input.Tab)
	b.see("#run:focus", "Run")
	b.Keyboard.MustType(input.Enter)
	b.see("#grid td", "3.5")

	b.press(input.ShiftLeft, input.Tab)
	b.press(input.ShiftLeft, input.Tab)
	b.see("#share:focus", "")
}

func pointAtError(b tab, _ api) {
	b.query("SELECT '🚕🚕',\n  missing FROM orders")
	b.see("#problem", `"missing"`)
	b.seeInEditor(".cm-lintRange-error", "missing")
	b.click("#problem button", "Go to line 2, column 3")
	b.MustInsertText("n AS ")
	b.press(input.ControlLeft, input.Enter)
	b.see("#grid th", "missing")
	b.see("#outcome", "The first 500 rows")
	b.see("#warnings", "500")
	b.click("#more", "300 of 500")
	b.see("#grid tr:nth-child(500)", "🚕")
}

func drawCharts(b tab, _ api) {
	b.query(`SELECT TIMESTAMP '2026-01-31 08:00:00' + INTERVAL (n // 2) MINUTE AS t, ['even', 'odd'][n % 2 + 1] AS kind, n
		FROM orders WHERE n < 120`)
	b.see("#outcome", "120 rows")
	for _, kind := range []string{"Line", "Bar"} {
		b.click("#chart-kind button", kind)
		b.see("#chart text", "08:30")
		b.see("#chart .reading", "2026-01-31 08:01:00\neven: 2\nodd: 3")
	}
	b.click(".legends button", "odd")
	b.see("#chart svg:has(.series0):not(:has(.series1))", "")

	const colour = `() => getComputedStyle(editor.shadowRoot.querySelector(".cm-line span")).color`
	light := b.MustEval(colour).Str()
	b.click("#theme", "Theme")
	if b.MustEval(colour).Str() == light {
		b.t.Errorf("keywords are %s in both themes", light)
	}
	b.MustSetViewport(390, 800, 1, false)
	b.await("the result to fit a phone", `() =>
		document.documentElement.scrollWidth <= 390 && document.querySelector("#chart svg").getBBox().width < 390`)
	b.MustSetViewport(1280, 800, 1, false)

	b.query("SELECT 'text' AS t")
	b.see("#chart figcaption", "needs a column of numbers")
}

func downloadResult(b tab, _ api) {
	b.query("SELECT n, '=1+1' AS formula FROM orders ORDER BY n DESC")
	b.see("#grid td", "=1+1")
	download := b.Browser().Timeout(time.Minute).MustWaitDownload()
	b.click("#download", "Download")
	file := string(download())
	if strings.Count(file, "'=1+1") < 601 || !strings.Contains(file, "9007199254740993") {
		b.t.Errorf("the file begins with %.200q", file)
	}
}

func stopQueries(b tab, a api) {
	// The comment prevents completion, so only the running query loads the table.
	const endless = "SELECT max(a.n + b.n + c.n + d.n + e.n) FROM orders a, orders b, orders c, orders d, orders e -- end"
	const loads, canceled = `korvet_catalog_live_loads_total{result="ok"}`, `korvet_sql_query_seconds_count{result="canceled"}`
	for _, stop := range []func(){func() { b.click("#stop", "Stop") }, func() { b.click("nav a", "Topics") }} {
		a.awaitChange(loads, func() { b.query(endless) })
		a.awaitChange(canceled, stop)
	}
}

func changeUser(b tab, _ api) {
	b.click("nav a", "SQL")
	b.click("button", "Recent queries")
	b.click("#recent button", "AS formula")
	b.seeInEditor(".cm-line", "AS formula")

	b.click("button", "Log out")
	b.submit("#login", "user", "admin", "password", password)
	b.click("nav a", "SQL")
	b.see("#sources summary", "private")
	b.click("button", "Recent queries")
	b.see("#recent", "None yet")
}

func TestSQLPageWithoutDuckDBOrTablesInChromium(t *testing.T) {
	_, a := start(t, harness.Profile{FileTier: true,
		Args: []string{"--korvet.sql.enabled=true", "--korvet.sql.duckdb-dir=" + t.TempDir()}})
	a.expect(`POST /topics {"topic":"My.trips"}`, 200)
	a.expect(`POST /topics/My.trips/messages {"value":"{\"city\":\"Rome\",\"seat-row no\":7}"}`, 200)

	b := openBrowser(t, a.broker)
	b.visit("/sql")
	b.see("#off", "korvet duckdb install")
	b.see("#run:disabled", "Run")
	b.see("#welcome", "There is no table")
	b.click("#sources a", "Create table")
	b.submit("#table", "table", "Automatic columns")
	b.click("header a", "Query")
	b.seeInEditor(".cm-line", `_kafka_timestamp, _kafka_key, city, "seat-row no"`)
	b.seeInEditor(".cm-line", "FROM my_trips")
	b.write(`FROM "My.trips" SELECT cit`)
	b.seeInEditor(firstCompletion, "city")
	b.fitsAPhone("/tables", "/sql", "/tables/My.trips")
	b.see("[data-table=auto]", "Change")
}
