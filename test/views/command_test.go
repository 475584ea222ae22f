package views

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
	"github.com/korvet-io/korvet/test/harness/program"
)

// sqlCommand returns korvet sql with DuckDB. It prints CSV.
func (u *user) sqlCommand(args ...string) *exec.Cmd {
	args = append([]string{"sql", "--csv", "-b", u.broker.Addr, "--catalog", u.broker.URL("")}, args...)
	cmd := exec.CommandContext(u.t.Context(), harness.Binary(u.t), args...)
	cmd.Env = append(os.Environ(), "KORVET_SQL_DUCKDB_DIR="+harness.InstalledDuckDB(u.t), "TZ=Asia/Tokyo")
	return cmd
}

// printed has the output of a command, with spaces between its lines.
type printed struct {
	out, err string
	status   int
}

func (u *user) sql(input string, args ...string) printed {
	var out, errors strings.Builder
	cmd := u.sqlCommand(args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(input), &out, &errors
	_ = cmd.Run()
	return printed{strings.Join(strings.Fields(out.String()), " "), errors.String(), cmd.ProcessState.ExitCode()}
}

func (p printed) expect(t *testing.T, want string) {
	t.Helper()
	if p.out != want || p.status != 0 {
		t.Errorf("got %+v, want %q", p, want)
	}
}

func (p printed) expectError(t *testing.T, want string) {
	t.Helper()
	if !strings.Contains(p.err, want) || p.status == 0 {
		t.Errorf("got %+v, want an error with %q", p, want)
	}
}

func writeFile(t *testing.T, name, text string) (path string) {
	path = filepath.Join(t.TempDir(), name)
	check(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func (u *user) createInPostgreSQL(statement string) {
	u.t.Helper()
	check(u.t, u.call("/sql", map[string]any{"query": statement, "dialect": "postgresql"}, new(any)))
}

func TestTheCommandRunsStatementsAboutViewsInTheirTurn(t *testing.T) {
	u := start(t, harness.Profile{})
	u.createTable("orders", 1)
	u.produce("orders", order(1, "10:05", "DE", "10"), order(2, "10:20", "FR", "5"))

	const script = `CREATE TEMP TABLE mine AS SELECT 100 AS n; CREATE VIEW v AS SELECT count(*) AS n FROM orders; FROM v;
		CREATE OR REPLACE VIEW v AS -- with ; in a comment
		  SELECT sum(total) AS n FROM orders;
		SELECT v.n + mine.n AS n FROM v, mine; SHOW VIEWS; DROP VIEW v; SELECT 'end' AS n`
	const want = "n 2 n 115 name,kind,dialect,owner,refresh,age,error v,view,duckdb,ANONYMOUS,NULL,NULL,NULL n end"
	u.sql("", script).expect(t, want)
	u.sql("", "--file", writeFile(t, "script.sql", script)).expect(t, want)
	u.sql(script).expect(t, want)

	// A failure ends a query or a file, and standard input goes on.
	u.sql("", "SELECT error('first'); CREATE VIEW never AS SELECT 1").expectError(t, "first")
	u.sql("", "CREATE VIEW bad AS FROM nope; CREATE VIEW never AS SELECT 1").expectError(t, "nope")
	u.sql("", "CREATE VIEW never AS SELECT 1; BEGIN; DROP VIEW never; COMMIT").expectError(t, "cannot be in a transaction")
	u.sql("", "CREATE MATERIALIZED VIEW never").expectError(t, "syntax error")
	u.expect("", "SHOW VIEWS")
	u.sql("CREATE VIEW bad AS FROM nope;\nCREATE VIEW kept AS SELECT 1 AS n;\n").expectError(t, "nope")

	for _, own := range []string{
		"CREATE TEMP VIEW kept AS SELECT 7 AS n; FROM kept; DROP VIEW kept",
		"ATTACH ':memory:' AS own; CREATE VIEW own.kept AS SELECT 7 AS n; FROM own.kept; DROP VIEW own.kept",
		"USE memory.main; CREATE VIEW kept AS SELECT n + 6 AS n FROM korvet_views.kept; FROM kept; DROP VIEW kept",
		"CREATE TEMP TABLE t AS SELECT 7 AS n; CREATE INDEX i ON t (n); DROP INDEX i; ALTER TABLE t RENAME TO u; FROM u",
	} {
		u.sql("", own).expect(t, "n 7")
	}
	u.expect("1", "FROM kept")
	u.sql("", "SELECT n FROM kept; CREATE TABLE t (n INT)").expectError(t, "CREATE TEMP TABLE")
}

func TestTheCommandReadsViews(t *testing.T) {
	u := start(t, harness.Profile{})
	u.createTable("orders", 1)
	u.produce("orders", order(1, "10:05", "DE", "10"), order(2, "20:20", "FR", "5"))
	u.run(createRevenue, "CREATE VIEW german AS FROM orders WHERE country = 'DE'", "CREATE VIEW gone AS SELECT 1 AS n")
	u.run("CREATE VIEW broken AS SELECT n FROM gone", "CREATE OR REPLACE VIEW gone AS SELECT 1 AS other")
	u.createInPostgreSQL("CREATE VIEW halves AS SELECT order_id / 2 AS half, placed_at::date AS day FROM orders")
	names := writeFile(t, "names.csv", "code,name\nDE,Germany\n")
	exported := filepath.Join(t.TempDir(), "german.csv")

	for query, want := range map[string]string{
		"SELECT * EXCLUDE (hour) FROM revenue ORDER BY 1":                                "country,total DE,10 FR,5",
		"SELECT count(_kafka_offset) AS n FROM korvet_live.revenue":                      "n 2",
		"SELECT total FROM korvet_live.german":                                           "total 10",
		"SELECT count(*) >= 0 AS ok FROM korvet.orders, revenue":                         "ok true",
		"FROM halves ORDER BY 1":                                                         "half,day 0,2027-01-09 1,2027-01-10",
		"SELECT name FROM german JOIN '" + names + "' ON code = country":                 "name Germany",
		"COPY (SELECT total FROM german) TO '" + exported + "'; FROM '" + exported + "'": "total 10",
		"CREATE TEMP TABLE orders AS SELECT 1; SELECT total FROM german":                 "total 10",
		"USE memory.main; SELECT sum(total) AS n FROM korvet_views.revenue":              "n 15",
	} {
		u.sql("", query).expect(t, want)
		u.sql(query).expect(t, want)
	}
	u.sql("", "SHOW TABLES").expect(t, "name broken german gone halves orders revenue revenue")
	u.sql("", "CREATE MATERIALIZED VIEW fresh AS SELECT count(*) AS n FROM german; FROM fresh").expect(t, "n 1")
	u.sql("", "SELECT count(*) FROM broken").expectError(t, `"n" not found`)
	u.sql("", "SET TimeZone = 'UTC'; FROM halves").expectError(t, "set the variable TZ")
}

func TestTheCommandChecksTablesThroughViews(t *testing.T) {
	u := start(t, harness.Profile{})
	u.createTable("orders", 1)
	for id := range 20 {
		u.produce("orders", order(id, "10:00", "DE", "1"))
	}
	u.run("CREATE VIEW amounts AS SELECT order_id, total AS amount FROM orders")
	u.createInPostgreSQL("CREATE VIEW halves AS SELECT order_id / 2 AS half FROM orders")

	u.produce("orders", order(21, "10:00", "DE", `"free"`))
	for _, before := range []string{"", "CREATE VIEW IF NOT EXISTS amounts AS SELECT 1;\n"} {
		u.sql("", before+"SELECT sum(amount) FROM amounts").expectError(t, "would give a wrong answer")
		u.sql(before+"SELECT amount FROM amounts WHERE order_id = 21").expect(t, "amount NULL")
	}

	// One session outlasts a change of the table's columns.
	cmd := u.sqlCommand()
	in, err := cmd.StdinPipe()
	check(t, err)
	out, err := cmd.StdoutPipe()
	check(t, err)
	var errors strings.Builder
	cmd.Stderr = &errors
	check(t, cmd.Start())

	_, _ = io.WriteString(in, "COPY (SELECT max(half) FROM halves) TO '/dev/stdout' (HEADER false);\n")
	lines := bufio.NewReader(out)
	if line, _ := lines.ReadString('\n'); line != "10\n" {
		t.Errorf("the first result is %q", line)
	}

	u.produce("orders", `{"order_id":22.5}`)
	u.sql("", "SELECT max(order_id) AS n FROM amounts").expect(t, "n 22.5")
	_, _ = io.WriteString(in, "SELECT max(half) FROM halves;\nSELECT count(*) AS n FROM orders;\n")
	check(t, in.Close())
	rest, _ := io.ReadAll(lines)
	_ = cmd.Wait()
	if !strings.Contains(errors.String(), "have changed since the view halves") || string(rest) != "n\n22\n" {
		t.Errorf("the session printed %q and %q", rest, errors.String())
	}
}

func TestTheCommandsWarnOfAnOverdueView(t *testing.T) {
	u := start(t, harness.Profile{})
	u.failingView()

	got := u.sql("", "FROM codes")
	got.expect(t, "code 1")
	if !strings.Contains(got.err, "the materialized view codes is overdue") {
		t.Errorf("the warnings are %q", got.err)
	}

	report, _ := exec.CommandContext(t.Context(), harness.Binary(t), "doctor", "-b", u.broker.Addr).CombinedOutput()
	if text := string(report); !strings.Contains(text, "fails to refresh, and its rows are") || strings.Contains(text, "'secret'") {
		t.Errorf("the doctor reports:\n%s", text)
	}
}

// failingView creates the materialized view codes, and waits until it is overdue.
func (u *user) failingView() {
	u.t.Helper()
	u.createTable("events", 1, "remote.storage.iceberg.columns=code:string")
	u.produce("events", `{"code":"1"}`)
	u.run("CREATE MATERIALIZED VIEW codes WITH (refresh = '1s') AS SELECT code::INT AS code FROM events")
	u.produce("events", `{"code":"secret"}`)
	program.Await(u.t, func() error {
		if !u.state("codes").IsOverdue {
			return fmt.Errorf("the view is not overdue: %+v", u.state("codes"))
		}
		return nil
	})
}
