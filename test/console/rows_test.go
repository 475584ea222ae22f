package console

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/health/inspect"
	"github.com/korvet-io/korvet/test/harness"
)

// expectNewest compares the column n of a table's newest rows, joined by spaces.
func (a api) expectNewest(topic, limit, want string) {
	a.t.Helper()
	var sample inspect.Sample
	body := a.expect("GET /tables/"+topic+"/rows?limit="+limit, 200)
	check(a.t, json.Unmarshal([]byte(body), &sample))

	var values []string
	for _, row := range sample.Rows {
		values = append(values, row.Cells[slices.Index(sample.Columns, "n")].Text)
	}
	if got := strings.Join(values, " "); got != want || strings.Contains(body, `"warning"`) {
		a.t.Errorf("the newest rows have %q, want %q: %s", got, want, body)
	}
}

func TestNewestRowsIncludeRecordsThatAreNotCopied(t *testing.T) {
	p, a := start(t, harness.Profile{FileTier: true})
	client := kafka(t, p)
	a.expect(`POST /topics {"topic":"My-trips","partitions":3,"table":"json"}`, 200)
	a.expectNewest("My-trips", "5", "")
	check(t, client.ProduceSync(t.Context(), numbered("My-trips", 9000, 3, time.Now())...).FirstErr())
	a.expect(`POST /topics/My-trips/messages {"partition":1,"value":"{\"n\":-1}"}`, 200)
	a.expect(`POST /topics/My-trips/messages {"partition":2,"value":"{\"n\":-2}"}`, 200)
	a.expectNewest("My-trips", "2", "-2 -1")
	a.expect("GET /tables/My-trips/rows", 200, `[{"text":"1"},{"text":"3000"}`, `[{"text":"2"},{"text":"3000"}`)
	a.expect("GET /tables/My-trips", 200, `"files":0`)

	a.expect(`POST /topics {"topic":"latest","table":"json","configs":{"cleanup.policy":"compact"}}`, 200)
	check(t, client.ProduceSync(t.Context(), numbered("latest", 4, 1, time.Now())...).FirstErr())
	a.expectNewest("latest", "9", "3 2 1 0")
	fetch(t, a.broker, "GET /tables/latest") // The page requests the first copy.
	a.await("GET /tables/latest", `"files":1`)
	for _, step := range [][2]string{
		{`{"key":"1","value":"{\"n\":10}"}`, "10 3 2 0"}, // replaces a copied row
		{`{"key":"1","value":"{\"n\":11}"}`, "11 3 2 0"}, // replaces one that is not copied
		{`{"key":"3","value":null}`, "11 2 0"},
		{`{"key":"4","value":"{\"n\":0.5}"}`, "0.5 11 2 0"}, // widens the column
	} {
		a.expect("POST /topics/latest/messages "+step[0], 200)
		a.expectNewest("latest", "9", step[1])
	}

	a.expect("DELETE /topics/My-trips/messages", 200)
	a.expectNewest("My-trips", "5", "")
}
