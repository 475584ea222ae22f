package command

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
)

func TestWritesAreToldFromColumnsWithTheirNames(t *testing.T) {
	for text, isWrite := range map[string]bool{
		"insert into t values (1)":                               true,
		"WITH u AS (UPDATE public.t SET a = 1) SELECT 1":         true,
		"WITH old AS (SELECT 1) DELETE FROM t":                   true,
		"EXPLAIN ANALYZE DELETE FROM t":                          true,
		"SELECT * FROM t FOR UPDATE":                             true,
		"COPY t (a, b) FROM STDIN":                               true,
		"COPY (DELETE FROM t RETURNING a) TO STDOUT":             true,
		"COPY (SELECT a FROM t) TO STDOUT":                       false,
		"SELECT update, max(delete), (insert) FROM t":            false,
		"SELECT count(*) delete FROM t":                          false,
		`SELECT 'insert into', "into", t.into FROM t -- for key`: false,
		"SELECT substring(a FROM 1 FOR 2) FROM t":                false,
	} {
		c := Parse(text)[0]
		if got := c.Kind == Refused && c.Refusal.Code == sqlstate.ReadOnlyTransaction; got != isWrite {
			t.Errorf("%s: got %+v", text, c)
		}
	}
}

// FuzzParse checks that each query is where the command says, since the positions of errors depend on that.
func FuzzParse(f *testing.F) {
	f.Add("SELECT 'é'; CREATE VIEW \"é\" AS SELECT 1; CREATE SCHEMA IF NOT EXISTS public; CREATE TEMP TABLE t; ALTER VIEW v; DROP")
	f.Add("SELECT 'é;' ; /* ; */ DECLARE \"c;\" NO SCROLL CURSOR WITH HOLD FOR SELECT $2, $$;$$; FETCH FORWARD 5 IN c")
	f.Add("SET SESSION a.b TO -1, 'x', E'\\n'; BEGIN ISOLATION LEVEL REPEATABLE READ; ROLLBACK TO s; COPY (a) FROM; SELECT $0 '")
	f.Add("SELECT 'é'; COPY (SELECT ')') TO STDOUT (FORMAT csv, FORCE_QUOTE (a)); COPY BINARY s.t (a) TO STDOUT")
	f.Fuzz(func(t *testing.T, text string) {
		for _, c := range Parse(text) {
			if (c.Kind == Refused) != (c.Refusal != nil) || c.Parameters > MaxParameters {
				t.Errorf("got %+v", c)
			}
			if utf8.ValidString(text) && !c.IsQueryMadeUp && !strings.HasPrefix(string([]rune(text)[c.Preceding:]), c.Query) {
				t.Errorf("%q is not at character %d", c.Query, c.Preceding)
			}
		}
	})
}
