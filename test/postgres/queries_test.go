package postgres

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/korvet-io/korvet/internal/postgres/types"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

var trips = []string{
	`{"id":1,"city":"Rome","km":2.5,"started":"2027-01-02T10:00:00Z","day":"2027-01-02","local":"2027-01-02T11:00:00"}`,
	`{"id":2,"city":"Oslo","km":7,"started":"2027-01-03T10:00:00Z","day":"2027-01-03","local":"2027-01-03T11:00:00"}`,
}

func TestQueriesOnAnyBroker(t *testing.T) {
	p := harness.StartProduction(t, harness.Profile{Brokers: 2, Args: settings(t, "--korvet.sql.enabled=true",
		"--korvet.storage.worker.tick-interval=1s")})
	producer := kafka(t, p)
	createTable(t, producer, "trips", trips...)
	_, err := kadm.NewClient(producer).CreateTopic(t.Context(), 1, 1, nil, "plain")
	check(t, err)

	for _, b := range p.Brokers {
		connect(t, urlOf(t, b)).expect("[[Oslo 7] [Rome 2.5]]", "SELECT city, sum(km) FROM trips GROUP BY city ORDER BY 1")
	}
	url := urlOf(t, p.Brokers[1])
	t.Run("schemas", func(t *testing.T) { hasBothSchemas(connect(t, url)) })
	t.Run("parameters' types", func(t *testing.T) { infersTypes(connect(t, url)) })
	t.Run("parameters' values", func(t *testing.T) { takesParametersAsData(connect(t, url)) })
	t.Run("errors", func(t *testing.T) { givesCodesAndPositions(connect(t, url)) })
	t.Run("guards", func(t *testing.T) { knowsNothingOfDuckDB(connect(t, url)) })

	t.Run("a changed table", func(t *testing.T) {
		c := connect(t, url)
		createTable(t, producer, "growing", `{"n":1}`)
		c.expect("[[1]]", "SELECT n FROM growing ORDER BY 1")
		produce(t, producer, "growing", `{"n":2.5}`)
		c.expect("0A000", "SELECT n FROM growing ORDER BY 1")
		c.expect("[[1] [2.5]]", "SELECT n FROM growing ORDER BY 1")
	})

	if _, body := p.Brokers[1].Get("/sql"); !strings.Contains(body, url) {
		t.Errorf("the SQL page lacks %s", url)
	}
}

func hasBothSchemas(c client) {
	c.expect("[[2]]", `SELECT count(*) FROM "public"."trips"`)
	c.expect("[[2]]", `SELECT count(*) FROM korvet.public.trips`)
	redistest.Eventually(c.t, "the copy", func() bool { return c.answer("SELECT count(*) FROM copied.trips") == "[[2]]" })
	c.expect("[]", "SET search_path TO copied")
	c.expect("[[copied 2]]", "SELECT current_schema, count(*) FROM trips")
}

func infersTypes(c client) {
	for condition, want := range map[string]string{
		"id = $1 AND $2 <> city AND km > $3":                                      "int8 text float8",
		"started BETWEEN $1 AND $2 AND day < $3 AND local >= $4":                  "timestamptz timestamptz date timestamp",
		"id IN ($1, $2) AND city NOT IN ($3)":                                     "int8 int8 text",
		"id = ANY($1) AND city <> ALL ($2)":                                       "_int8 _text",
		"km * $1 > 1 AND started + $2 < now() AND id / $3 = 1":                    "float8 interval int8",
		"($1 IS NULL OR city = $1) AND city LIKE $2":                              "text text",
		"id = $1::int AND CAST($2 AS double precision) > km":                      "int4 float8",
		"$1::timestamp with time zone < started":                                  "timestamptz",
		"$1::numeric(4, 1) < km":                                                  "numeric",
		"(started, id) > ($1, $2) AND ARRAY[city] @> $3":                          "timestamptz int8 _text",
		"lower(city) = lower($1) AND round(km::numeric, $2) > 1":                  "text int4",
		"date_trunc($1, local) = local AND to_char(day, $2) = ''":                 "text text",
		"started > now() - make_interval(days => $1)":                             "int4",
		"km > (SELECT percentile_cont($1) WITHIN GROUP (ORDER BY km) FROM trips)": "float8",
		"id = ANY($1::int[]) AND coalesce(km, $2) > 0":                            "_int4 float8",
		"id IN (SELECT count(*) FROM trips HAVING max(km) > $1)":                  "float8",
		"started > now() - $1 * interval '1 day' LIMIT $2":                        "float8 int8",
	} {
		described, err := c.PgConn().Prepare(c.t.Context(), "", "SELECT id FROM trips WHERE "+condition, nil)
		if err != nil {
			c.t.Errorf("%s: %v", condition, err)
			continue
		}

		var names []string
		for _, oid := range described.ParamOIDs {
			t, _ := types.ByOID(oid)
			names = append(names, t.Name)
		}
		if got := strings.Join(names, " "); got != want {
			c.t.Errorf("%s: got %s, want %s", condition, got, want)
		}
	}
}

func takesParametersAsData(c client) {
	const hostile = "'); SELECT 1; --\n.print \"$1\" \\ é"
	c.expect("[["+hostile+"]]", "SELECT $1", hostile)
	c.expect("[[[<nil> , {}]]]", "SELECT $1::text[]", []*string{nil, new(", {}")})
	c.expect("[[[0 255 92]]]", "SELECT $1::bytea", []byte{0, 255, '\\'})
	c.expect("[[<nil>]]", "SELECT 'a' || $1", nil)
	c.expect("[[2]]", "SELECT id FROM trips WHERE id = ANY($1) AND started > $2", []int{2, 3}, time.Unix(0, 0))
	c.expect("[]", "SELECT id FROM trips WHERE id = ANY($1)", []int{})
	c.expect("[[5000000001] [5000000002]]", "SELECT id::int + $1::bigint FROM trips ORDER BY id", 5_000_000_000)
	c.expect("[[2] [3]]", "SELECT id::int + $1::bigint FROM trips ORDER BY id", 1)

	// In this mode the values are text without types, as node-postgres sends them.
	const untyped = pgx.QueryExecModeExec
	c.expect("[[2]]", "SELECT id FROM trips WHERE id * $1 > $2", untyped, "2", "3")
	c.expect("22P02", "SELECT id FROM trips WHERE id > $1", untyped, "1.5")
	c.expect("[[1]]", "SELECT id FROM trips WHERE local = $1", untyped, "2027-01-02 11:00:00+05")
	for _, moment := range []string{"2027-01-02T10:00Z", "2027-01-02 12:00:00 +0200", "2027-01-02 11:00 Europe/Rome", "2027-01-02 11:00:00 BST"} {
		c.expect("[[1]]", "SELECT id FROM trips WHERE started = $1", untyped, moment)
	}
	c.expect("[[1]]", "SELECT id FROM trips WHERE day = $1", untyped, "2027-01-02 +05")
}

func givesCodesAndPositions(c client) {
	for query, want := range map[string]string{
		"SELECT 'é', 7 / 2, nope FROM trips":        "42703 at 20",
		"SELECT 1; SELECT 'é' FROM nope":            "42P01 at 27",
		"SELECT count(*), 1 1":                      "42601 at 20",
		"SELECT nope(1)":                            "42883 at 8",
		"SELECT city, count(*) FROM trips":          "42803 at 8",
		"DECLARE c CURSOR WITH HOLD FOR SELECT x":   "42703 at 39",
		"DELETE FROM trips":                         "25006 at 0",
		"WITH d AS (DELETE FROM trips) SELECT 1":    "25006 at 0",
		"SELECT * INTO other FROM trips":            "25006 at 0",
		"COPY (SELECT 1 FROM trips) TO 'file'":      "0A000 at 0",
		"SELECT count(*) / 0 FROM trips":            "22012 at 0",
		"SELECT (SELECT id FROM trips) FROM trips ": "21000 at 0",
	} {
		_, err := c.PgConn().Exec(c.t.Context(), query).ReadAll()
		failed, _ := errors.AsType[*pgconn.PgError](err)
		if failed == nil || fmt.Sprint(failed.Code, " at ", failed.Position) != want {
			c.t.Errorf("%s: got %#v, want %s", query, err, want)
		}
	}

	_, err := c.Exec(c.t.Context(), "SELECT * FROM plain")
	if failed, _ := errors.AsType[*pgconn.PgError](err); failed == nil || !strings.Contains(failed.Hint, "topic plain has no table") {
		c.t.Errorf("a topic without a table gives %#v", err)
	}
}

func knowsNothingOfDuckDB(c client) {
	for query, want := range map[string]string{
		"SELECT * FROM read_text('/etc/hostname')":            "42883",
		"SELECT * FROM pg_catalog.read_text('/etc/hostname')": "42883",
		"SELECT * FROM '/etc/hostname.csv'":                   "42601",
		`SELECT * FROM "/etc/hostname.csv"`:                   "42P01",
		`SELECT * FROM public."../trips"`:                     "42P01",
		"SELECT getenv('HOME')":                               "42883",
		"SELECT * FROM query('SELECT 1')":                     "42883",
		"SELECT * FROM duckdb_secrets()":                      "42883",
		"ATTACH ':memory:' AS other":                          "42601",
		"PRAGMA version":                                      "42601",
	} {
		if _, err := c.Prepare(c.t.Context(), "", query); codeOf(err) != want {
			c.t.Errorf("%s: %v", query, err)
		}
	}
}

func TestAQueryFailsWithoutRedisAndTheConnectionGoesOn(t *testing.T) {
	b := harness.Start(t, harness.Options{
		Own: true, Args: settings(t, "--korvet.storage.remote.path=file://"+t.TempDir(), "--korvet.sql.timeout=15s"),
	})
	createTable(t, kafka(t, &harness.Production{Brokers: []*harness.Broker{b}}), "trips", trips...)
	c := connect(t, urlOf(t, b))
	c.expect("[[2]]", "SELECT count(*) FROM trips")

	b.Redis.Kill()
	c.expect("58000", "SELECT count(*) FROM trips")
	c.expect("58000", "SELECT table_name FROM information_schema.tables")

	b.Redis.Restart()
	redistest.Eventually(t, "an answer", func() bool { return c.answer("SELECT count(*) FROM trips") == "[[2]]" })
}
