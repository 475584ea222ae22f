package postgres

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

func TestViewsAreChangedInTransactions(t *testing.T) {
	w := startViews(t)
	w.run("tags", statementsGivePostgresTagsAndNotices)
	w.run("errors", mistakesHaveCodesAndCures)
	w.run("transactions", othersSeeOnlyWhatIsCommitted)
	w.run("cascades", aCascadeSparesTheViewsWhoseSourceIsBack)
	w.run("broken views", aBrokenViewCanBeSetAside)
	w.run("conflicts", theLaterOfTwoCommitsFails)
	w.run("read-only", readOnlyTransactionsChangeNothing)
}

func statementsGivePostgresTagsAndNotices(w viewWorld) {
	config, err := pgx.ParseConfig(urlOf(w.t, w.broker))
	check(w.t, err)
	var got []string
	config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) { got = append(got, n.Severity+" "+n.Message) }
	conn, err := pgconn.ConnectConfig(w.t.Context(), &config.Config)
	check(w.t, err)
	defer conn.Close(w.t.Context())

	for _, statement := range []string{
		"CREATE SCHEMA IF NOT EXISTS public", "CREATE VIEW a AS SELECT 1 AS n", "ALTER TABLE a RENAME TO b", "COMMENT ON VIEW b IS 'x'",
		"CREATE VIEW c AS TABLE b", "DROP VIEW b CASCADE", "SET client_min_messages = warning", "DROP VIEW IF EXISTS b",
	} {
		result := conn.ExecParams(w.t.Context(), statement, nil, nil, nil, nil).Read()
		check(w.t, result.Err)
		got = append(got, result.CommandTag.String())
	}

	want := []string{
		"CREATE SCHEMA", "CREATE VIEW", "ALTER TABLE", "COMMENT", "CREATE VIEW", "NOTICE drop cascades to view c", "DROP VIEW", "SET", "DROP VIEW",
	}
	if !slices.Equal(got, want) {
		w.t.Errorf("got %q", got)
	}

	w.do("CREATE VIEW shown AS SELECT 1 AS n")
	w.expect("[[shown view postgresql ANONYMOUS <nil> <nil> <nil>]]", "SHOW VIEWS")
}

func mistakesHaveCodesAndCures(w viewWorld) {
	w.do("CREATE VIEW taken AS SELECT 1 AS n; CREATE VIEW user_of AS TABLE taken")
	for script, want := range map[string]string{
		"SELECT 'é'; CREATE VIEW v AS SELECT 'é', nope FROM orders": "42703 at 42",
		"CREATE VIEW v AS SELECT 1 1":                               "42601 at 27",
		"SELECT 'é'; CREATE VIEW v SELECT 1":                        "42601 at 27",
		"CREATE VIEW v AS SELECT * FROM nope":                       "42P01 at 32",
		"CREATE VIEW v AS DELETE FROM orders":                       "42601 at 18",
		"CREATE VIEW v AS SELECT id, id FROM orders":                "42701",
		`CREATE VIEW v (a, "A") AS SELECT 1, 2`:                     "42701",
		"CREATE VIEW v (a, b) AS SELECT 1":                          "42601",
		"CREATE VIEW taken AS SELECT 1":                             "42P07",
		"CREATE VIEW orders AS SELECT 1":                            "42P07",
		`CREATE VIEW "V" AS SELECT 1`:                               "22023",
		"CREATE VIEW copied.v AS SELECT 1":                          "22023",
		"DROP VIEW nope":                                            "42P01",
		"DROP INDEX nope":                                           "42704",
		"DROP VIEW orders":                                          "42809",
		"REFRESH MATERIALIZED VIEW taken":                           "42809",
		"DROP VIEW taken":                                           "2BP01",
		"ALTER VIEW taken RENAME TO other":                          "2BP01",

		"SET search_path = copied; CREATE VIEW v AS SELECT 1": "SET search_path = public",
		"CREATE SCHEMA public":                                "42P06",
		"CREATE SCHEMA IF NOT EXISTS marts":                   "schema: public",
		"CREATE TEMPORARY TABLE t AS SELECT 1":                "CREATE MATERIALIZED VIEW",
		"CREATE OR REPLACE TEMP VIEW v AS SELECT 1":           "Use WITH",
		"GRANT SELECT ON taken TO ann":                        "ACLs",
		"INSERT INTO taken VALUES (1)":                        "25006",
		"DROP TABLE orders":                                   "25006",
	} {
		w.expectError(want, script)
	}
	w.expectText("42P01", "TABLE v")
}

func othersSeeOnlyWhatIsCommitted(w viewWorld) {
	other := connect(w.t, urlOf(w.t, w.broker))
	w.do("BEGIN; CREATE VIEW draft AS SELECT 1 AS n; SAVEPOINT one; CREATE OR REPLACE VIEW draft AS SELECT 2 AS n")
	w.expectText("2", "TABLE draft")
	other.expectText("42P01", "TABLE draft")

	w.expectText("42P01", "DROP VIEW nope")
	w.expectText("1", "ROLLBACK TO one; TABLE draft")
	w.do("COMMIT")
	other.expectText("1", "TABLE draft")

	w.do("BEGIN; DROP VIEW draft; ROLLBACK")
	w.expectText("22012", "DROP VIEW draft; SELECT 1 / 0")
	w.expectText("22012", "BEGIN; DROP VIEW draft; SELECT 1 / 0")
	w.do("COMMIT")
	other.expectText("1", "TABLE draft")

	var batch pgx.Batch
	batch.Queue("DROP VIEW draft")
	batch.Queue("SELECT 1 / (id - 1) FROM orders")
	contains(w.t, w.SendBatch(w.t.Context(), &batch).Close(), "22012")
	other.expectText("1", "TABLE draft")

	w.expectText("3", "CREATE VIEW reader AS TABLE draft; CREATE VIEW next AS SELECT 3 AS n; "+
		"ALTER VIEW draft RENAME TO old; ALTER VIEW next RENAME TO draft; DROP VIEW old CASCADE; TABLE reader")
	other.expectText("3", "TABLE reader")
}

func aCascadeSparesTheViewsWhoseSourceIsBack(w viewWorld) {
	w.do("CREATE VIEW root AS SELECT 1 AS n; CREATE VIEW stem AS TABLE root; CREATE VIEW leaf AS TABLE stem")
	w.do("DROP VIEW root CASCADE; CREATE VIEW root AS SELECT 2 AS n")
	w.expectText("2", "TABLE leaf")

	w.do("DROP VIEW root CASCADE; CREATE VIEW root AS SELECT 3 AS n; CREATE VIEW stem AS SELECT -n AS n FROM root")
	w.expectText("-3", "TABLE leaf")

	w.do("DROP VIEW root CASCADE")
	w.do("CREATE VIEW root AS SELECT 4 AS n")
	w.expectText("42P01", "TABLE stem")
	w.expectText("42P01", "TABLE leaf")
}

func aBrokenViewCanBeSetAside(w viewWorld) {
	w.do("CREATE VIEW source AS SELECT 1 AS n; CREATE VIEW broken AS SELECT n FROM source")
	w.do("CREATE OR REPLACE VIEW source AS SELECT 1 AS m; CREATE VIEW used AS SELECT 1 AS n; CREATE VIEW using_it AS TABLE used")

	w.expectText("42703", "ALTER VIEW used RENAME TO unused; ALTER VIEW broken RENAME TO used")
	w.do("ALTER VIEW broken RENAME TO aside")
	w.expectText("42703", "TABLE aside")
}

func theLaterOfTwoCommitsFails(w viewWorld) {
	other := connect(w.t, urlOf(w.t, w.broker))
	w.do("BEGIN; SET application_name = lost; CREATE VIEW contested AS SELECT 1 AS n; CREATE VIEW beside AS SELECT 1 AS n")
	other.do("CREATE VIEW contested AS SELECT 2 AS n")

	w.expectText("40001", "COMMIT")
	if status := w.PgConn().TxStatus(); status != 'I' {
		w.t.Errorf("the transaction's status is %c", status)
	}
	w.expectText("2|", "SELECT n, current_setting('application_name') FROM contested")
	w.expectText("42P01", "TABLE beside")
}

func readOnlyTransactionsChangeNothing(w viewWorld) {
	const create = "; CREATE OR REPLACE VIEW written AS SELECT 1 AS n"
	w.expectText("off", "SHOW transaction_read_only")
	for _, script := range []string{
		"BEGIN READ ONLY", "BEGIN; SET TRANSACTION READ ONLY", "BEGIN; SET transaction_read_only = true", "BEGIN READ ONLY; COMMIT AND CHAIN",
	} {
		w.expectError("25006 at 0: cannot execute CREATE VIEW in a read-only transaction", script+create)
		w.do("ROLLBACK")
	}
	w.expectText("off", "SHOW transaction_read_only")

	w.do("SET SESSION CHARACTERISTICS AS TRANSACTION READ ONLY")
	w.expectText("on", "SHOW transaction_read_only")
	w.expectText("25006", create)
	w.do("BEGIN READ WRITE" + create + "; COMMIT")
	w.expectText("1", "TABLE written")
}

func TestAViewNeedsItsReadersRights(t *testing.T) {
	file := filepath.Join(t.TempDir(), "audit.log")
	p := harness.StartProduction(t, harness.Profile{FileTier: true, Args: settings(t, "--korvet.sql.enabled=true", "--korvet.audit.file="+file,
		"--korvet.broker.sasl.enabled", "--korvet.broker.acl.enabled", "--korvet.broker.super-users=User:admin")})
	topics := addAdmin(t, p, nil)
	createTable(t, topics, "salaries", `{"pay":7}`)
	admin := awaitLogin(t, p.Brokers[0], "admin", nil)
	for name := range strings.FieldsSeq("shared listed hidden") {
		admin.do(fmt.Sprintf("CREATE VIEW %s AS SELECT pay FROM salaries", name))
	}
	admin.do("CREATE MATERIALIZED VIEW payroll AS SELECT max(pay) AS most FROM salaries")
	auditedCluster{p, t, file}.expectOnce("admin 127.0.0.1 postgres: create view shared: ok *")

	grant := func(topic string, ops ...kadm.ACLOperation) {
		acl := kadm.NewACLs().Allow("User:ann").AllowHosts("127.0.0.1").Topics(topic).ResourcePatternType(kadm.ACLPatternLiteral).Operations(ops...)
		_, err := kadm.NewClient(topics).CreateACLs(t.Context(), acl)
		check(t, err)
	}
	grant("listed", kadm.OpDescribe)
	grant("own", kadm.OpCreate, kadm.OpRead)
	grant("shared", kadm.OpRead)
	setPassword(t, topics, "ann", password, kadm.ScramSha256)
	ann := awaitLogin(t, p.Brokers[0], "ann", nil)

	ann.expectError(`42P01 at 7: relation "salaries" does not exist (in the view shared)`, "TABLE shared")
	ann.expectText("shared|admin", "SELECT viewname, viewowner FROM pg_views")
	ann.expectText("shared", "SELECT relname FROM pg_class")
	ann.expectText("42501", "TABLE listed")
	ann.expectText("42P01", "TABLE hidden")
	ann.expectText("42P01", "CREATE VIEW own AS TABLE salaries")
	ann.expectText("42501", "CREATE VIEW other AS SELECT 1 AS n")
	ann.expectText("42501", "DROP VIEW shared")

	grant("payroll", kadm.OpRead)
	redistest.Eventually(t, "the right", func() bool { return ann.text("TABLE payroll") == "7" })

	grant("salaries", kadm.OpRead)
	redistest.Eventually(t, "the right", func() bool { return ann.text("TABLE shared") == "7" })
	ann.expectText("7", "CREATE VIEW own AS TABLE shared; TABLE own")
}
