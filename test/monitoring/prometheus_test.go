// Package monitoring causes the conditions of the shipped alert rules in real brokers, which a real Prometheus scrapes.
// A pending alert counts as raised: deploy/monitoring/alerts_test.yml covers the time until it fires.
package monitoring

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
	"github.com/korvet-io/korvet/test/harness/program"
)

// patience exceeds the longest threshold that a test waits for.
const patience = 5 * time.Minute

// alertsOfTheBroker leaves out the alert that every installation has until its first backup.
const alertsOfTheBroker = `ALERTS{alertname!="KorvetBackupMissing"}`

// prometheus is a server with the shipped rules. It ends with the test.
type prometheus struct {
	t       *testing.T
	address string
}

// startPrometheus returns once all brokers are scraped, and no rule misses their metrics any more.
func startPrometheus(t *testing.T, brokers ...*harness.Broker) *prometheus {
	t.Helper()
	p := &prometheus{t: t, address: fmt.Sprint("127.0.0.1:", redistest.FreePort(t))}
	server := exec.Command(program.Path(t, "prometheus"), "--web.listen-address="+p.address,
		"--config.file="+writeConfig(t, brokers), "--storage.tsdb.path="+t.TempDir(), "--log.level=warn")
	server.SysProcAttr = harness.EndWithParent()
	program.Start(t, server)

	p.await(fmt.Sprint("sum(korvet_broker_up) == ", len(brokers)))
	p.await(`absent(ALERTS{alertname=~"KorvetNo(Broker|Worker)"})`)
	return p
}

func writeConfig(t *testing.T, brokers []*harness.Broker) (path string) {
	t.Helper()
	rules, err := filepath.Abs("../../deploy/monitoring/alerts.yml")
	if err != nil {
		t.Fatal(err)
	}

	config := fmt.Sprintf(`
global: {scrape_interval: 2s, evaluation_interval: 1s}
rule_files: [%q]
scrape_configs:
- job_name: korvet
  static_configs:
`, rules)
	for _, b := range brokers {
		config += fmt.Sprintf("  - targets: [%q]\n", b.HTTPAddr)
	}

	path = filepath.Join(t.TempDir(), "prometheus.yml")
	if err := os.WriteFile(path, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// query returns the series that an expression yields now.
func (p *prometheus) query(expression string) ([]json.RawMessage, error) {
	response, err := http.Get("http://" + p.address + "/api/v1/query?query=" + url.QueryEscape(expression))
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("query Prometheus: %s", response.Status)
	}

	var body struct {
		Data struct{ Result []json.RawMessage }
	}
	err = json.NewDecoder(response.Body).Decode(&body)
	return body.Data.Result, err
}

// await returns once an expression yields a series.
func (p *prometheus) await(expression string) {
	p.t.Helper()
	deadline := time.Now().Add(patience)
	for now := range time.Tick(250 * time.Millisecond) {
		series, err := p.query(expression)
		if len(series) > 0 {
			p.t.Logf("%s: %s", expression, series)
			return
		}
		if now.After(deadline) {
			alerts, _ := p.query("ALERTS")
			p.t.Fatalf("waited in vain for %s; error %v, alerts %s", expression, err, alerts)
		}
	}
}

// expectNone checks that an expression yields no series.
func (p *prometheus) expectNone(expression string) {
	p.t.Helper()
	if series, err := p.query(expression); err != nil || len(series) > 0 {
		p.t.Errorf("%s yields %s, error %v", expression, series, err)
	}
}
