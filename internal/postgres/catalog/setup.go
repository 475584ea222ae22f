// Package catalog gives DuckDB as much of PostgreSQL's pg_catalog and information_schema as common clients need.
//
// Setup defines views and macros that hide DuckDB's own, Rewrite points a query at them, and Variables fills them for
// one query with what its caller may see. Nothing is kept between queries.
package catalog

import (
	_ "embed"
	"strings"
)

var (
	//go:embed empty.sql
	emptySQL string
	//go:embed functions.sql
	functionsSQL string
	//go:embed views.sql
	viewsSQL string
)

// Setup returns the statements that a DuckDB process must run once, on one line.
func Setup() string {
	var lines []string
	for line := range strings.Lines(emptySQL + functionsSQL + viewsSQL) {
		if !strings.HasPrefix(line, "--") {
			lines = append(lines, strings.TrimSpace(line))
		}
	}
	return strings.Join(lines, " ")
}
