package documents

import (
	"regexp"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
)

// The recipes in docs/guides/erasing.md complete an erasure, and leave the other customers' records.
func TestErasingACustomer(t *testing.T) {
	for _, variable := range harness.DuckDB(t) {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
	page := read(t, "../../docs/guides/erasing.md")
	recipe := func(heading string) string {
		found := regexp.MustCompile("(?s)# " + heading + "\n.*?```sh\n(.*?)\n```").FindStringSubmatch(page)
		if found == nil {
			t.Fatalf("the page has no recipe under %q", heading)
		}
		return found[1] + " --grace 0"
	}

	const (
		rows   = `seq 0 99 | awk '{printf "%d:{\"customer\":\"c-104%d\"}\n", $1, $1 % 10}'`
		events = `seq 0 49 | awk '{row = "{\"customer\":\"c-104" $1 % 10 "\"}"
  print $1 ":{\"before\":null,\"after\":" row ",\"op\":\"c\",\"source\":{}}"
  print $1 ":{\"before\":" row ",\"after\":null,\"op\":\"d\",\"source\":{}}"}'`
	)
	byColumn := recipe("Erasing a customer")
	byOffset := "where=$( (" + byColumn + ` || [ $? = 3 ]) | sed -n 's/^  rows: //p')
korvet sql "DELETE FROM korvet.orders ${where:?}"
` + byColumn

	for name, c := range map[string]struct{ format, records, recipe string }{
		"rows":             {"json", rows, byColumn},
		"events by key":    {"debezium", events, recipe("Change events")},
		"events by offset": {"debezium", events, byOffset},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("KORVET_STORAGE_REMOTE_PATH", "file://"+t.TempDir())
			args := []string{"--korvet.storage.worker.tick-interval=1s", "--korvet.storage.remote.metadata-max-age=1s"}
			run := runner(t, harness.Start(t, harness.Options{Own: true, Args: args}))
			setup := "korvet topics create orders --partitions 3 --config remote.storage.iceberg.target.lag.ms=1000 --table " +
				c.format + "\n" + c.records + " | korvet produce orders -K :\n" +
				"until korvet tables describe orders | grep ' 100 rows'; do sleep 1; done"

			for _, step := range []struct{ script, want string }{
				{setup, "100 rows"},
				{c.recipe, "The erasure is complete"},
				{`korvet sql --csv 'SELECT count(*), count(DISTINCT customer) FROM orders'`, "90,9"},
				{`korvet consume orders --exit-at-end | awk '/c-1042/ {n++} END {print NR "," n+0}'`, "90,0"},
			} {
				if out, err := run(step.script); err != nil || !strings.Contains(out, step.want) {
					t.Fatalf("%s: %v, printed %s", step.script, err, out)
				}
			}
		})
	}
}
