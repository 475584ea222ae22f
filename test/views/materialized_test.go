package views

import (
	"errors"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/test/harness"
)

func expectRecords(t *testing.T, c consumer, want ...string) {
	t.Helper()
	got := c.next(len(want))
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Fatalf("the topic has %q, want %q", got, want)
	}
}

// revenueRecord takes an empty total for a tombstone.
func revenueRecord(hour, country, total string) string {
	key := `{"hour":"2027-01-09T` + hour + `:00:00Z","country":"` + country + `"`
	if total == "" {
		return key + "}="
	}
	return key + "}=" + key + `,"total":` + total + "}"
}

func TestARollupKeepsItselfCurrent(t *testing.T) {
	u := start(t, harness.Profile{})
	u.createTable("orders", 3, decimalTotals)
	u.produce("orders", order(1, "10:05", "DE", "4700"), order(2, "10:20", "DE", "68.9"), order(3, "11:00", "FR", "0.1"))
	u.run(createRevenue)
	u.expect("10 DE 4768.90; 11 FR 0.10", readRevenue)
	u.expect("hour TIMESTAMP WITH TIME ZONE; country VARCHAR; total DECIMAL(38,2)", "SELECT column_name, column_type FROM (DESCRIBE revenue)")

	c := u.consume("revenue")
	expectRecords(t, c, revenueRecord("10", "DE", "4768.90"), revenueRecord("11", "FR", "0.10"))
	u.produce("orders", order(4, "10:59", "DE", "10"))
	expectRecords(t, c, revenueRecord("10", "DE", "4778.90"))

	var found struct{ Value string }
	check(t, u.call("/topics/revenue/keys/"+url.PathEscape(`{"hour":"2027-01-09T10:00:00Z","country":"DE"}`), nil, &found))
	if !strings.HasSuffix(found.Value, `"total":4778.90}`) {
		t.Errorf("the look-up gives %s", found.Value)
	}

	u.deleteRows("orders", "country = 'FR'")
	expectRecords(t, c, revenueRecord("11", "FR", ""))

	u.run("REFRESH MATERIALIZED VIEW revenue")
	end := u.endOffset("revenue")
	u.produce("orders", order(5, "10:00", "DE", "0"))
	u.run("REFRESH MATERIALIZED VIEW revenue")
	if now := u.endOffset("revenue"); now != end {
		t.Errorf("a refresh without changed rows has moved the topic's end from %d to %d", end, now)
	}

	err := u.kafka.ProduceSync(t.Context(), &kgo.Record{Topic: "revenue", Key: []byte("k"), Value: []byte("{}")}).FirstErr()
	if !errors.Is(err, kerr.PolicyViolation) {
		t.Errorf("a producer gets %v", err)
	}

	// Rows that somebody deletes from the view's own table come back.
	u.deleteRows("revenue", "true")
	u.run("REFRESH MATERIALIZED VIEW revenue")
	u.expect("10 DE 4778.90", readRevenue)

	u.run("DROP MATERIALIZED VIEW revenue")
	topics, err := u.admin().ListTopics(t.Context())
	check(t, err)
	if topics.Has("revenue") {
		t.Error("the topic has outlasted its view")
	}
	u.run(createRevenue)
	u.expect("10 DE 4778.90", readRevenue)
}

func TestAMaterializedViewHasItsQuerysValues(t *testing.T) {
	const values = `SELECT true AS b, 7 AS i, 9007199254740993 AS l, 0.1::FLOAT AS f, 0.1::DOUBLE + 0.2 AS d, 1e300 AS big,
		12345678901234567890123456789012345.678::DECIMAL(38,3) AS exact, -0.5::DECIMAL(2,2) AS small, DATE '0001-01-01' AS day,
		TIMESTAMP '2027-01-09 10:00:00.000001' AS local, TIMESTAMPTZ '2027-01-09 10:00:00+02' AS moment,
		'' AS empty, 'N/A' AS "missing (or not)", e'"é\n😀' AS text, '123' AS digits, '\xFF\x00'::BLOB AS bytes,
		'6ba7b810-9dad-11d1-80b4-00c04fd430c8'::UUID AS id, [1.5, NULL] AS list, []::VARCHAR[] AS none, NULL::DATE AS nothing,
		{'a b': [{'x': 1}, NULL], 'at': TIMESTAMPTZ '2027-01-01', 's': 'null'} AS nested, MAP {'k': [1], '': NULL} AS map, MAP {7: 'x'} AS numbered,
		3 AS _kafka_offset`
	u := start(t, harness.Profile{})
	u.run("CREATE MATERIALIZED VIEW v AS " + values)
	for _, form := range []string{"FROM (%s)", "SELECT column_name, column_type FROM (DESCRIBE %s)"} {
		want, err := u.query(strings.Replace(form, "%s", values, 1))
		check(t, err)
		u.expect(text(want), strings.Replace(form, "%s", "FROM v", 1))
	}

	u.run("CREATE MATERIALIZED VIEW equal AS SELECT n // 2 AS n, sum(n) OVER () AS total FROM range(3) t(n)")
	u.expect("0 3; 0 3; 1 3", "FROM equal ORDER BY 1")
	u.run("CREATE MATERIALIZED VIEW keyed WITH (key = 'K') AS FROM (VALUES (''), (NULL), ('null')) t(k)")
	u.expect("3", "SELECT count(*) FROM keyed")
	u.run("CREATE MATERIALIZED VIEW nothing AS SELECT 1.5 AS x WHERE false")
	u.expect("0 DECIMAL(2,1)", "SELECT count(*), typeof(max(x)) FROM nothing")

	for query, want := range map[string]string{
		"AS SELECT 1 / 0 AS ratio":                                      "the column ratio has NaN or an infinity",
		"AS SELECT [DATE 'infinity'] AS days":                           "the column days has a time outside",
		"AS SELECT INTERVAL 1 DAY AS wait":                              "tables have no intervals",
		"AS SELECT (1, 2) AS pair":                                      "need names",
		"AS SELECT {'a.b': 1} AS s":                                     "give the field another name",
		`AS SELECT 1 AS "a.b"`:                                          "give it another name with AS",
		"WITH (key = 'n') AS SELECT n // 2 AS n FROM range(3) t(n)":     "several rows have the key 0",
		"WITH (key = 'm') AS SELECT 1 AS n":                             `no column "m"`,
		"WITH (refresh = '10ms') AS SELECT 1 AS n":                      "from 1s to a year",
		"WITH (refesh = '10s') AS SELECT 1 AS n":                        "is unknown",
		"WITH (gauges = 's') AS SELECT 'x' AS s":                        "must be a column of numbers",
		"WITH (gauges = 'n') AS SELECT n, n AS m FROM range(1001) t(n)": "at most 1000 rows",
	} {
		u.expectError(want, "CREATE MATERIALIZED VIEW refused "+query)
		u.expectError("does not exist", "FROM refused")
	}
}

func TestAViewFollowsChangedColumnsInItsTopic(t *testing.T) {
	u := start(t, harness.Profile{})
	u.createTable("orders", 1)
	u.produce("orders", order(1, "10:00", "DE", "4"), order(2, "11:00", "FR", "5"))
	u.run(createRevenue, "CREATE MATERIALIZED VIEW daily WITH (refresh = '1s') AS SELECT hour::DATE AS day, sum(total) AS total FROM revenue GROUP BY 1")
	c := u.consume("revenue")
	expectRecords(t, c, revenueRecord("10", "DE", "4"), revenueRecord("11", "FR", "5"))

	u.produce("orders", order(3, "10:00", "DE", "0.5"))
	expectRecords(t, c, revenueRecord("10", "DE", "4.5"), revenueRecord("11", "FR", "5.0"))
	u.await("2027-01-09 9.5 DOUBLE", "SELECT *, typeof(total) FROM daily")

	u.run("CREATE OR REPLACE MATERIALIZED VIEW revenue WITH (key = 'country') AS SELECT country, count(*) AS total FROM orders GROUP BY 1")
	u.expect("DE 2; FR 1", "FROM revenue ORDER BY 1")
	u.expect("country VARCHAR; total BIGINT",
		"SELECT column_name, column_type FROM (DESCRIBE korvet_live.revenue) WHERE column_name NOT LIKE '%kafka%'")
	expectRecords(t, c, `DE={"country":"DE","total":2}`, `FR={"country":"FR","total":1}`, revenueRecord("10", "DE", ""), revenueRecord("11", "FR", ""))

	// The view that uses the lost column keeps its last result.
	u.awaitError("daily", "hour")
	u.expect("2027-01-09 9.5", "FROM daily")

	u.run("DROP MATERIALIZED VIEW daily", "ALTER MATERIALIZED VIEW revenue RENAME TO counts")
	u.expect("DE 2; FR 1", "FROM counts ORDER BY 1")
	u.expectError("does not exist", "FROM revenue")
}

func TestAViewOfTheClockChangesWithoutRecords(t *testing.T) {
	u := start(t, harness.Profile{})
	u.run("CREATE MATERIALIZED VIEW clock WITH (key = 'id', refresh = '1s') AS SELECT 1 AS id, now() AS moment")
	if records := u.consume("clock").next(3); records[1] == records[2] {
		t.Errorf("the topic has %q", records)
	}
}
