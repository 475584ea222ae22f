package clients

import (
	"strings"
	"testing"
)

// These queries use the constructs of Grafana's PostgreSQL data source. Grafana itself does not run.

// isOnSearchPath is a condition for the tables of information_schema that need no schema before their name.
const isOnSearchPath = `quote_ident(table_schema) IN (
	SELECT CASE WHEN trim(path[n]) = '"$user"' THEN user ELSE trim(path[n]) END
	FROM generate_series(array_lower(string_to_array(current_setting('search_path'), ','), 1),
			array_upper(string_to_array(current_setting('search_path'), ','), 1)) AS n,
		string_to_array(current_setting('search_path'), ',') path)`

func TestGrafanasQueryBuilder(t *testing.T) {
	pool := connect(t, start(t).url())

	expect(t, lines(t, pool, "SELECT current_setting('server_version_num')::int / 100"), "1500")
	expect(t, lines(t, pool, "SELECT extversion FROM pg_extension WHERE extname = 'timescaledb'"))
	expect(t, lines(t, pool, "SELECT schema_name FROM information_schema.schemata "+
		"WHERE schema_name NOT IN ('pg_catalog', 'information_schema') ORDER BY 1"), "copied", "public")

	expect(t, lines(t, pool, `SELECT CASE WHEN `+isOnSearchPath+` THEN quote_ident(table_name)
			ELSE quote_ident(table_schema) || '.' || quote_ident(table_name) END AS "table"
		FROM information_schema.tables WHERE quote_ident(table_schema) NOT IN ('pg_catalog', 'information_schema')
		ORDER BY CASE WHEN `+isOnSearchPath+` THEN 0 ELSE 1 END, 1`),
		"trips", "zones", "copied.trips", "copied.zones")

	const columns = `SELECT quote_ident(column_name) AS "column", data_type AS "type" FROM information_schema.columns
		WHERE CASE WHEN array_length(parse_ident(NAME), 1) = 2
			THEN quote_ident(table_schema) = (parse_ident(NAME))[1] AND quote_ident(table_name) = (parse_ident(NAME))[2]
			ELSE quote_ident(table_name) = NAME AND ` + isOnSearchPath + ` END`
	for _, name := range []string{"'trips'", "'public.trips'"} {
		got := lines(t, pool, strings.ReplaceAll(columns, "NAME", name))
		if strings.Count(got, "\nkm|double precision\nstarted|timestamp with time zone\n") != 1 {
			t.Errorf("the columns of %s:\n%s", name, got)
		}
	}
}

// macros expands Grafana's macros for the day 2027-01-02.
var macros = strings.NewReplacer(
	"$__timeGroupAlias(_kafka_timestamp, '1h')", `floor(extract(epoch from _kafka_timestamp)/3600)*3600 AS "time"`,
	"$__timeFilter(_kafka_timestamp)", "_kafka_timestamp BETWEEN '2027-01-02T00:00:00Z' AND '2027-01-02T23:59:59.999Z'",
	"$__time(started)", `started AS "time"`,
	"$__timeEpoch(started)", `extract(epoch from started) as "time"`,
	"$__timeGroup(started, '500ms')", "floor(extract(epoch from started)/0.5)*0.5",
	"$__timeFrom()", "'2027-01-02T00:00:00Z'",
	"$__unixEpochFilter(seconds)", "seconds >= 1798848000 AND seconds <= 1798934399",
	"$__unixEpochGroup(seconds, '1h')", "floor((seconds)/3600)*3600",
)

func TestGrafanasTimeMacros(t *testing.T) {
	w := start(t)
	pool := connect(t, w.url())

	expect(t, lines(t, pool, macros.Replace(w.recipe(t, "Grafana"))), "1798884000|Oslo|7.25", "1798884000|Rome|2.5")
	expect(t, lines(t, pool, macros.Replace("SELECT $__time(started), $__timeEpoch(started), $__timeGroup(started, '500ms') "+
		"FROM trips WHERE started > $__timeFrom() ORDER BY 1 LIMIT 1")), "2027-01-02 10:00:00.123+00|1798884000.123000|1798884000.0")
	expect(t, lines(t, pool, macros.Replace("SELECT $__unixEpochGroup(seconds, '1h'), count(*) "+
		"FROM (SELECT extract(epoch FROM started)::bigint AS seconds FROM trips) t WHERE $__unixEpochFilter(seconds) GROUP BY 1")),
		"1798884000|2")
}
