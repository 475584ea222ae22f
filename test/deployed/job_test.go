package deployed

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
	"github.com/korvet-io/korvet/test/harness/program"
)

// quickCopies makes the worker write a table's files during the test.
const quickCopies = "remote.storage.iceberg.target.lag.ms=5000"

func awaitReady(t *testing.T) {
	t.Helper()
	await(t, func() error { return program.CheckOK("http://" + httpAddr + "/readyz") })
}

// startJob creates a topic with a typed table, and produces about a thousand records.
func startJob(t *testing.T, topic string, settings ...string) *harness.Job {
	t.Helper()
	job := &harness.Job{Seeds: []string{kafkaAddr}, Topic: topic, Partitions: 1, StallLimit: patience}
	job.Value = func(i int) []byte { return fmt.Appendf(nil, `{"n":%d}`, i) }
	job.Create(t, append(settings, "remote.storage.enable=true", "remote.storage.iceberg.value.format=json")...)
	job.Produce(t, 9000)
	return job
}

// continueJob produces more, and requires every record both from a consumer and from DuckDB, which gets the variables.
func continueJob(t *testing.T, job *harness.Job, variables ...string) {
	t.Helper()
	job.Produce(t, 1000)
	job.Verify(t)

	query := exec.Command(harness.Binary(t), "sql", "-b", kafkaAddr, "--csv", "SELECT count(*), sum(n) FROM "+job.Topic)
	query.Env = append(os.Environ(), append(harness.DuckDB(t), variables...)...)
	out, err := query.CombinedOutput()
	want := fmt.Sprintf("\n%d,%d", job.Records, job.Records*(job.Records-1)/2)
	if err != nil || !strings.HasSuffix(strings.TrimSpace(string(out)), want) {
		t.Errorf("the table %s: got %s (%v), want %s", job.Topic, out, err, want)
	}
}

// countOnBroker requires every record from the broker's own DuckDB. It poses as a proxy, whose queries run only if the
// broker can confine them.
func countOnBroker(t *testing.T, job *harness.Job) {
	t.Helper()
	query := fmt.Sprintf(`{"query":"SELECT count(*) AS n FROM %s","format":"csv"}`, job.Topic)
	request, err := http.NewRequest(http.MethodPost, "http://"+httpAddr+"/api/v1/sql", strings.NewReader(query))
	must(t, err)
	request.Header = http.Header{"Content-Type": {"application/json"}, "Via": {"1.1 proxy"}}

	response, err := http.DefaultClient.Do(request)
	must(t, err)
	defer func() { _ = response.Body.Close() }()

	body, err := io.ReadAll(response.Body)
	if err != nil || strings.Join(strings.Fields(string(body)), " ") != fmt.Sprint("n ", job.Records) {
		t.Errorf("the table %s: got %s (%v), want %d rows", job.Topic, body, err, job.Records)
	}
}
