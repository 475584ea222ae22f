package documents

import (
	"encoding/json"
	"net/url"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
)

const gettingStarted = "../../docs/getting-started.md"

// Each step after the broker's start prints what the page shows, and the chart's query sees the last order at once.
func TestGettingStarted(t *testing.T) {
	page := read(t, gettingStarted)
	settings := append(laptopSettings(t), "--korvet.broker.rebalance-delay=0")
	run := runner(t, startWithDuckDB(t, settings...))

	steps := regexp.MustCompile("(?s)```sh\n(.*?)```(?:\n\n```text\n(.*?)```)?").FindAllStringSubmatch(page, -1)
	if len(steps) != 6 {
		t.Fatalf("the page has %d blocks of commands", len(steps))
	}
	for _, step := range steps[1:] {
		commands, shown := step[1], step[2]
		out, err := run("exec 2>/dev/null\n" + commands)
		if err != nil || out != strings.ReplaceAll(shown, "\n\n", "\n") {
			t.Fatalf("%s%v, printed\n%swhere the page has\n%s", commands, err, out, shown)
		}
	}

	request, err := json.Marshal(map[string]string{"query": chartQuery(t, page)})
	if err != nil {
		t.Fatal(err)
	}
	query := "curl -fs localhost:8080/api/v1/sql --json '" + string(request) + "'"
	checkOutputs(t, run, []typed{{query, `["2026-03-14","Rome","4172"]`}})

	script := regexp.MustCompile("(?s)```python\n(.*?)```\n\n```text\n(.*?)```").FindStringSubmatch(page)
	if script == nil {
		t.Fatal("the page has no script with its output")
	}
	python := filepath.Join(harness.Clients(t), "python", "bin", "python")
	checkOutputs(t, run, []typed{
		{python + " - <<'END'\n" + script[1] + "END", script[2]},
		{"korvet sql --csv 'SELECT city FROM orders WHERE id = 2801'", "Oslo"},
	})
}

// chartQuery returns the query of the page's link to the console, which must be the one that the page shows.
func chartQuery(t *testing.T, page string) string {
	found := regexp.MustCompile("(?s)/sql#(.*?)\\).*?```sql\n(.*?)\n```").FindStringSubmatch(page)
	if found == nil {
		t.Fatal("the page has no link to a chart")
	}

	link, err := url.ParseQuery(found[1])
	if err != nil || link.Get("q") != found[2] {
		t.Fatalf("the link has the query %q (%v), and the page %q", link.Get("q"), err, found[2])
	}
	return found[2]
}
