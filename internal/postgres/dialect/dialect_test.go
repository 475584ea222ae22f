package dialect

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// test/postgres/answers compares the answers with those of a real PostgreSQL.

func apply(query string, edits []sqltext.Edit) string {
	return sqltext.Edited{Text: query}.Apply(edits).Text
}

// withoutSpaces makes two queries comparable.
func withoutSpaces(query string) (texts []string) {
	for _, l := range sqltext.Lex(query) {
		texts = append(texts, l.Text)
	}
	return texts
}

// namings has each query with its expected form, which is empty if the query must stay as it is.
var namings = [][2]string{
	{`SELECT count(*), a + 1, b::text, 1::int FROM t`, `SELECT count(*) AS "count", a + 1 AS "?column?", b::text AS "b", 1::int AS "int4" FROM t`},
	{`SELECT a Big, b AS Small, c "Kept"`, `SELECT a big, b AS small, c "Kept"`},
	{`SELECT DISTINCT ON (a) (SELECT max(b)) FROM t`, `SELECT DISTINCT ON (a) (SELECT max(b) AS "max") AS "max" FROM t`},
	{`SELECT (SELECT t.a::int WHERE a > 5) FROM t`, `SELECT (SELECT t.a::int WHERE a > 5) AS "a" FROM t`},
	{`SELECT a IS DISTINCT FROM b FROM t`, `SELECT a IS DISTINCT FROM b AS "?column?" FROM t`},
	{`SELECT a AT TIME ZONE z, interval '1' day`, `SELECT a AT TIME ZONE z AS "timezone", interval '1' day AS "interval"`},
	{`SELECT rank() OVER w, a::double precision;`, `SELECT rank() OVER w AS "rank", a::double precision AS "a";`},
	{`SELECT CASE WHEN a THEN t.end END -- note`, `SELECT CASE WHEN a THEN t.end END AS "case"`},
	{`SELECT 1 AS from, 2 AS case`, ``},
	{`SELECT *, t.*, (s).*, t.a, current_date, * EXCLUDE (a), COLUMNS('a') + 1, n: 1 FROM t`, ``},
	{`SELECT a FROM t WHERE EXISTS (SELECT a::text FROM u)`, ``},
	{`SELECT a FROM t, LATERAL (SELECT a::text, 1 AS b) x`, `SELECT a FROM t, LATERAL (SELECT a::text, 1 AS b) x("a", "b")`},
	{`SELECT a +`, ``},
	{`SELECT (1`, ``},
}

func TestNameColumnsAddsPostgreSQLsNames(t *testing.T) {
	for _, c := range namings {
		got := apply(c[0], NameColumns(sqltext.Lex(c[0])))
		if want := cmp.Or(c[1], c[0]); !slices.Equal(withoutSpaces(got), withoutSpaces(want)) {
			t.Errorf("%s\n became %s", c[0], got)
		}
	}
}

var rewrites = [][2]string{
	{`SELECT a~'~', "a~b"->>'->'`, `SELECT a ~@ '~', "a~b" ->>@ '->'`},
	{`SELECT -t.a[1]::numeric::text`, `SELECT -dialect_text_once(dialect_numeric(t.a[1]))`},
	{`SELECT sum(DISTINCT a::float) OVER w::char(2)`, `SELECT dialect_varchar(dialect_sum(sum(DISTINCT dialect_summand(a::float8)) OVER w), 2)`},
	{`SELECT CASE WHEN (a)::text = '' THEN 1 END::text`, `SELECT dialect_text_once(CASE WHEN dialect_text((a)) = '' THEN 1 END)`},
	{`SELECT CAST('{1}' AS int[])::text`, `SELECT dialect_text_once(CAST(dialect_list_text('{1}') AS int[]))`},
	{`SELECT a - b - c, a - b * c, a - 1`, `SELECT dialect_minus(a, b) - c, a - b * c, a - 1`},
	{`SELECT 1 FROM t, generate_series(1, 2) g`, `SELECT 1 FROM t, unnest(postgres_generate_series(1, 2)) g("g")`},
	{`SELECT 1 FROM generate_series(1, 9000000000) g`, `SELECT 1 FROM generate_series(1, 9000000000) g("g")`},
	{`SELECT a / b, a / 2 FROM t WHERE a % -b ^ 2 > 0 AND c`, `SELECT a / dialect_divisor(b), a / 2 FROM t WHERE a % dialect_divisor(-b ^ 2) > 0 AND c`},
	{`SELECT a / b FROM t WHERE b > 0 AND a / 2 > 0`, ``},
	{`SELECT t.a IN ('{}', 'b'), '{}' = a`, `SELECT t.a IN (dialect_read(t.a, '{}'), 'b'), dialect_read(a, '{}') = a`},
	{`SELECT count(o.*) FROM t LEFT JOIN u o ON a`, `SELECT count(dialect_row(o)) FROM t LEFT JOIN u o ON a`},
	{`SELECT unnest(a) FROM t GROUP BY 1`, `SELECT dialect_element FROM t, unnest(a) AS dialect_elements(dialect_element) GROUP BY 1`},
	{`WITH round(a) AS (SELECT 1) SELECT s.round(a) FROM round AS length(a)`, ``},
	{`SELECT a FROM t WHERE b = 'x' AND c BETWEEN $1 AND $2 AND d LIKE 'a%'`, ``},
}

func TestRewriteUsesTheMacros(t *testing.T) {
	for _, c := range rewrites {
		edits, err := Rewrite(sqltext.Lex(c[0]))
		got := apply(c[0], edits)
		if want := cmp.Or(c[1], c[0]); err != nil || !slices.Equal(withoutSpaces(got), withoutSpaces(want)) {
			t.Errorf("%s\n became %s, %v", c[0], got, err)
		}
	}
}

func TestRewriteRefusesWhatWouldBeAnsweredWrongly(t *testing.T) {
	for _, query := range []string{`SELECT a SIMILAR TO b`, `SELECT a SIMILAR TO 'x' ESCAPE '!'`, `SELECT a ~ ANY (b)`} {
		if _, err := Rewrite(sqltext.Lex(query)); err == nil {
			t.Errorf("%s was accepted", query)
		}
	}
}

// FuzzEditsKeepLiteralsAndStaySmall also checks that no edit is lost by overlapping with another.
func FuzzEditsKeepLiteralsAndStaySmall(f *testing.F) {
	for _, c := range slices.Concat(namings, rewrites) {
		f.Add(c[0])
	}
	f.Add(`SELECT extract(year FROM a), substring(b FOR 2), percentile_cont(.5) WITHIN GROUP (ORDER BY c DESC), d = ANY($1) || e`)
	f.Add(`SELECT json_build_object('a', b - '2026-01-01'), c NOT LIKE ALL ($1), timestamptz '2026-01-01 10:00Z' FROM json_each(d)`)
	f.Add(`SELECT extract(FROM)`)
	f.Add("SELECT " + strings.Repeat("round(CAST((SELECT a - ", 2000) + "1" + strings.Repeat(") AS text))", 2000))

	f.Fuzz(func(t *testing.T, query string) {
		lexemes := sqltext.Lex(query)
		edits, _ := Rewrite(lexemes)
		checkEdits(t, query, edits)
		checkEdits(t, query, NameColumns(lexemes))
	})
}

func checkEdits(t *testing.T, query string, edits []sqltext.Edit) {
	edited := apply(query, edits)
	wantedLength := len(query)
	for _, edit := range edits {
		wantedLength += len(edit.Replacement) - (edit.End - edit.Start)
	}
	if len(edited) != wantedLength || len(edited) > 80*len(query) {
		t.Fatalf("%q became %q by %v", query, edited, edits)
	}

	remaining := withoutSpaces(edited)
	for _, l := range sqltext.Lex(query) {
		if l.Class != sqltext.String && l.Class != sqltext.QuotedName && l.Class != sqltext.Parameter {
			continue
		}
		found := slices.Index(remaining, l.Text)
		if found < 0 {
			t.Fatalf("%q became %q, which lacks %s", query, edited, l.Text)
		}
		remaining = remaining[found+1:]
	}
}
