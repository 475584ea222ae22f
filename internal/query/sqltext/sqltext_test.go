package sqltext

import (
	"strings"
	"testing"
)

// wrapped has scripts with « and » around their queries.
var wrapped = []string{
	"«SELECT 1»", "-- a; b\n«from t» -- c\n; SET x = 1;; «(SELECT 2)»;",
	`«SELECT ';''', ";""", E'\';', $$;$$, $a$ $$; $a$, a$b$ /* ; /* ; */ ; */ + 1»; «TABLE t»`,
	".print it's\n# it's\n«SELECT t\n.a FROM t»;\n.mode box\n«VALUES (1)»",
	"«WITH a AS (FROM t) FROM a»; WITH a AS (FROM t) INSERT INTO b FROM a",
	"DESCRIBE SELECT 1; CREATE TEMP VIEW v AS FROM t", "SELECT (1", "SELECT 1) + (2", "SELECT 'a; FROM t", "SELECT 1 /* a",
}

func unmarked(text string) string { return strings.NewReplacer("«", "", "»", "").Replace(text) }

func TestOnlyWholeQueriesAreWrapped(t *testing.T) {
	for _, want := range wrapped {
		if got := Read(unmarked(want)).WrapQueries("«", "»"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestColumnsDifferFromTypesAndKeywords(t *testing.T) {
	for source, want := range map[string]bool{
		"FROM t WHERE Timestamp < '2015-01-01'":                       true,
		`SELECT "offset" FROM t`:                                      true,
		"SELECT t.offset FROM t":                                      true,
		"SELECT timestamp::DATE FROM t":                               true,
		"SELECT value_timestamp, 'timestamp' -- timestamp":            false,
		"SELECT a::TIMESTAMP, CAST(a AS TIMESTAMP), TIMESTAMP '2015'": false,
		"SELECT sum(a) OVER (PARTITION BY b) FROM t OFFSET 1":         false,
	} {
		s := Read(source)
		if got := s.NamesColumn("timestamp") || s.NamesColumn("offset") || s.NamesColumn("partition"); got != want {
			t.Errorf("%s: %t", source, got)
		}
	}
}

func TestStarsAndBareFromsReadAllColumns(t *testing.T) {
	for source, want := range map[string]bool{
		"FROM t": true, "SELECT t.* FROM t": true, "SUMMARIZE t": true, "COPY t TO 'f'": true,
		"SELECT max(COLUMNS('k')) FROM t": true, "FROM t WHERE a IN (SELECT a FROM u)": true,
		"FROM t WHERE a = (SELECT 1)": true,
		"FROM t SELECT a":             false, "SELECT count(*), a * 2, extract(year FROM b) FROM t": false,
	} {
		if got := Read(source).ReadsAllColumns(); got != want {
			t.Errorf("%s: %t", source, got)
		}
	}
}

func TestNamesThatNeedQuotesAreFound(t *testing.T) {
	for source, want := range map[string]string{
		"SELECT offset FROM t ORDER BY offset DESC":           "offset",
		"SELECT from, to, max(end) FROM t":                    "end from to",
		"FROM Page-Views JOIN 2024_sales USING (a)":           "2024_sales Page-Views",
		`SELECT left(a, 1), a-b, FROM "a-b" LIMIT 1 OFFSET 2`: "",
	} {
		s := Read(source)
		if got := strings.Join(append(s.KeywordsAsNames(), s.UnquotedTopics()...), " "); got != want {
			t.Errorf("%s: %q, want %q", source, got, want)
		}
	}
}

func FuzzRead(f *testing.F) {
	for _, source := range wrapped {
		f.Add(unmarked(source))
	}
	f.Fuzz(func(t *testing.T, source string) {
		s := Read(source)
		if got := s.WrapQueries("", ""); got != source {
			t.Errorf("the script became %q", got)
		}
		for _, name := range s.UnquotedTopics() {
			if !strings.Contains(source, name) {
				t.Errorf("found the topic %q", name)
			}
		}
	})
}
