package postgres

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"
)

// text returns a query's rows as PostgreSQL prints them, or the code of its error.
func (c client) text(query string) string {
	results, err := c.PgConn().Exec(c.t.Context(), query).ReadAll()
	if err != nil {
		return codeOf(err)
	}

	var rows []string
	for _, row := range results[len(results)-1].Rows {
		var cells []string
		for _, cell := range row {
			cells = append(cells, string(cell))
		}
		rows = append(rows, strings.Join(cells, "|"))
	}
	return strings.Join(rows, " ")
}

func TestTheCatalogAnswers(t *testing.T) {
	p := start(t)
	long := strings.Repeat("long", 20)
	createTable(t, kafka(t, p), "trips", `{"id":1,"stops":["a"],"Driver's":{"name":"Ann"}}`)
	createTable(t, kafka(t, p), long, `{"`+long+`":2}`)
	c := connect(t, urlOf(t, p.Brokers[0])+"?user=ann")

	const columns = "SELECT column_name, data_type, udt_name, numeric_precision FROM information_schema.columns "
	for query, want := range map[string]string{
		"SELECT current_user, user, session_user, current_catalog, current_schema, current_schemas(true)": "ann|ann|ann|korvet|public|" +
			"{pg_catalog,public}",
		"SELECT pg_catalog.version(), current_setting('TimeZone'), current_setting('x', true)": "PostgreSQL 15.0 on korvet|UTC|",
		"SELECT pg_backend_pid(), set_config('jit', 'off', false), pg_sleep(0.001)":            fmt.Sprint(int32(c.PgConn().PID()), "|off|"),

		"SELECT relname FROM korvet.pg_catalog.pg_class WHERE pg_table_is_visible(oid) ORDER BY 1":                             long + " trips",
		"SELECT oid, oid::regclass FROM pg_class WHERE relname = 'trips' ORDER BY 1":                                           "983047990|trips 983047991|copied.trips",
		`SELECT relname FROM pg_class WHERE oid = 'public."trips"'::regclass`:                                                  "trips",
		"SELECT lower('TRIPS')::regclass::text, to_regclass('missing'), 'pg_class'::regclass::oid":                             "trips||1259",
		"SELECT has_table_privilege('trips', 'SELECT'), has_table_privilege(user, 'trips', 'INSERT')":                          "t|f",
		"BEGIN; SET LOCAL search_path = copied; SELECT relnamespace::regnamespace FROM pg_class WHERE oid = 'trips'::regclass": "copied",

		columns + "WHERE table_name = 'trips' AND table_schema = 'public' AND column_name IN ('id', 'stops') ORDER BY 1": "id|bigint|int8|64 " +
			"stops|ARRAY|_text|",
		columns + "WHERE table_name = 'missing'":                                               "",
		columns + "WHERE table_name = '" + long + "' AND column_name = '" + long + "' LIMIT 1": long + "|bigint|int8|64",
		"SELECT " + strings.ToUpper(long) + ` FROM "` + long + `"`:                             "2",

		"SELECT has_table_privilege('bo', 'trips', 'SELECT')": "0A000",
		"SELECT set_config('TimeZone', 'Europe/Rome', false)": "0A000",
		"SELECT 'missing'::regclass":                          "42P01",
		"SELECT (relname || 's')::regclass FROM pg_class":     "42P01",
		"SELECT current_setting('threads')":                   "42704",
		"SELECT * FROM pg_stat_activity":                      "42P01",
	} {
		if got := c.text(query); got != want {
			t.Errorf("%s\n got: %s\nwant: %s", query, got, want)
		}
		c.text("ROLLBACK; SELECT 1")
	}

	c.expect("[[983047990]]", "SELECT $1::text::regclass::oid", "trips")
}

func TestTheCatalogIsLikePostgreSQLs(t *testing.T) {
	both := connectBoth(t, start(t))

	queries := []string{
		"SELECT 'varchar(10)'::regtype, 'int[]'::regtype, '\"char\"'::regtype, 'char'::regtype::oid, to_regtype('hstore'), 0::regtype",
		"SELECT pg_typeof(1.5), pg_typeof('a'), pg_typeof(count(*)), pg_typeof(ARRAY[now()])::text",
		"SELECT format_type(1043, 14), format_type(1184, 3), format_type(1231, 655366), format_type(1, NULL), format_type(NULL, 1)",
		"SELECT '{pg_type,1259}'::regclass[], to_jsonb('pg_class'::regclass), 'a' || 11::regnamespace, 'array_in'::regproc::oid",
		"SELECT pg_size_pretty(n) FROM unnest(ARRAY[0, 10239, 10240, -10752, 10485247, 10485248, 9223372036854775807]) n",
		`SELECT parse_ident('A . "b.""C"'), (information_schema._pg_expandarray(ARRAY['a', 'b'])).*`,
		"SELECT parse_ident('a b')",
		"SELECT * FROM pg_options_to_table('{a=b=c,d}')",
		"SELECT (SELECT count(*) FROM pg_type t WHERE t.oid = ANY(l.oids)) FROM (VALUES ('{16,17}'::oid[])) l(oids)",
		"SELECT oid, typname, typlen, typbyval, typtype, typcategory, typelem, typarray, typinput, typreceive, typsend, typalign, typstorage " +
			"FROM pg_type WHERE oid IN (16, 19, 25, 1016, 1700, 1185, 2249, 2287, 3802, 3807) ORDER BY oid",
	}
	for _, query := range queries {
		if ours, theirs := both.ours.text(query), both.theirs.text(query); ours != theirs {
			t.Errorf("%s\n got: %s\nwant: %s", query, ours, theirs)
		}
	}

	// Every relation has PostgreSQL's columns, and each of its values can be computed.
	for _, file := range []string{"relations.txt", "relations_empty.txt"} {
		list, err := os.ReadFile("../../internal/postgres/catalog/" + file)
		check(t, err)
		for _, name := range regexp.MustCompile(`(?m)^[a-z]\S+`).FindAllString(string(list), -1) {
			describe := &pgproto3.Query{String: "SELECT * FROM " + name + " LIMIT 0"}
			if ours, theirs := both.ours.transcript(describe), both.theirs.transcript(describe); ours != theirs {
				t.Errorf("%s\n got: %s\nwant: %s", name, ours, theirs)
			}
			_, err := both.ours.Exec(t.Context(), "SELECT * FROM "+name)
			check(t, err)
		}
	}
}
