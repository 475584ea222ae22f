package clients

import (
	"fmt"
	"net"
	"path/filepath"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
	"github.com/korvet-io/korvet/test/harness/postgres"
)

func TestPythonsTools(t *testing.T) {
	python := filepath.Join(harness.PostgresClient(t, "tools"), "bin", "python")
	w := start(t)

	const tables = "['trips', 'zones']"
	for tool, want := range map[string][]string{
		"connectorx": {tables, `2|0.0500000000|2027-01-02T10:30:00+00:00|['b', 'c d']|{"name":"Bo"}`, "3"},
		"adbc": {
			tables + " True", "int64|timestamp[us, tz=UTC]|list<item: string>", "7.25",
			`2|0.05|2027-01-02T10:30:00+00:00|['b', 'c d']|{"name": "Bo"}`,
		},
		"duckdb": {
			tables, "BIGINT|DECIMAL(10,2)|TIMESTAMP WITH TIME ZONE|VARCHAR[]|VARCHAR", `2|0.05|1798885800.0|['b', 'c d']|{"name": "Bo"}`, "3",
		},
		"ibis": {tables, "int64|decimal(10, 2)|timestamp('UTC', 6)|array<string>|jsonb", "Rome|6.5"},
		"pgcli": {
			tables, "bigint|numeric|timestamp with time zone|text[]|jsonb", "public|trips", "_kafka_append_time|timestamp with time zone", "7.25",
		},
		"django": {
			`["db_table = 'trips'", "db_table = 'zones'"]`,
			"driver = models.JSONField|fare = models.DecimalField|id = models.BigIntegerField|started = models.DateTimeField|" +
				"stops = models.TextField",
			"7.25|{'name': 'Bo'}",
		},
	} {
		t.Run(tool, func(t *testing.T) {
			expect(t, run(t, python, source(t, "python/tools.py"), tool, "postgresql://ann@"+w.address+"/korvet"), want...)
		})
	}

	expect(t, run(t, python, "-c", w.recipe(t, "Polars")), "6.5")
}

func TestRails(t *testing.T) {
	harness.PostgresClient(t, "rails")

	expect(t, run(t, "ruby", source(t, "ruby/report.rb"), start(t).url()),
		"trips zones",
		"integer decimal datetime text jsonb",
		"[nil, [], [], []]",
		"0.05 2027-01-02T10:30:00Z b+c d Bo",
		"6.5")
}

func TestPostgresFDW(t *testing.T) {
	w := start(t)
	server := postgres.Start(t, harness.PostgreSQL(t))
	host, port, err := net.SplitHostPort(w.address)
	check(t, err)

	got, err := server.SQL(fmt.Sprintf(`CREATE EXTENSION postgres_fdw;
		CREATE SERVER korvet FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '%s', port '%s', dbname 'korvet');
		CREATE USER MAPPING FOR CURRENT_USER SERVER korvet;
		IMPORT FOREIGN SCHEMA public FROM SERVER korvet INTO public;
		ANALYZE trips;
		SELECT relname, reltuples FROM pg_class WHERE relkind = 'f' ORDER BY 1;
		SELECT id, fare, started, stops, driver FROM trips WHERE city = 'Oslo';
		SELECT city, sum(km) FROM trips GROUP BY city ORDER BY city`, host, port))
	check(t, err)
	expect(t, got, "trips|3", "zones|-1", `2|0.05|2027-01-02 10:30:00+00|{b,"c d"}|{"name": "Bo"}`, "Oslo|7.25", "Rome|6.5")
}
