package hints

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/iceberg/notices"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// response returns the catalog's response for the table t, whose topic has one record.
func response(t testing.TB, prefix, record string, list ...notices.Notice) []byte {
	fields := []iceberg.NestedField{
		{ID: 1, Name: prefix + "partition", Type: iceberg.PrimitiveTypes.Int32},
		{ID: 3, Name: prefix + "timestamp", Type: iceberg.PrimitiveTypes.TimestampTz},
		{ID: 100, Name: "local", Type: iceberg.PrimitiveTypes.Timestamp},
	}
	set := typedcolumns.NewEmptySet(prefix, typedcolumns.Limits{Columns: 20, NameBytes: 50})
	set.Learn(slices.Values([][]byte{[]byte(record)}))
	schema := typedcolumns.Evolve(iceberg.NewSchema(0, fields...), set.Columns())

	warnings, _ := json.Marshal(list)
	text, err := json.Marshal(map[string]any{"metadata": map[string]any{
		"current-schema-id": schema.ID, "schemas": []*iceberg.Schema{schema},
		"properties": map[string]string{"korvet.topic": "T", notices.Property: string(warnings)},
	}})
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func tablesFor(source string) *Tables {
	script := sqltext.Read(source)
	return &Tables{
		Namespace: "korvet", Script: func() (sqltext.Script, bool) { return script, true },
		ZoneNote: func() string { return "the zone" },
	}
}

// expect checks that each of some scripts gets one warning with a text, and that each of the others gets none.
func expect(t *testing.T, table []byte, text string, warned, silent []string) {
	t.Helper()
	for _, source := range warned {
		got := tablesFor(source).Warnings("t", table)
		if len(got) != 1 || !strings.Contains(got[0], text) {
			t.Errorf("%s: got %q, want %q", source, got, text)
		}
	}
	for _, source := range silent {
		if got := tablesFor(source).Warnings("t", table); len(got) > 0 {
			t.Errorf("%s: got %q", source, got)
		}
	}
}

func where(conditions ...string) (queries []string) {
	for _, condition := range conditions {
		queries = append(queries, "SELECT count(*) FROM t WHERE "+condition)
	}
	return queries
}

func notice(reason, column string) notices.Notice {
	return notices.Notice{Reason: reason, Column: column, Message: "a problem", Fix: "its cure"}
}

func TestTimesAsTextWarnWhereTheyAreTreatedAsTimes(t *testing.T) {
	table := response(t, "", `{"at_":"x","n":1}`, notice(notices.TimesAsText, "at_"))
	warned := append(where(
		"at_ >= '2026-03-01 18:00:00'", "'2026-03-01'<t.at_", `"AT_" NOT BETWEEN 'a' AND 'b'`, "at_ < now() - INTERVAL 1 DAY",
		"at_ = '2026-03-01 18:00'", "at_ IN ('2026-03-01')", "year(at_) = 2026", "extract(hour FROM at_) = 1",
		"now() - at_ > INTERVAL 1 DAY", "(at_) > 'a'", "n IS DISTINCT FROM 1 AND korvet.t.at_ > 'a'",
	),
		"SELECT date_trunc('hour', at_) FROM korvet.t", "SELECT n FROM t GROUP BY n HAVING max(at_) > '2026'",
		"FROM u JOIN t AS x ON x.at_ > u.b", "FROM u, t x WHERE x.at_ > 'a'", "FROM x: t WHERE x.at_ > 'a'",
		"WITH c AS (FROM t) FROM c WHERE c.at_ > 'a'", "FROM (FROM t) s WHERE s.at_ > 'a'",
		"CREATE TEMP VIEW v AS FROM t; FROM v WHERE at_ > 'a'", "SELECT at_::DATE AS at_ FROM t WHERE at_ > 'a'",
	)
	silent := append(where(
		"at_::TIMESTAMPTZ >= '2026-03-01 18:00:00Z'", "'2026-03-01' < CAST(at_ AS DATE)", "at_ IS NULL", "at_ <> ''",
		"at_ LIKE '2026-03%'", "n > 1 -- at_ > 'a'", "n = 'at_ > 1'", "length(at_) > 3", "year(at_::DATE) = 2026",
	),
		"FROM t", "SELECT at_, min(at_) FROM t ORDER BY at_", "FROM t JOIN u ON t.n = u.n WHERE u.at_ > 'a'",
		"FROM t; FROM u WHERE at_ > 'a'", "WITH c AS (SELECT at_::DATE AS at_ FROM t) FROM c WHERE at_ > 'a'",
		"CREATE TEMP VIEW v AS SELECT at_::DATE at_ FROM t; FROM v WHERE at_ > 'a'", "SELECT t FROM u WHERE at_ > 'a'",
	)
	expect(t, table, "in the table of T, a problem: its cure", warned, silent)
}

func TestSortingWarnsOnlyIfTheTextHasAnotherOrder(t *testing.T) {
	expect(t, response(t, "", `{"a":"x"}`, notice(notices.UnsortedTimes, "a")), "its cure",
		[]string{"FROM t ORDER BY a DESC", "SELECT max(a) FROM t", "SELECT arg_max(n, a) FROM t", "SELECT rank() OVER (ORDER BY n, a) FROM t"},
		[]string{"SELECT a FROM t GROUP BY a", "FROM t ORDER BY a::DATE", "SELECT arg_max(a, n) FROM t", "SELECT a::DATE AS a FROM t ORDER BY a"})
}

func TestDatesAsTextCompareCorrectlyWithWholeDates(t *testing.T) {
	expect(t, response(t, "", `{"d":"x"}`, notice(notices.DatesAsText, "d")), "its cure",
		where("d >= '2026-3-1'", "d BETWEEN '2026-03-01' AND '2026-03-02 12:00'", "d > DATE '2026-03-01'", "month(d) = 3"),
		where("d >= '2026-03-01'", "d BETWEEN '2026-03-01' AND '2026-03-31'", "d = '2026-03-01'", "d::DATE > '2026-3-1'"))
}

func TestTwinsWarnUntilAllAreNamed(t *testing.T) {
	expect(t, response(t, "", `{"Amount":1,"amount":2,"n":1,"n_2":2}`),
		"write coalesce(Amount, amount_2), or join them with 'korvet tables convert T'",
		[]string{"SELECT sum(amount) FROM t", "SELECT amount_2 FROM t"},
		[]string{"SELECT sum(coalesce(amount, amount_2)) FROM t", "FROM t", "SELECT sum(n) AS amount FROM t"})
}

func TestTheZoneIsNamedIfTheResultDependsOnIt(t *testing.T) {
	warned := append(where(
		"timestamp >= '2026-03-01'", "timestamp BETWEEN '2026-03-01 00:00:00Z' AND '2026-03-01 18:00'",
		"DATE '2026-03-01' < timestamp", "timestamp > current_date", "hour(timestamp) = 1", "local < now()",
		"a::TIMESTAMPTZ > '2026-03-01 18:00'",
	), "SELECT timestamp::DATE FROM t", "SELECT date_trunc('day', t.timestamp) FROM t", "SELECT CAST(max(timestamp) AS DATE) FROM t")
	silent := append(where(
		"timestamp >= '2026-03-01 00:00:00Z'", "timestamp > '2026-03-01 00:00:00+01'", "timestamp > now() - INTERVAL 1 HOUR",
		"local > '2026-03-01'", "extract(epoch FROM timestamp) > 1",
	),
		"SELECT max(timestamp), local::DATE FROM t ORDER BY timestamp", "SELECT date_trunc('minute', timestamp) FROM t",
		"SELECT (timestamp AT TIME ZONE 'UTC')::DATE FROM t", "SET TimeZone = 'UTC'; SELECT timestamp::DATE FROM t",
	)
	expect(t, response(t, "", `{"a":"x"}`), "the zone", warned, silent)
}

func TestAWarningIsGivenOnce(t *testing.T) {
	tables, table := tablesFor("SELECT a, timestamp::DATE FROM t"), response(t, "", `{"a":1,"A":2}`)
	first, second := tables.Warnings("t", table), tables.Warnings("t", table)
	if len(first) != 2 || len(second) != 0 {
		t.Errorf("got %q, and then %q", first, second)
	}
}

func TestOnlyALiveTableWithAnATClauseIsRefused(t *testing.T) {
	const live, copied = "/v1/namespaces/korvet_live/tables/t", "/v1/namespaces/korvet/tables/t"
	for source, want := range map[string]bool{
		"FROM t AT (TIMESTAMP => now())":                        true,
		`FROM u JOIN k.korvet_live."T" AS x AT (VERSION => 1)`:  true,
		"USE korvet; USE korvet_live; FROM t AT (VERSION => 1)": true,
		"FROM t, korvet.t old AT (VERSION => 1)":                false,
		"FROM t; USE k.korvet; FROM t AT (VERSION => 1)":        false,
		"FROM t, u AT (VERSION => 1)":                           false,
		"SELECT t AT TIME ZONE 'UTC' FROM t":                    false,
	} {
		tables := tablesFor(source)
		refusal := tables.Refusal(live)
		if strings.Contains(refusal, "write korvet.t,") != want || tables.Refusal(copied) != "" {
			t.Errorf("%s: %q", source, refusal)
		}
	}
}
