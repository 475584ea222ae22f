package clients

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/korvet-io/korvet/test/harness"
)

// source returns the whole path of one of this folder's programs.
func source(t *testing.T, name string) string {
	path, err := filepath.Abs(name)
	check(t, err)
	return path
}

func TestPsql(t *testing.T) {
	harness.PostgresClient(t, "psql")
	w := start(t)
	psql := func(command string) string { return run(t, "psql", "-XAt", "-U", "ann", w.url(), "-c", command) }

	expect(t, run(t, "sh", "-c", w.recipe(t, "psql")+" -At"), "Oslo|7.25", "Rome|6.5")
	readme, err := os.ReadFile("../../../README.md")
	check(t, err)
	line := strings.ReplaceAll(string(regexp.MustCompile("(?m)^psql .*").Find(readme)), "localhost:5433", w.address)
	expect(t, run(t, "sh", "-c", line+" -At | sort"), "Oslo|7.25", "Rome|6.5")
	expect(t, run(t, "sh", "-c", `echo "SELECT id FROM trips WHERE city = :'city'" | psql -At -v city=Oslo `+w.url()), "2")

	expect(t, psql(`\dt`), "public|trips|table|ann", "public|zones|table|ann")
	expect(t, psql(`\d`), "public|trips|table|ann", "public|zones|table|ann")
	expect(t, psql(`\dt+ copied.t*`), "copied|trips|table|ann|permanent|iceberg||")
	expect(t, psql(`\dn`), "copied|ann", "public|ann")
	expect(t, psql(`\di`)+psql(`\dv`)+psql(`\df`))
	for command := range strings.FieldsSeq(`\da \dA+ \db+ \dd \dD+ \des+ \df+ \dL \dO \dp \dP+ \dT+ \du+ \dx \dy \l+`) {
		psql(command) // It must not fail.
	}
	if got := psql(`\l`); !strings.HasPrefix(got, "korvet|ann|UTF8|") {
		t.Errorf(`\l: %s`, got)
	}

	for _, command := range []string{`\d trips`, `\d+ trips`} {
		got := "\n" + psql(command)
		for _, column := range []string{"id|bigint|", "fare|numeric(10,2)|", "started|timestamp with time zone|", "stops|text[]|"} {
			if !strings.Contains(got, "\n"+column) {
				t.Errorf("%s lacks %s:\n%s", command, column, got)
			}
		}
	}
}

const someViews = `CREATE VIEW far AS SELECT id, city FROM trips WHERE km > 3; COMMENT ON VIEW far IS 'Long trips';
	CREATE MATERIALIZED VIEW cities AS SELECT city, count(*) AS trips FROM far GROUP BY city;
	CREATE UNIQUE INDEX by_city ON cities (city); COMMENT ON COLUMN cities.trips IS 'How many'`

func TestPsqlDescribesViews(t *testing.T) {
	harness.PostgresClient(t, "psql")
	w := start(t)
	psql := func(command string) string { return run(t, "psql", "-XA", "-U", "ann", w.url(), "-c", command) }
	psql(someViews)

	for command, lines := range map[string][]string{
		`\d`:         {"public|cities|materialized view|ann", "public|far|view|ann", "public|trips|table|ann", "(4 rows)"},
		`\dv+`:       {"public|far|view|ann|permanent||Long trips", "(1 row)"},
		`\dm`:        {"public|cities|materialized view|ann", "(1 row)"},
		`\di`:        {"public|by_city|index|ann|cities", "(1 row)"},
		`\d+ far`:    {"id|bigint||||plain|", "SELECT id, city FROM trips WHERE km > 3;"},
		`\d+ cities`: {"trips|bigint||||plain|||How many", `    "by_city" UNIQUE, btree (city)`},
		`\d by_city`: {"city|text|yes|city"},
		`\sv far`:    {"SELECT id, city FROM trips WHERE km > 3"},
	} {
		got := psql(command)
		for _, line := range lines {
			if !strings.Contains(got, "\n"+line+"\n") {
				t.Errorf("%s lacks %s:\n%s", command, line, got)
			}
		}
	}
}

func TestSQLAlchemyReflectsViews(t *testing.T) {
	python := filepath.Join(harness.PostgresClient(t, "python"), "bin", "python")
	w := start(t)
	conn, err := pgconn.Connect(t.Context(), w.url())
	check(t, err)
	defer conn.Close(t.Context())
	check(t, conn.Exec(t.Context(), someViews).Close())

	expect(t, run(t, python, source(t, "python/views.py"), w.url()),
		"['trips', 'zones'] ['far'] ['cities']",
		"SELECT id, city FROM trips WHERE km > 3;",
		"[('city', 'TEXT', None), ('trips', 'BIGINT', 'How many')]",
		"[('by_city', ['city'], True)]")
}

func TestPython(t *testing.T) {
	python := filepath.Join(harness.PostgresClient(t, "python"), "bin", "python")
	w := start(t)

	expect(t, run(t, python, "-c", w.recipe(t, "psycopg")), "(6.5,)")
	expect(t, run(t, python, "-c", w.recipe(t, "pandas and SQLAlchemy")), "6.5")

	t.Run("asyncpg", func(t *testing.T) {
		expect(t, run(t, python, source(t, "python/asynchronous.py"), w.url()), "1 12.30 [2.5]", "trips zones", "7.25")
	})

	for _, driver := range []string{"psycopg", "psycopg2"} {
		t.Run(driver, func(t *testing.T) {
			expect(t, run(t, python, source(t, "python/drivers.py"), driver, w.url()),
				"[('copied', 'trips'), ('public', 'trips')]",
				"[('fare', 'numeric'), ('id', 'bigint')]",
				"1 2.5 Decimal('12.30') 2027-01-02T10:00:00.123000+00:00 ['a'] {'name': 'Ann'}",
				"9007199254740993 4.0 Decimal('8.00') 2027-01-03T08:00:00+00:00 [] {'name': 'Cy'}")
		})

		t.Run("SQLAlchemy on "+driver, func(t *testing.T) {
			expect(t, run(t, python, source(t, "python/frames.py"), strings.Replace(w.url(), ":", "+"+driver+":", 1)),
				"['copied', 'information_schema', 'public']",
				"['trips', 'zones'] []",
				"True True False",
				"id BIGINT", "city TEXT", "km DOUBLE PRECISION", "fare NUMERIC(10, 2)", "started TIMESTAMP WITH TIME ZONE",
				"stops TEXT[]", "driver JSONB", "_kafka_key BYTEA",
				"6.5",
				"int64 [1, 9007199254740993] [2.5, 4.0] ['2027-01-02T10:00:00.123000+00:00', '2027-01-03T08:00:00+00:00']",
				"9007199254740993 13.75 2027-01-02T10:00:00.123000+00:00")
		})
	}
}

func TestNodePostgres(t *testing.T) {
	t.Setenv("NODE_PATH", filepath.Join(harness.PostgresClient(t, "node"), "node_modules"))
	w := start(t)

	expect(t, run(t, "node", "-e", w.recipe(t, "Node.js")), "[ { sum: 6.5 } ]")
	expect(t, run(t, "node", source(t, "node/report.js"), w.url()),
		`[{"tablename":"trips"},{"tablename":"zones"}]`,
		`[{"udt_name":"timestamptz"}]`,
		`[{"id":"9007199254740993","km":4,"fare":"8.00","started":"2027-01-03T08:00:00.000Z","stops":[],"driver":{"name":"Cy"}}]`,
		`[{"id":"2","km":7.25,"fare":"0.05","started":"2027-01-02T10:30:00.000Z","stops":["b","c d"],"driver":{"name":"Bo"}}]`)
}

func TestJDBC(t *testing.T) {
	jars := filepath.Join(harness.PostgresClient(t, "java"), "*")
	w := start(t)

	recipe := filepath.Join(t.TempDir(), "Recipe.java")
	program := "class Recipe { public static void main(String[] args) throws Exception {" + w.recipe(t, "Java") + "}}"
	check(t, os.WriteFile(recipe, []byte(program), 0o600))
	expect(t, run(t, "java", "-cp", jars, recipe), "6.5")

	const trip = `2 7.25 0.05 2027-01-02T10:30Z b+c d {"name": "Bo"} jsonb`
	expect(t, run(t, "java", "-cp", jars, source(t, "java/Report.java"), "jdbc:"+w.url()),
		"true korvet public",
		"PostgreSQL 15",
		"catalogs: korvet",
		"schemas: copied information_schema pg_catalog public",
		"tables: copied/trips copied/zones public/trips public/zones",
		"columns: _kafka_append_time/timestamptz _kafka_headers/jsonb _kafka_key/bytea _kafka_offset/int8 "+
			"_kafka_partition/int4 _kafka_timestamp/timestamptz _kafka_value/bytea "+
			"city/text driver/jsonb fare/numeric id/int8 km/float8 started/timestamptz stops/_text",
		"fare: 2/10/2",
		"primary keys:", "foreign keys:", "indexes:", "functions:", "procedures:",
		"true 63 true",
		trip, trip)
}

func TestSuperset(t *testing.T) {
	python := filepath.Join(harness.PostgresClient(t, "superset"), "bin", "python")
	w := start(t)

	_, got, _ := strings.Cut(run(t, python, source(t, "python/chart.py"), w.recipe(t, "Superset")), "superset_config.py]")
	expect(t, got,
		"{'message': 'OK'}",
		"['copied', 'information_schema', 'public']",
		"['trips', 'zones']",
		"[('km', 'DOUBLE_PRECISION'), ('started', 'TIMESTAMP')]",
		"['_kafka_append_time', '_kafka_timestamp', 'started']",
		"['Oslo', 'Rome']",
		"[{'started': 1798848000000.0, 'km': 2.5}, {'started': 1798934400000.0, 'km': 4.0}]",
		"[{'city': 'Oslo', 'n': 1}, {'city': 'Rome', 'n': 2}]")
}
