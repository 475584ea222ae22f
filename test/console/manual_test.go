package console

import (
	"testing"

	"github.com/go-rod/rod/lib/input"

	"github.com/korvet-io/korvet/internal/manual"
	"github.com/korvet-io/korvet/internal/web/docsite"
	"github.com/korvet-io/korvet/test/harness"
)

func TestTheManualIsSearchedWhenServedAndFromFiles(t *testing.T) {
	p, _ := start(t, harness.Profile{FileTier: true})
	b := openBrowser(t, p.Brokers[0])
	b.MustSetViewport(1280, 800, 1, false)

	b.visit("/topics")
	b.click("aside a", "Manual")
	searchManual(b)
	b.fitsAPhone("/docs/", "/docs/reference/settings", "/docs/internals/architecture", "/docs/no/such/page")
	b.click("a.console", "Console")
	b.see("aside a", "Topics")

	m, err := manual.Builtin()
	check(t, err)
	dir := t.TempDir()
	check(t, docsite.Write(m, dir))
	b.root = "file://" + dir
	b.visit("/guides/backup.html")
	searchManual(b)
}

func searchManual(b tab) {
	b.t.Helper()
	search := func(query string) {
		b.see(".bar input", "")
		b.MustElement(".bar input").MustSelectAllText().MustInput(query)
		b.see(".results [role=status]", query)
	}

	search("<zzxq qqxz=xxqz> (")
	b.see(".results [role=status]", "No results")

	search("<img src=x> fencing")
	if b.MustHas(".results img") {
		b.t.Error("the query has become HTML")
	}

	search("fencing")
	b.see(".results small", "adr/fencing")

	// A page's title wins over other pages' text, and over an internal page with the same name.
	search("schema registry")
	b.see(".results li:first-child small", "reference/schema-registry")

	search("korvet.redis.uri")
	b.see(".results li:first-child mark", "korvet.redis.uri")
	b.Keyboard.MustType(input.Enter)
	b.see("tr:target", "korvet.redis.uri")
}
