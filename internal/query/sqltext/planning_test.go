package sqltext

import "testing"

func TestAStatementIsPlannedWithoutWhatStandInsLack(t *testing.T) {
	for statement, want := range map[string]string{
		"":                              "",
		"SELECT a AT TIME ZONE 'UTC';":  "SELECT a AT TIME ZONE 'UTC'",
		"EXPLAIN ANALYZE FROM t":        "FROM t",
		"COPY (FROM (FROM t)) TO 'f'":   "(FROM (FROM t))",
		"COPY korvet.t TO 'f' (HEADER)": "FROM korvet.t",
		"COPY t (a) TO 'f'":             "COPY t (a) TO 'f'",
		"COPY (FROM t":                  "(FROM t",

		"FROM t AT (VERSION => (1)) JOIN u AT (TIMESTAMP => now()) USING (a)": "FROM t  JOIN u  USING (a)",
	} {
		if got := Read(statement).ForPlanning(); got != want {
			t.Errorf("%s is planned as %q, want %q", statement, got, want)
		}
	}
}

func TestStatementsThatDefineNames(t *testing.T) {
	for statement, want := range map[string]bool{
		"CREATE OR REPLACE TEMP VIEW v AS FROM t": true, "DROP MACRO m": true, "USE korvet": true, "SET schema = 'korvet'": true,
		"CREATE TEMP TABLE view AS FROM t": false, "SET threads = 1": false, "FROM view": false, "": false,
	} {
		if got := Read(statement).DefinesNames(); got != want {
			t.Errorf("%s: got %t", statement, got)
		}
	}
}

func FuzzForPlanning(f *testing.F) {
	f.Add("EXPLAIN COPY (FROM t AT (VERSION => 1)) TO 'f'")
	f.Add("copy at (")
	f.Fuzz(func(t *testing.T, source string) {
		if got := Read(source).ForPlanning(); len(got) > len(source)+len("FROM ") {
			t.Errorf("%q has grown to %q", source, got)
		}
	})
}
