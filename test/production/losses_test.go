package production

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

// runDoctor runs doctor with the ports of the first broker, and returns its output and exit code.
func runDoctor(t *testing.T, p *harness.Production) (string, int) {
	_, httpPort, _ := strings.Cut(p.Brokers[0].HTTPAddr, ":")
	_, kafkaPort, _ := strings.Cut(p.Brokers[0].Addr, ":")
	return runCommand(t, p.Settings, "doctor", "--korvet.http.host=127.0.0.1", "--korvet.http.port="+httpPort,
		"--korvet.broker.port="+kafkaPort)
}

// awaitDoctor waits until doctor exits with a code and prints a text.
func awaitDoctor(t *testing.T, p *harness.Production, wantCode int, want string) {
	t.Helper()
	redistest.Eventually(t, "doctor to report: "+want, func() bool {
		out, code := runDoctor(t, p)
		return code == wantCode && strings.Contains(out, want)
	})
}

// A broker stores plain records again after a rewind, but not those of transactions.
func TestLossIsReportedUntilItIsAcknowledged(t *testing.T) {
	r := startRewindRig(t, harness.Profile{})
	plain := r.topic("plain", 1)
	r.topic("paid", 1)
	r.Redis.Do("SAVE")
	plain.Produce(t, 200)
	producer := manualClient(t, r.Seeds(), kgo.TransactionalID("till"))
	r.must(producer.BeginTransaction())
	for range 3 {
		r.must(producer.ProduceSync(t.Context(), &kgo.Record{Topic: "paid"}).FirstErr())
	}
	r.must(producer.EndTransaction(t.Context(), kgo.TryCommit))
	r.rewind(false)

	const report = `topic "paid", partition 0, lost 3 acknowledged records between offsets 50 and`
	awaitDoctor(t, r.Production, 1, report)
	if lost := r.Metric("korvet_storage_truncated_records_total"); lost != 3 {
		t.Errorf("the metric counts %v lost records, want 3", lost)
	}
	r.continues(plain)
	next, err := manualClient(t, r.Seeds()).ProduceSync(t.Context(), &kgo.Record{Topic: "paid"}).First()
	if err != nil || next.Offset < 53 {
		t.Errorf("the next record has offset %d, %v; want one after the lost ones", next.Offset, err)
	}

	r.Brokers[0].Restart()
	awaitDoctor(t, r.Production, 1, report)
	awaitPage(t, r.Brokers[0], "/", "3 acknowledged records are lost", true)
	out, code := runCommand(t, r.Settings, "cluster", "acknowledge-losses")
	if code != 0 || !strings.Contains(out, report) || strings.Contains(out, `"plain"`) {
		t.Errorf("acknowledge-losses exits with %d:\n%s", code, out)
	}
	awaitDoctor(t, r.Production, 0, "durability")
	awaitPage(t, r.Brokers[0], "/", "acknowledged records are lost", false)
}

func TestWritesAreRefusedUntilRemovedReplicasAreRecounted(t *testing.T) {
	r := startRewindRig(t, harness.Profile{Topology: harness.Sentinel, Args: []string{
		"--korvet.broker.min-insync-replicas=2", "--korvet.topics[0].name=strict", "--korvet.topics[0].min-insync-replicas=3",
	}})
	job := r.topic("events", 1)
	r.topic("strict", 1)
	for topic, want := range map[string]string{"events": "2", "strict": "3"} {
		if got := r.setting(topic, "min.insync.replicas"); got != want {
			t.Errorf("%s has min.insync.replicas=%s, want %s", topic, got, want)
		}
	}
	awaitDoctor(t, r.Production, 0, "any one machine without losing an acknowledged record")

	primary := r.Deployment.Primary("")
	for _, server := range r.Deployment.Servers() {
		if server != primary {
			server.Kill()
		}
	}
	awaitDoctor(t, r.Production, 1, "NOT_ENOUGH_REPLICAS")
	if out, code := runCommand(t, r.Settings, "redis", "recount-replicas"); code != 0 || !strings.Contains(out, "has 0 replicas") {
		t.Fatalf("recount-replicas exits with %d:\n%s", code, out)
	}
	r.continues(job)
}
