package main

import (
	"fmt"
	"strings"
)

// queries are those of the queries measure. Their results are ordered and their sums rounded, so that they do not
// depend on the order in which files are read.
var queries = []struct{ name, sql string }{
	{"group", "SELECT country, count(*) FROM $table GROUP BY 1 ORDER BY 1"},
	{"filtered sum", "SELECT event_type, round(sum(amount), 2) FROM $table WHERE country = 'DE' GROUP BY 1 ORDER BY 1"},
	{"text search", "SELECT count(*) FROM $table WHERE user_agent LIKE '%Linux%'"},
	{"top groups", "SELECT page, count(*) FROM $table GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 5"},
	{"distinct", "SELECT count(DISTINCT customer_id) FROM $table WHERE event_type = 'purchase'"},
	{"time range", "SELECT event_type, sum(quantity) FROM $table " +
		"WHERE event_time >= '2026-03-03 06:00:00' AND event_time < '2026-03-03 18:00:00' GROUP BY 1 ORDER BY 1"},
	{"lookup", "SELECT event_time, customer_id, page, amount FROM $table WHERE event_id = '$event'"},
	{"join", "SELECT a.country, count(*) FROM $table a JOIN $table b ON a.session_id = b.session_id " +
		"WHERE a.event_type = 'search' AND b.event_type = 'purchase' GROUP BY 1 ORDER BY 1"},
	{"nested field", "SELECT campaign.source, count(*) FROM $table WHERE event_type = 'purchase' GROUP BY 1 ORDER BY 1"},
	{"top rows", "SELECT amount, customer_id, page FROM $table ORDER BY 1 DESC, 2, 3 LIMIT 10"},
}

// dialect is what differs between the engines' SQL.
type dialect struct {
	table string // formats a catalog and "namespace.table"
}

var (
	queryEngines = []string{"duckdb", "clickhouse"}
	dialects     = map[string]dialect{
		"duckdb":     {"%s.%s"},
		"clickhouse": {"%s.`%s`"},
	}
)

// sides returns a query for korvet's table and for its baseline.
func (d dialect) sides(sql string, t queryTable) []string {
	on := func(catalog, table string) string {
		name := fmt.Sprintf(d.table, catalog, table)
		return strings.NewReplacer("$table", name, "$event", t.event).Replace(sql)
	}
	return []string{on("korvet", t.name), on("baseline", baselineNamespace+"."+t.kind)}
}
