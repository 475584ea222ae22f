package console

import (
	"encoding/json"
	"errors"
	"html"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/test/harness"
)

// expectReason waits for a cause, and checks that the API, the page and both commands give the same reason.
func expectReason(t *testing.T, p *harness.Production, topic, cause, text string) {
	t.Helper()
	b := p.Brokers[0]
	a := api{t: t, broker: b}
	a.await("GET /tables/"+topic, `"cause":"`+cause+`"`)
	var detail struct {
		Table struct{ Stale struct{ Message string } }
	}
	check(t, json.Unmarshal([]byte(a.expect("GET /tables/"+topic, 200)), &detail))
	message := detail.Table.Stale.Message
	if !strings.Contains(message, text) {
		t.Errorf("the reason for %s is %q, want one with %q", topic, message, text)
	}
	a.expect("GET /tables?q="+topic, 200, `"cause":"`+cause+`"`)
	_, page := b.Get("/tables/" + topic)
	_, port, _ := net.SplitHostPort(b.HTTPAddr)
	run := func(args ...string) string {
		out, _ := exec.CommandContext(t.Context(), harness.Binary(t), append(args, p.Settings...)...).CombinedOutput()
		return string(out) // a failure also sets the exit code
	}
	for name, out := range map[string]string{
		"the page":        html.UnescapeString(page),
		"tables describe": run("tables", "describe", topic),
		"doctor":          run("doctor", "--bootstrap-server", b.Addr, "--korvet.http.port="+port),
	} {
		if !strings.Contains(out, message) {
			t.Errorf("%s lacks %q:\n%.3000s", name, message, out)
		}
	}
}

func TestStaleTableSaysWhyWithASeparateWorkerAndAFullRedis(t *testing.T) {
	p, a := start(t, harness.Profile{FileTier: true, Args: []string{"--korvet.storage.worker.enabled=false"}})
	create := func(topic, settings string) {
		a.expect(`POST /topics {"topic":"`+topic+`","configs":{`+settings+
			`"remote.storage.enable":"true","remote.storage.iceberg.target.lag.ms":"1000"}}`, 200)
		a.expect("POST /topics/"+topic+"/messages {}", 200)
	}
	create("late", `"remote.copy.lag.ms":"1h",`)
	create("held", "")
	create("paused", `"remote.log.copy.disable":"true",`)
	producer := kafka(t, p, kgo.TransactionalID("till"), kgo.TransactionTimeout(10*time.Minute))
	check(t, producer.BeginTransaction())
	check(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: "held"}).FirstErr())
	expectReason(t, p, "late", "no_worker", "no storage worker")
	expectReason(t, p, "paused", "off", "remote.log.copy.disable")
	harness.StartWorker(t, p.Redis, p.Settings[len(p.Settings)-1])
	expectReason(t, p, "late", "delayed", "remote.copy.lag.ms")
	expectReason(t, p, "held", "transaction", `offset 1 of partition 0 (transactional id "till")`)

	// A full Redis overrides the delay, so the first copy fails only then.
	var table struct{ Location string }
	check(t, json.Unmarshal([]byte(a.expect("GET /tables/late", 200)), &table))
	folder := strings.TrimPrefix(table.Location, "file://")
	check(t, errors.Join(os.MkdirAll(folder, 0o700), os.WriteFile(folder+"/data", nil, 0o600)))
	p.Redis.Do("CONFIG", "SET", "maxmemory", "1")
	expectReason(t, p, "late", "failing", "not a directory")

	check(t, os.Remove(folder+"/data"))
	a.awaitNone("GET /tables/late", `"stale"`)
}
