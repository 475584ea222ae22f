package documents

import (
	"regexp"
	"strings"
	"testing"
)

func TestTheHintsLeadFromAPlainTopicToAQueryByTime(t *testing.T) {
	run := runner(t, startWithDuckDB(t))
	// find runs a script, which may fail, and returns the only match of the pattern's group in its output.
	find := func(script, pattern string) string {
		t.Helper()
		out, err := run(script)
		matches := regexp.MustCompile(pattern).FindAllStringSubmatch(out, -1)
		if len(matches) != 1 {
			t.Fatalf("%s: %v, printed %s, want %s once", script, err, out, pattern)
		}
		return matches[0][1]
	}

	find(`echo '{"timestamp":"2026-03-01T10:00:00+02:00"}' | korvet produce page.views`, "(produced 1)")
	for _, name := range []string{"duckdb_tables", "unknown"} {
		if out, _ := run("korvet sql 'FROM " + name + "'"); strings.Contains(out, "warning") {
			t.Errorf("%s is no topic, but got a hint: %s", name, out)
		}
	}

	alter := find("korvet sql 'FROM page_views'", "has no table: give it one with '(.*)'")
	find(alter, "(altered)")
	find("korvet sql --csv 'SELECT epoch_ms(timestamp) FROM page_views'", "(1772352000000)")
}
