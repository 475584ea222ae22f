package monitoring

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
)

func TestAFailingViewRaisesAnAlertUntilItIsReplaced(t *testing.T) {
	t.Parallel()
	b := harness.StartProduction(t, harness.Profile{FileTier: true, Args: []string{
		"--korvet.sql.enabled=true", "--korvet.sql.duckdb-dir=" + harness.InstalledDuckDB(t),
	}}).Brokers[0]
	events := newTopic(t, b, "events", tiered)
	events.Produce(t, 1)
	p := startPrometheus(t, b)

	const create = "CREATE OR REPLACE MATERIALIZED VIEW total WITH (key = 'name', refresh = '1s') AS "
	runSQL(t, b, create+"SELECT 'all' AS name FROM events")
	p.await(`korvet_view_overdue{view="total"} == 0`)

	events.Produce(t, 1) // Two rows now have one key.
	p.await(`ALERTS{alertname="KorvetViewOverdue", view="total"}`)

	runSQL(t, b, create+"SELECT 'all' AS name, count(*) AS records FROM events")
	p.await(`absent(ALERTS{alertname="KorvetViewOverdue"})`)
}

func runSQL(t *testing.T, b *harness.Broker, statement string) {
	t.Helper()
	body, _ := json.Marshal(map[string]string{"query": statement})
	response, err := http.Post(b.URL("/api/v1/sql"), "application/json", strings.NewReader(string(body)))
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		t.Fatalf("%s: %s", statement, response.Status)
	}
}
