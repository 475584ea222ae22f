package console

import (
	"strings"
	"testing"

	"github.com/go-rod/rod/lib/input"
	"github.com/go-rod/rod/lib/proto"
)

const shops = "SELECT i AS n, shop, i * length(shop) AS sold, i AS lost FROM range(3) r(i), unnest(['a', 'b&b']) s(shop)"

// followCopiedLink opens the page's link as a colleague would, and runs it.
func (b tab) followCopiedLink() {
	b.t.Helper()
	check(b.t, proto.BrowserGrantPermissions{Permissions: []proto.BrowserPermissionType{
		proto.BrowserPermissionTypeClipboardReadWrite, proto.BrowserPermissionTypeClipboardSanitizedWrite,
	}}.Call(b.Browser()))
	b.click("#share", "Copy link")
	b.see("#share", "Copied")
	link := b.MustEval("() => navigator.clipboard.readText()").Str()

	b.visit("/tables")
	b.visit(strings.TrimPrefix(link, b.root))
	b.see("#progress", "Not run yet")
	b.click("#run", "Run")
	b.see("#outcome", "row")
}

func TestALinkHasTheQueryOfTheResultInChromium(t *testing.T) {
	b, _ := openSQLPage(t)
	b.write("SELECT '🚕', 1 + (\nSELECT 7 AS seven\n)")
	b.Keyboard.MustType(input.ArrowUp, input.Home)
	b.press(input.ShiftLeft, input.End)
	b.click("#run", "Run selection")
	b.expectTexts("#grid td", "7")
	b.write("SELECT '🚕', 100 + (\nSELECT 7 AS seven\n)")
	b.followCopiedLink()
	b.expectTexts("#grid td", "7")

	b.show("SELECT 2")
	b.press(input.ControlLeft, input.Home)
	b.MustInsertText("SELECT 1;\n")
	b.press(input.ControlLeft, input.End)
	b.MustInsertText(";\nSELECT 3")
	b.see("#run", "Run statement 3")
	b.followCopiedLink()
	b.expectTexts("#grid td", "2")

	b.write("SELECT 4")
	b.click("#share", "Copy link")
	b.see("#link-notes", "as you have edited it")
}

func TestALinkHasHiddenSeriesAndSortingInChromium(t *testing.T) {
	b, _ := openSQLPage(t)
	b.show(shops)
	b.click("#chart-kind button", "Line")
	b.click("#chart-y label", "lost")
	b.click(".legends button", "b&b")
	b.click("#grid th", "sold")
	b.click("#grid th", "sold")

	b.followCopiedLink()
	b.expectTexts(".legends [aria-pressed=false]", "b&b")
	b.expectTexts("#grid td:nth-child(3)", "6 3 2 1 0 0")

	b.visit("/sql#q=SELECT+1&selection=3-99&sort=n&order=up")
	b.see("#link-notes", "selection is ignored")
	b.see("#link-notes", "order is ignored")
}

func TestChartChoicesStayOnlyWithARefinedQueryInChromium(t *testing.T) {
	b, _ := openSQLPage(t)
	b.show(shops)
	b.click("#chart-kind button", "Line")
	b.click("#chart-y label", "lost")
	b.click(".legends button", "b&b")

	b.show(shops + " WHERE i > 0")
	b.see("#chart .legends", "sold by n")
	b.expectTexts(".legends [aria-pressed=false]", "b&b")

	b.show("SELECT i AS n, i AS sold, i AS kept FROM range(3) r(i)")
	b.expectTexts(".legends [aria-pressed=true]", "sold kept")
	b.await("a link without the former choices", `() => location.hash.endsWith("&chart=line")`)
}
