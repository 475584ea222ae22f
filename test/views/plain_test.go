package views

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
)

func TestAViewIsUsedLikeATable(t *testing.T) {
	u := start(t, harness.Profile{Brokers: 2})
	u.createTable("orders", 2)
	u.produce("orders", order(1, "10:05", "DE", "10"), order(2, "10:20", "FR", "5"), order(3, "11:00", "DE", "7"))
	u.run(
		"CREATE VIEW german (id) AS SELECT order_id, total FROM orders WHERE country = 'DE' -- the largest market\n;",
		`CREATE VIEW "Large" AS FROM korvet_live.german WHERE total > 8`,
	)

	other := u.at(u.cluster.Brokers[1])
	other.expect("1 10", "FROM large")
	other.expect("3; 1", "SELECT id FROM GERMAN ORDER BY total; -- done")
	other.expect("3", "SELECT german.id FROM k.korvet_live.german WHERE total = ?", 7)
	other.expect("id BIGINT; total BIGINT", "SELECT column_name, column_type FROM (DESCRIBE german)")
	other.expect("2", "WITH orders AS (SELECT 1) SELECT count(*) FROM german")
	other.expect("1", "WITH german AS (FROM german WHERE id = 1) SELECT count(*) FROM german")
	other.expect("5", "SELECT 5 AS german")
	other.expect("german view duckdb ANONYMOUS null null null; large view duckdb ANONYMOUS null null null", "SHOW VIEWS")
	other.expect("german VIEW; large VIEW; orders BASE TABLE",
		"SELECT table_name, table_type FROM information_schema.tables WHERE table_schema = 'korvet_live' ORDER BY 1")
	other.expect("id BIGINT; total BIGINT",
		"SELECT column_name, data_type FROM information_schema.columns WHERE table_name = 'large' ORDER BY ordinal_position")
	other.expect("german; large; orders", "SHOW TABLES")
	other.run("EXPLAIN FROM large", "SUMMARIZE large")
	if at := other.expectError("nope", "SELECT id,\n nope FROM large"); at.Line != 2 || at.Column != 2 {
		t.Errorf("the error is at %+v", at)
	}

	// A view is bound at each use.
	u.produce("orders", order(4, "11:30", "DE", "8.5"))
	other.expect("1 10.0; 4 8.5", "FROM large ORDER BY id")
	u.run("CREATE OR REPLACE VIEW german AS SELECT order_id AS id FROM orders")
	other.expectError("in the view large", "FROM large")
}

func TestStatementsKeepTheViewsConsistent(t *testing.T) {
	u := start(t, harness.Profile{})
	u.createTable("web.clicks", 1)
	u.produce("web.clicks", `{"page":"a"}`)
	u.run(`CREATE VIEW a AS FROM "web.clicks"`, "CREATE VIEW b AS FROM a", "CREATE VIEW c AS WITH c AS (FROM b) FROM c")

	for statement, want := range map[string]string{
		"CREATE VIEW a AS SELECT 1":                            "already exists",
		"CREATE VIEW web_clicks AS SELECT 1":                   "a topic has the name",
		`CREATE VIEW "a b" AS SELECT 1`:                        "cannot be a view's name",
		"CREATE VIEW korvet.d AS SELECT 1":                     "leave the schema out",
		"CREATE VIEW d AS FROM nope":                           "nope",
		"CREATE VIEW d AS SELECT ?":                            "parameters",
		"CREATE VIEW d (x, y) AS SELECT 1":                     "more column names",
		"CREATE VIEW d AS SELECT 1; SELECT 2":                  "several statements",
		"CREATE VIEW d AS SELECT 1), e AS (SELECT 2":           "syntax error",
		"CREATE VIEW d AS FROM read_text('/etc/hostname')":     "not allowed",
		"CREATE VIEW d WITH (refresh = '1s') AS SELECT 1":      "plain view",
		"CREATE OR REPLACE VIEW a AS FROM c":                   "cannot use itself",
		"CREATE OR REPLACE MATERIALIZED VIEW a AS SELECT 1":    "not a materialized view",
		"ALTER VIEW a RENAME TO d":                             "the view b uses the name a",
		"ALTER VIEW c RENAME TO a":                             "already exists",
		"DROP VIEW a":                                          "add CASCADE",
		"DROP VIEW d":                                          "does not exist",
		"DROP VIEW web_clicks":                                 "the table of the topic web.clicks",
		"REFRESH MATERIALIZED VIEW a":                          "not a materialized view",
		"CREATE MATERIALIZED VIEW d AS FROM korvet.web_clicks": "only live tables",
	} {
		u.expectError(want, statement)
	}
	if at := u.expectError("pgae", "CREATE VIEW d AS\nSELECT 'é', pgae FROM a"); at.Line != 2 || at.Column != 13 {
		t.Errorf("the error is at %+v", at)
	}
	if _, err := u.admin().CreateTopic(t.Context(), 1, 1, nil, "B"); err == nil {
		t.Error("a topic has taken a view's name")
	}

	u.run("CREATE VIEW IF NOT EXISTS a AS SELECT 1", "DROP VIEW IF EXISTS d", "ALTER VIEW c RENAME TO d")
	u.expect("a", "SELECT page FROM d")
	u.expectError("does not exist", "FROM c")
	u.run("DROP VIEW b, d", "CREATE VIEW b AS FROM a", "DROP VIEW a CASCADE")
	u.expect("", "SHOW VIEWS")
}

func TestTheGuardsCheckAViewAtEachUse(t *testing.T) {
	u := start(t, harness.Profile{})
	u.createTable("orders", 1)
	for id := range 20 {
		u.produce("orders", order(id, "10:00", "DE", "1"))
	}
	u.run("CREATE VIEW amounts AS SELECT total AS amount FROM orders")
	u.expect("20", "SELECT sum(amount) FROM amounts")

	u.produce("orders", order(21, "10:00", "DE", `"free"`))
	u.expectError("would give a wrong answer", "SELECT sum(amount) FROM amounts")
	u.expectError("would give a wrong answer", "CREATE MATERIALIZED VIEW copy AS FROM amounts")

	// A definition in Redis is trusted no more than a query.
	stored := u.cluster.Redis.Text("HGET", "korvet:views", "amounts")
	query, _ := json.Marshal("FROM read_text('/etc/hostname')")
	changed := strings.Replace(stored, `"SELECT total AS amount FROM orders"`, string(query), 1)
	u.cluster.Redis.Do("HSET", "korvet:views", "amounts", changed, ":rev", "changed")
	u.expectError("read_text is not allowed", "FROM amounts")
}
