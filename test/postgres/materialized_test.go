package postgres

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
)

func TestMaterializedViewsOnThePort(t *testing.T) {
	w := startViews(t)
	w.run("rows", aMaterializedViewHasOnlyItsQuerysColumns)
	w.run("failure", aFailingFirstRefreshFailsTheCommit)
	w.run("methods", aRefreshComputesOnlyWhatItMust)
}

func aMaterializedViewHasOnlyItsQuerysColumns(w viewWorld) {
	w.do(`BEGIN; CREATE MATERIALIZED VIEW revenue WITH (refresh = '1h') AS
		SELECT sum(total) AS "Total", avg(total) AS mean, country, array_agg(id ORDER BY id) AS ids FROM orders GROUP BY country;
		CREATE VIEW best AS SELECT max("Total") AS most FROM revenue; SAVEPOINT filling`)
	w.expectText("55000", "TABLE revenue")
	w.do("ROLLBACK TO filling; COMMIT")

	const all = "SELECT * FROM revenue ORDER BY country"
	w.expectText("15|7.500000000000000000|DE|{1,2} 7|7.000000000000000000|IT|{3}", all)
	produce(w.t, w.kafka, "orders", `{"id":4,"country":"IT","total":10,"at":"2027-01-03T09:00:00Z"}`)
	w.expectText("17", "REFRESH MATERIALIZED VIEW revenue; TABLE best")
	w.expectInDuckDB(`[{DECIMAL(38,0)}] [["17"]]`, "FROM best")
	w.expectText("", "SELECT _kafka_offset FROM copied.revenue LIMIT 0")
	w.expectText("42703", "SELECT _kafka_offset FROM revenue")

	w.defineInDuckDB("CREATE MATERIALIZED VIEW names AS SELECT {'of': buyer.name} AS who FROM orders WHERE id = 1")
	w.expectText(`{"of": "Ann"}|Ann`, "SELECT who, who->>'of' FROM names")
}

func aFailingFirstRefreshFailsTheCommit(w viewWorld) {
	w.expectText("22012", "CREATE MATERIALIZED VIEW failing AS SELECT 1 / (id - 1) AS n FROM orders")
	w.expectError("cast it to numeric(p,s)", "CREATE MATERIALIZED VIEW failing AS SELECT (id || 'e-19')::numeric AS n FROM orders")
	w.expectError("canceling statement due to statement timeout",
		"SET statement_timeout = 500; CREATE MATERIALIZED VIEW failing AS "+endless)
	w.expectText("42P01", "TABLE failing")
}

func aRefreshComputesOnlyWhatItMust(w viewWorld) {
	const byPeriod, always = "computes only the periods", "depends on the time"
	for period, want := range map[string]string{
		"date_trunc('hour', at)": byPeriod,
		"at::date":               byPeriod,
		"date_bin('15 minutes', at, '2027-01-01')":          byPeriod,
		"date_trunc('day', at AT TIME ZONE 'Europe/Rome')":  byPeriod,
		"date_trunc('hour', at AT TIME ZONE 'Europe/Rome')": byPeriod,
		"(at AT TIME ZONE 'Europe/Rome')::date":             byPeriod,
		"date_trunc('day', at, 'Europe/Rome')":              byPeriod,
		"date_trunc('hour', at, 'Europe/Rome')":             byPeriod,
		"date_trunc('month', at)::date":                     byPeriod,
		"date_trunc('hour', at + interval '1 day')":         byPeriod,
		"greatest(at, now())":                               always,
		"greatest(at, 'today')":                             always,
	} {
		w.do("DROP MATERIALIZED VIEW IF EXISTS rollup")
		query := "SELECT " + period + " AS period, round(avg(total), 2) AS mean, count(*) FROM orders GROUP BY 1"
		w.do("CREATE MATERIALIZED VIEW rollup AS " + query)
		if method := w.methodOf("rollup"); !strings.Contains(method, want) {
			w.t.Errorf("%s: the method is %q", period, method)
		}

		if want == byPeriod { // In Rome, this order is of the next day.
			produce(w.t, w.kafka, "orders", `{"id":5,"total":1,"at":"2027-01-02T23:40:00Z"}`)
			w.expectText(w.text(query+" ORDER BY 1"), "REFRESH MATERIALIZED VIEW rollup; TABLE rollup ORDER BY 1")
		}
	}
}

func (w viewWorld) methodOf(name string) string {
	type view struct {
		Name         string
		Materialized struct{ Method string }
	}
	var list struct{ Views []view }
	_, body := w.broker.Get("/api/v1/views")
	check(w.t, json.Unmarshal([]byte(body), &list))
	return list.Views[slices.IndexFunc(list.Views, func(v view) bool { return v.Name == name })].Materialized.Method
}

func TestTheCatalogShowsViews(t *testing.T) {
	w := startViews(t)
	w.do(`CREATE VIEW big (n) AS SELECT id, country::varchar(2), total / 3.0 AS third FROM orders;
		CREATE MATERIALIZED VIEW totals AS SELECT country, id, total FROM orders;
		CREATE UNIQUE INDEX totals_key ON totals (id, country); CREATE INDEX ON totals USING hash (total);
		COMMENT ON VIEW big IS 'Large'; COMMENT ON COLUMN big.third IS 'A third'; COMMENT ON COLUMN totals.id IS 'The order'`)
	w.defineInDuckDB("CREATE VIEW duck AS FROM orders SELECT sum(total) AS total")

	const columns = "SELECT column_name, data_type, character_maximum_length, numeric_precision FROM information_schema.columns WHERE "
	for query, want := range map[string]string{
		"SELECT oid::regclass::text, relkind, relhasindex FROM pg_class ORDER BY 1": "big|v|f copied.orders|r|f copied.totals|r|f duck|v|f " +
			"orders|r|f totals|m|t totals_key|i|f totals_total_idx|i|f",
		"SELECT table_name, table_type FROM information_schema.tables WHERE table_schema = 'public' ORDER BY 1": "big|VIEW duck|VIEW " +
			"orders|BASE TABLE totals|MATERIALIZED VIEW",
		"SELECT tablename FROM pg_tables WHERE schemaname = 'public'":              "orders",
		"SELECT viewname, viewowner FROM pg_views ORDER BY 1":                      "big|ANONYMOUS duck|ANONYMOUS",
		"SELECT matviewname, hasindexes, ispopulated, definition FROM pg_matviews": "totals|t|t|SELECT country, id, total FROM orders;",
		"SELECT table_name FROM information_schema.views ORDER BY 1":               "big duck",
		"SELECT pg_get_viewdef('duck'), pg_get_viewdef('orders'::regclass, true)":  "FROM orders SELECT sum(total) AS total;|",
		"SELECT count(*) FROM pg_depend":                                           "0",

		columns + "table_name = 'big' ORDER BY ordinal_position": "n|bigint||64 country|character varying|2| third|numeric||",
		columns + "table_name = 'duck'":                          "total|numeric||38",
		columns + "table_name = 'totals_key'":                    "",

		"SELECT attname FROM pg_attribute WHERE attrelid = 'totals'::regclass ORDER BY attnum": "country id total",

		"SELECT objoid::regclass::text, objsubid, description FROM pg_description ORDER BY 1, 2":      "big|0|Large big|3|A third totals|2|The order",
		"SELECT obj_description('big'::regclass, 'pg_class'), col_description('totals'::regclass, 2)": "Large|The order",
		"SELECT obj_description('big'::regclass, 'pg_type'), obj_description('duck'::regclass)":       "|",

		"SELECT indkey, indkey::int2[] FROM pg_index WHERE indisunique":  "2 1|{2,1}",
		"SELECT indexdef FROM pg_indexes WHERE indexname = 'totals_key'": "CREATE UNIQUE INDEX totals_key ON public.totals USING btree (id, country)",
		`SELECT relname, amname, indisunique, string_agg(attname, ',' ORDER BY attnum) FROM pg_index JOIN pg_class c ON c.oid = indexrelid
			JOIN pg_am m ON m.oid = relam JOIN pg_attribute ON attrelid = indrelid AND attnum = ANY (indkey) GROUP BY 1, 2, 3 ORDER BY 1`: "" +
			"totals_key|btree|t|country,id totals_total_idx|hash|f|total",
	} {
		w.expectText(want, query)
	}

	w.do("BEGIN; CREATE VIEW drafted AS SELECT n FROM big; CREATE OR REPLACE VIEW big AS SELECT 1 AS m")
	w.expectText("m", "SELECT attname FROM pg_attribute WHERE attrelid = 'big'::regclass")
	w.expectText("t", "SELECT column_name LIKE 'error: %' FROM information_schema.columns WHERE table_name IN ('drafted', 'big') ORDER BY 1 DESC LIMIT 1")
}
