package sqltext

import "testing"

func TestLiteralsAndCommentsAreMasked(t *testing.T) {
	for source, want := range map[string]string{
		"SELECT a1, \"b c\"\n  FROM t WHERE x = 'it''s' AND y>4.5e3 AND z = $1": `SELECT a1, "b c" FROM t WHERE x = ? AND y>? AND z = $1`,
		`SELECT E'a\'b', $tag$ it's $tag$, $$x$$`:                               "SELECT ?, ?, ?",
		"/* secret /* nested */ secret */ SELECT 1 -- secret":                   "SELECT ?",
		"SELECT 'secret":   "SELECT ?",
		"SELECT /* secret": "SELECT ?",
	} {
		if got := WithoutLiterals(source); got != want {
			t.Errorf("%s: got %s, want %s", source, got, want)
		}
	}
}
