package hints

import (
	"fmt"
	"strings"

	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/query/catalogrelay"
	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// Refusal returns why a request to the catalog must fail, or "". It refuses a live table to which the statements give an
// AT clause. That table has one snapshot, so DuckDB would return the present rows or none.
func (w *Tables) Refusal(urlPath string) string {
	table, isTable := catalogrelay.TableOf(urlPath)
	isLive := isTable && strings.EqualFold(catalogrelay.NamespaceOf(urlPath), w.Namespace+endpoint.LiveSuffix)
	if !isLive {
		return ""
	}

	script, _ := w.Script()
	if !script.TravelsOutside(w.Namespace, table) {
		return ""
	}
	return fmt.Sprintf("%s is a live table, which has no time travel: write %s.%[1]s, the table of copied records",
		sqltext.Name(table), sqltext.Name(w.Namespace))
}
