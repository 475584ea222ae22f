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

func TestAColumnIsFollowedThroughAliasesAndViews(t *testing.T) {
	const local = " > '2026-03-01'"
	warned := []string{
		"FROM u JOIN t AS x ON x.timestamp" + local, "FROM u, t x WHERE x.timestamp" + local, "FROM x: t WHERE x.timestamp" + local,
		"WITH c AS (FROM t) FROM c WHERE c.timestamp" + local, "FROM (FROM t) s WHERE s.timestamp" + local,
		"CREATE TEMP VIEW v AS FROM t; FROM v WHERE timestamp" + local, "FROM korvet.t WHERE korvet.t.timestamp" + local,
	}
	silent := []string{
		"FROM t JOIN u ON t.n = u.n WHERE u.timestamp" + local, "FROM t; FROM u WHERE timestamp" + local,
		"WITH c AS (SELECT n AS timestamp FROM t) FROM c WHERE timestamp" + local, "FROM t -- WHERE timestamp" + local,
	}
	expect(t, response(t, "", `{"n":1}`), "the zone", warned, silent)
}

func TestAWarningIsGivenOnce(t *testing.T) {
	tables, table := tablesFor("SELECT a, timestamp::DATE FROM t"), response(t, "", `{"a":1}`, notice("no_column", "a"))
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
