package documents

import (
	"regexp"
	"strings"
	"testing"
)

// The page is followed up to its part about dbt, which test/postgres has.
func TestViewsGuide(t *testing.T) {
	run := runner(t, startWithDuckDB(t, laptopSettings(t)...))
	page, _, _ := strings.Cut(read(t, "../../docs/guides/views.md"), "\n## dbt\n")

	for _, block := range regexp.MustCompile("(?s)```(sh|sql)\n(.*?)```").FindAllStringSubmatch(page, -1) {
		script := block[2]
		if block[1] == "sql" {
			script = "korvet sql <<'END'\n" + script + "END\n"
		}
		if out, err := run(script); err != nil {
			t.Fatalf("%s%v: %s", script, err, out)
		}
	}

	for query, want := range map[string]string{
		"SELECT order_id FROM paid ORDER BY 1":                   "order_id\n1\n2\n",
		"SELECT hour(hour) AS h, country, total FROM revenue":    "h,country,total\n10,DE,55\n",
		"SELECT country, orders FROM orders_per_hour ORDER BY 1": "country,orders\nDE,2\nFR,1\n",
		"SELECT order_id, total FROM orders_shared ORDER BY 1":   "order_id,total\n1,40\n2,15\n",
		"SELECT total FROM revenue_last_hour":                    "total\n0\n",
	} {
		if out, err := run("korvet sql --csv 2>/dev/null '" + query + "'"); err != nil || out != want {
			t.Errorf("%s\ngave %s%v, want\n%s", query, out, err, want)
		}
	}
}
