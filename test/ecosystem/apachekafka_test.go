package ecosystem_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

// apacheKafka is one Kafka broker that is its own controller. It ends with the test.
type apacheKafka struct {
	t    testing.TB
	addr string
	dir  string
	java []string
	cmd  *exec.Cmd
}

const kafkaProperties = `process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://%[1]s,CONTROLLER://%[2]s
advertised.listeners=PLAINTEXT://%[1]s,CONTROLLER://%[2]s
controller.listener.names=CONTROLLER
controller.quorum.bootstrap.servers=%[2]s
log.dirs=%[3]s
log.index.size.max.bytes=65536
log.cleaner.backoff.ms=100
log.cleaner.dedupe.buffer.size=2000000
group.initial.rebalance.delay.ms=0
offsets.topic.num.partitions=1
offsets.topic.replication.factor=1
transaction.state.log.num.partitions=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
`

// startKafka starts a broker with the given options of its JVM. Each change rewrites the text of its settings.
func startKafka(t testing.TB, options []string, changes ...*strings.Replacer) *apacheKafka {
	t.Helper()
	address := func() string { return fmt.Sprint("127.0.0.1:", redistest.FreePort(t)) }
	k := &apacheKafka{t: t, addr: address(), dir: t.TempDir(), java: append(options, "-cp", install(t, "kafka"))}
	properties := filepath.Join(k.dir, "server.properties")
	settings := fmt.Sprintf(kafkaProperties, k.addr, address(), filepath.Join(k.dir, "logs"))
	for _, change := range changes {
		settings = change.Replace(settings)
	}
	if err := os.WriteFile(properties, []byte(settings), 0o600); err != nil {
		t.Fatal(err)
	}
	format := []string{"kafka.tools.StorageTool", "format", "--standalone", "-t", "a2Fma2EtZm9yLWtvcnZldA", "-c", properties}
	if out, err := exec.Command("java", slices.Concat(k.java, format)...).CombinedOutput(); err != nil {
		t.Fatalf("format Kafka's storage: %v\n%s", err, out)
	}
	t.Cleanup(func() {
		if k.kill(); t.Failed() {
			log, _ := os.ReadFile(filepath.Join(k.dir, "log"))
			t.Logf("output of Kafka:\n%s", log[max(0, len(log)-8<<10):])
		}
	})
	k.start()
	return k
}

// start starts the broker and waits until it serves.
func (k *apacheKafka) start() {
	k.t.Helper()
	log, err := os.Create(filepath.Join(k.dir, "log"))
	if err != nil {
		k.t.Fatal(err)
	}
	defer log.Close()
	k.cmd = exec.Command("java", slices.Concat(k.java, []string{"kafka.Kafka", filepath.Join(k.dir, "server.properties")})...)
	k.cmd.Stdout, k.cmd.Stderr, k.cmd.SysProcAttr = log, log, harness.EndWithParent()
	if err := k.cmd.Start(); err != nil {
		k.t.Fatal(err)
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(k.addr), kgo.RequestRetries(0))
	if err != nil {
		k.t.Fatal(err)
	}
	defer client.Close()
	for deadline := time.Now().Add(waitTimeout); ; time.Sleep(100 * time.Millisecond) {
		_, err := kadm.NewClient(client).ListGroups(k.t.Context())
		if err == nil {
			return
		}
		if output, _ := os.ReadFile(log.Name()); time.Now().After(deadline) || strings.Contains(string(output), "Exception in thread \"main\"") {
			k.t.Fatalf("Kafka has not started: %v", err)
		}
	}
}

func (k *apacheKafka) kill() {
	if k.cmd != nil && k.cmd.Process != nil {
		_ = k.cmd.Process.Kill() // it may have ended
		_ = k.cmd.Wait()
	}
}
