package console

import (
	"testing"

	"github.com/go-rod/rod/lib/input"

	"github.com/korvet-io/korvet/test/harness"
)

// The steps build on each other. All run below a proxy's path.
func TestViewsInChromium(t *testing.T) {
	_, a := start(t, harness.Profile{FileTier: true, Args: []string{
		"--korvet.allow-anonymous=true", "--korvet.sql.enabled=true", "--korvet.sql.duckdb-dir=" + harness.InstalledDuckDB(t),
	}})
	a.expect(`POST /topics {"topic":"orders","table":"auto"}`, 200)
	a.expect(`POST /topics/orders/records {"city":"Rome","code":"7","amount":5}`, 200)

	b := openBrowser(t, a.broker).belowPath()
	b.MustEvalOnNewDocument(recordQueries)
	for _, step := range []func(tab, api){saveAView, editAView, createAViewBySQL, editInPostgreSQL, seeAFailingView, renameAndDropAView} {
		step(b, a)
	}
}

func saveAView(b tab, _ api) {
	b.visit("/views")
	b.see(".empty", "No views yet")
	b.click(".empty a", "SQL page")
	b.see("#sources summary", "orders")
	b.write(`SELECT city AS "City", sum(code::INT) AS total, '` + markup + `' AS note FROM orders GROUP BY 1;`)
	b.click("#save", "Save as view")
	b.submit("#save-view", "name", "Totals", "kind", "Materialized view", "key", `"City"`, "refresh", "2s")

	b.see("#view-rows", "1")
	b.see("#definition pre", markup)
	b.see("#view-columns", "total")
	b.see("#method", "verything")
	b.expectLinksBelowRoot()

	b.click("#definition a", "totals")
	b.see("header .tag", "materialized view")
	b.await("no refused action", `() => !document.querySelector("header [data-open]")`)
	b.click("header a", "Open the view")
	b.click("header a", "Query")
	b.seeInEditor(".cm-line", "FROM totals")
	b.click("#run", "Run")
	b.see("#grid td", "Rome")
}

func editAView(b tab, a api) {
	b.visit("/views/totals")
	b.click("header a", "Edit")
	b.seeInEditor(".cm-line", `CREATE OR REPLACE MATERIALIZED VIEW totals WITH (key = '"City"', refresh = '2s') AS`)
	b.click("#run", "Run")
	b.see("#done", "The statement has run")
	a.expect("GET /views/totals", 200, `"key":["City"]`, `"refresh_ms":2000`)
}

func createAViewBySQL(b tab, _ api) {
	b.visit("/tables")
	b.visit("/sql#refresh=1")
	b.see("#sources summary", "totals")
	b.query("CREATE VIEW roman AS SELECT amount AS lire FROM orders")
	b.see("#done", "The statement has run")
	b.see("#sources summary", "roman")
	b.expectNoMoreQueries()

	b.write("FROM rom")
	b.seeInEditor(firstCompletion, "roman")
	b.Keyboard.MustType(input.Tab)
	b.MustInsertText(" SELECT lir")
	b.seeInEditor(firstCompletion, "lire")
}

func editInPostgreSQL(b tab, a api) {
	a.expect(`POST /sql {"query":"SELECT 1","dialect":"postgresql"}`, 400, "only a statement about views")
	a.expect(`POST /sql {"query":"CREATE VIEW halves AS SELECT amount / 2 AS half FROM orders","dialect":"postgresql"}`, 200)
	b.visit("/views/halves")
	b.see("#view-columns", "half")
	b.click("header button", "Edit")
	b.submit("#edit", "query", "CREATE OR REPLACE VIEW halves AS SELECT amount / 3 AS third FROM orders")
	b.see("#view-columns", "third")
	a.expect(`POST /sql {"query":"FROM halves"}`, 200, `"rows":[["1"]]`)
}

func seeAFailingView(b tab, a api) {
	a.expect(`POST /topics/orders/records {"city":"Oslo","code":"<i>x</i>","amount":1}`, 200)
	b.visit("/")
	b.click("#troubled-views a", "totals")
	b.see("#last-error", "<i>x</i>")
	b.click("header button", "Refresh")
	b.submit("#refresh-view")
	b.see("#refresh-view .error", "<i>x</i>")
	b.visit("/views")
	b.see("td .state", "Failing")
	b.fitsAPhone("/views", "/views/totals")
}

func renameAndDropAView(b tab, a api) {
	b.visit("/views/roman")
	b.click("header button", "Rename")
	b.submit("#rename", "name", "italian")
	b.see("h1", "italian")

	b.click("header button", "Drop")
	b.submit("#drop", "name", "roman")
	b.see("#drop .error", "does not match")
	b.submit("#drop", "name", "italian")
	b.see("#total", "2")
	a.expect("GET /views/italian", 404)
}
