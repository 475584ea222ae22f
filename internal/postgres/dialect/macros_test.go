package dialect

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/query/install"
	"github.com/korvet-io/korvet/internal/query/sqltext"
	"github.com/korvet-io/korvet/internal/util/testhome"
	"github.com/korvet-io/korvet/test/harness"
)

func TestMain(m *testing.M) { testhome.Run(m) }

func TestFiltersOnPlainColumnsArePushedDown(t *testing.T) {
	duckdb, err := install.Find(harness.InstalledDuckDB(t))
	if err != nil {
		t.Fatal(err)
	}

	const table = "SET TimeZone = 'UTC'; " +
		"CREATE TABLE t AS SELECT i, chr(97 + i::INTEGER) || 'b' AS s, to_timestamp(10 * i) AS ts FROM range(20) AS r(i); "
	for filter, pushed := range map[string]string{
		`s LIKE 'c%'`:                `s>='c' AND s<'d'`,
		`s::text = 'cb'`:             `s='cb'`,
		`ts > '1970-01-01 00:01+00'`: `ts>'1970-01-01 00:01:00`,
		`i > 5 AND 100 / i > 7`:      `i>5`,
		`i > 11 / 2`:                 `i>5`,
		`ts > to_timestamp('1970-01-01 00:00:05', 'YYYY-MM-DD HH24:MI:SS')`: `ts>'1970-01-01 00:00:05`,
	} {
		query := "SELECT sum(i) FROM t WHERE " + filter
		edits, _ := Rewrite(sqltext.Lex(query))
		shell := exec.CommandContext(t.Context(), duckdb.Program, "-no-init", "-batch", "-bail")
		shell.Stdin = strings.NewReader(Setup() + table + "\nEXPLAIN (FORMAT json) " + apply(query, edits) + ";")

		plan, err := shell.CombinedOutput()
		if err != nil || !strings.Contains(string(plan), `"Filters": "`+pushed) {
			t.Errorf("%s: %v\n%s", filter, err, plan)
		}
	}
}
