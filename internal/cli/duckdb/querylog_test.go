package duckdb

import (
	"slices"
	"testing"
)

func TestTheRunningStatementIsTheOneThatEndsTheLog(t *testing.T) {
	statements := []string{"FROM t", "SELECT sum(a) FROM t", "PIVOT t ON a", "FROM u"}
	for logged, want := range map[string]int{
		"":                                0,
		"FROM t;\n":                       1,
		"FROM t\n SELECT sum(a) FROM t\n": 2,
		"FROM t;\nFROM u -- the end\n":    4,

		"FROM t;\n" + textStart + "SELECT sum(a) FROM t" + textEnd + ";\n": 2,
		copyStart + textStart + "FROM u" + textEnd + copyEnd + ";\n":       4,
		"FROM t;\nCREATE TYPE e AS ENUM (SELECT DISTINCT a FROM t);\n":     0,
	} {
		if got := upToLogged(statements, logged); !slices.Equal(got, statements[:want]) {
			t.Errorf("%q gives %q, want the first %d", logged, got, want)
		}
	}
}

func TestThePromptsStatementsSayWhetherRowsMayBeDeleted(t *testing.T) {
	log, err := newQueryLog()
	if err != nil {
		t.Fatal(err)
	}
	defer log.file.Close()
	sent := &transcript{log: log, partial: true}

	for _, step := range []struct {
		logged string
		want   bool
	}{
		{"", true}, {"FROM t;", false}, {"DELETE FROM t;", true}, {"SELECT 'delete' FROM t;", false}, {"EXECUTE p;", true},
		{"SELECT 1\n begin\n FROM t;", true}, {"SELECT\ncommit\nFROM t;", true}, {"COMMIT;\nFROM t;", false},
		{"RESET log_query_path;\nFROM t;", true},
	} {
		if _, err := log.file.WriteString(step.logged + "\n"); err != nil {
			t.Fatal(err)
		}
		if got := sent.mayDelete(); got != step.want {
			t.Errorf("after %q: got %t", step.logged, got)
		}
	}
}
