package catalog

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/query/sqltext"
)

func TestTheCatalogAnswers(t *testing.T) {
	const columns = "SELECT column_name, data_type, udt_name, numeric_precision FROM information_schema.columns "
	for query, want := range map[string]string{
		"SELECT current_user, user, session_user, current_catalog, current_schema, pg_backend_pid()": "ann|ann|ann|korvet|public|7",
		"SELECT pg_catalog.version(), current_setting('TimeZone'), current_setting('x', true)":       "PostgreSQL 15.0 on korvet|UTC|NULL",

		"SELECT relname FROM korvet.pg_catalog.pg_class WHERE pg_table_is_visible(oid) ORDER BY 1":       "broken city tri_ps trips",
		"SELECT count(tables.table_name) FROM information_schema.tables WHERE table_schema = 'copied'":   "4",
		`SELECT count(*) FROM "pg_catalog"."pg_index"`:                                                   "0",
		"SELECT nspname FROM pg_namespace WHERE nspname OPERATOR(pg_catalog.=) 'copied' COLLATE default": "copied",

		"SELECT oid::pg_catalog.regclass FROM pg_class WHERE relname = 'trips' ORDER BY 1":             "copied.trips trips",
		`SELECT relname FROM pg_class c WHERE (c.oid) = CAST('public."trips"' AS regclass)`:            "trips",
		"SELECT 'pg_class'::regclass, lower('TRIPS')::regclass::text, to_regclass('missing')":          "1259|trips|NULL",
		"SELECT CAST(CAST(1259 AS regclass) AS oid), 'int8'::regtype::oid::regtype, NULL::regclass":    "1259|bigint|NULL",
		"SELECT has_table_privilege('trips', 'SELECT'), has_table_privilege(user, 'trips', 'INSERT')":  "true|false",
		"SELECT format_type(atttypid, atttypmod) FROM pg_attribute WHERE attrelid = 'trips'::regclass": "bigint numeric(10,2) text[] json",

		columns + "WHERE table_name = 'trips' AND table_schema = 'public'": "id|bigint|int8|64 Fare's|numeric|numeric|10 " +
			"stops|ARRAY|_text|NULL legs|json|json|NULL",
		columns + "WHERE table_name = 'missing'": "",
		columns + "WHERE table_name = 'broken'":  "read the columns of public.broken: no store",
		columns + "WHERE table_schema = 'public' AND ordinal_position = 1 AND table_name < 'd'": "error: read the columns of " +
			"public.broken: no store|text|text|NULL id|bigint|int8|64",

		`SELECT quote_ident('km'), quote_ident('offset'), quote_ident('A"'), parse_ident('A."b.""C"')`: `km|"offset"|"A"""|[a, 'b."C']`,

		"SELECT setting FROM pg_settings WHERE name = 'TimeZone'": "UTC",

		"SELECT has_table_privilege('bo', 'trips', 'SELECT')": "Invalid Input Error: only your own privileges are known",
		"SELECT 'missing'::regclass":                          `Invalid Input Error: relation "missing" does not exist`,
		"SELECT current_setting('threads')":                   `Invalid Input Error: unrecognized configuration parameter "threads"`,
		"SELECT inet_server_port()":                           "korvet's catalog does not have inet_server_port",
	} {
		if got := answer(t, session, query); got != want {
			t.Errorf("%s\n got: %s\nwant: %s", query, got, want)
		}
	}
}

func TestTheSessionsSchemaDecidesWhatIsVisible(t *testing.T) {
	inCopied := session
	inCopied.Schema = "copied"

	got := answer(t, inCopied, "SELECT relnamespace::regnamespace, oid = 'city'::regclass FROM pg_class "+
		"WHERE relname = 'city' AND pg_table_is_visible(oid)")
	if got != "copied|true" {
		t.Fatal(got)
	}
}

func TestDuckDBsOwnCatalogIsHiddenOrRefused(t *testing.T) {
	// These do not describe the database.
	harmless := []string{"pg_size_pretty", "pg_sleep", "pg_timezone_names", "pg_typeof"}

	const names = "SELECT view_name FROM duckdb_views() WHERE %[1]s UNION SELECT table_name FROM duckdb_tables() WHERE %[1]s " +
		"UNION SELECT function_name FROM duckdb_functions() WHERE %[1]s"
	unhidden := shell(t, fmt.Sprintf("%s (%s) EXCEPT (%s);", Setup(),
		fmt.Sprintf(names, "schema_name = 'pg_catalog'"), fmt.Sprintf(names, "database_name = 'temp'")))
	for name := range strings.FieldsSeq(unhidden) {
		if _, err := rewritten("SELECT " + name + "()"); err == nil && !slices.Contains(harmless, name) {
			t.Errorf("DuckDB answers for %s", name)
		}
	}

	if got := answer(t, session, "FROM system.INFORMATION_SCHEMA.character_sets"); !strings.Contains(got, "does not exist") {
		t.Error(got)
	}
}

func TestOIDsAreStableAndUnique(t *testing.T) {
	if got := numberTables([]string{"trips"})[0].OID; got != 983047990 {
		t.Errorf("trips has the OID %d", got)
	}

	// So many names have some equal hashes.
	var names []string
	for i := range 200_000 {
		names = append(names, fmt.Sprintf("%x", i*i))
	}
	seen := map[int64]bool{}
	for _, table := range numberTables(names) {
		if seen[table.OID] || table.OID < firstOID || table.OID >= 1<<31 {
			t.Fatalf("%+v", table)
		}
		seen[table.OID] = true
	}
}

func TestAnOrdinaryQueryNeedsNothing(t *testing.T) {
	values, err := New(nil).Variables(t.Context(), session, sqltext.Lex("SELECT 'pg_class', columns FROM tables"), nil)
	if values != nil || err != nil {
		t.Fatal(values, err)
	}
}

func TestOnlyTheColumnsThatAQueryCanShowAreLoaded(t *testing.T) {
	const (
		all  = "broken city copied.broken copied.city copied.tri_ps copied.trips tri_ps trips"
		live = "broken city tri_ps trips"
		list = "SELECT 1 FROM information_schema.columns c WHERE table_schema = 'public' AND "
	)
	oid := numberTables([]string{"trips"})[1].OID
	parameters := []string{"trips", string(binary.BigEndian.AppendUint32(nil, uint32(oid))), "\x00\x00\x00\x01an array"}

	for query, want := range map[string]string{
		"SELECT * FROM pg_class": "",
		fmt.Sprintf("SELECT 1 FROM pg_attribute a WHERE a.attrelid = '%d' ORDER BY 1", oid): "copied.trips",
		"SELECT 1 FROM pg_attribute, pg_attribute b, pg_constraint WHERE contype = 'f'":     "",

		list + "c.table_name = $1::text":                       "trips",
		"SELECT 1 FROM pg_attribute WHERE attrelid = $2":       "copied.trips",
		list + "table_name = ANY ($3)":                         live,
		list + "table_name = $4":                               "",
		list + "table_name IN ('trips', 'city');":              "city trips",
		list + "table_name = ANY ('{trips,city}')":             "city trips",
		list + "table_name ILIKE 'TRI_%'":                      "tri_ps trips",
		list + `table_name LIKE 'tri\_%'`:                      "tri_ps",
		list + "(table_name = 'trips' OR table_name = 'city')": "city trips",
		list + "CASE WHEN a OR b THEN quote_ident(table_name) = (parse_ident('a.city'))[2] ELSE table_name = $1 END": "city trips",

		list + "column_name = 'city'":                                  live,
		list + "table_name <> 'trips'":                                 live,
		list + "table_name NOT IN ('trips')":                           live,
		list + "NOT (table_name = 'trips')":                            live,
		list + "table_name = 'tri' || 'ps'":                            live,
		list + "table_name = name":                                     live,
		list + "table_name = 'trips' IS FALSE":                         live,
		list + "EXISTS (SELECT FROM pg_class WHERE relname = 'trips')": live,
		list + "table_name = 'trips' OR true":                          all,
		list + "table_name = 'trips' UNION FROM pg_attribute":          all,
		list + "table_name = 'trips' AND 1 IN (FROM pg_attribute)":     all,

		list + "table_name IN ('city') AND (" + strings.Repeat("table_name = 'a' OR ", 500) + "true)": "city",
		"SELECT count(*) FILTER (WHERE table_name = 'trips') FROM information_schema.columns":         all,
		"SELECT 1 FROM pg_attribute a JOIN pg_attribute b USING (attname) WHERE a.attrelid = 1":       all,
	} {
		s := newSource()
		if _, err := New(s).Variables(t.Context(), session, sqltext.Lex(query), parameters); err != nil {
			t.Errorf("%s: %v", query, err)
		}
		if got := s.loadedTables(); got != want {
			t.Errorf("%s\nloaded: %s\n  want: %s", query, got, want)
		}
	}
}

func FuzzRewrite(f *testing.F) {
	f.Add(`SELECT 'pg_catalog.x', "a::regclass", f(x)[1]::pg_catalog.regclass::text FROM pg_catalog.pg_get_keywords()`)
	f.Add(`SELECT CAST($1 AS regtype), a OPERATOR(pg_catalog.~) 'b' COLLATE pg_catalog."default", version()`)
	f.Add(`SELECT 1 FROM information_schema.columns WHERE CASE WHEN a THEN (table_name LIKE $1) END OR relname IN ('a')`)

	f.Fuzz(func(t *testing.T, query string) {
		_, _ = New(newSource()).Variables(t.Context(), session, sqltext.Lex(query), []string{query}) // It must not panic.
		text, err := rewritten(query)
		if err != nil {
			return
		}
		if len(text) > 8*len(query) {
			t.Fatalf("%q has grown to %q", query, text)
		}

		// The literals must all be there, in their order.
		after := sqltext.Lex(text)
		for _, l := range sqltext.Lex(query) {
			if l.Class != sqltext.String {
				continue
			}
			at := slices.IndexFunc(after, func(other sqltext.Lexeme) bool { return other.Text == l.Text })
			if at < 0 {
				t.Fatalf("%s is missing from %q", l.Text, text)
			}
			after = after[at+1:]
		}
	})
}
