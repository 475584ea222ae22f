package production

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

const (
	declare      = "--korvet.declared-topics"
	stillPending = "declared topics or their tables are not created yet"
	tablesPage   = "/iceberg/v1/namespaces/korvet/tables/"
)

// replaceBroker kills the broker, and returns its successor with further arguments, which is not started yet.
func (r *rewindRig) replaceBroker(args ...string) *harness.Broker {
	r.Brokers[0].Kill9()
	r.Brokers[0] = harness.Prepare(r.T, harness.Options{Redis: r.Redis, Args: append(args, r.Settings...)})
	return r.Brokers[0]
}

// expectPartitions takes 0 for a missing topic.
func (r *rewindRig) expectPartitions(topic string, want int) {
	r.Helper()
	topics, err := r.admin().ListTopics(r.Context())
	r.must(err)
	if got := len(topics[topic].Partitions); got != want {
		r.Errorf("%s has %d partitions, want %d", topic, got, want)
	}
}

func TestDeclaredTablesExistOnEveryBrokerThatIsReady(t *testing.T) {
	t.Parallel()
	redis := redistest.Start(t)
	tier := "--korvet.storage.remote.path=file://" + t.TempDir()
	var brokers []*harness.Broker
	for id := range 3 {
		brokers = append(brokers, harness.Prepare(t, harness.Options{Redis: redis, Args: []string{
			tier, declare + "=orders:6:json", fmt.Sprint("--korvet.broker.id=", id), "--korvet.storage.worker.enabled=false",
		}}))
	}
	for _, b := range brokers {
		b.Launch()
	}

	created := 0
	for _, b := range brokers {
		b.AwaitReady()
		status, body := b.Get(tablesPage + "orders")
		if status != http.StatusOK {
			t.Errorf("the catalog answers %d: %s", status, body)
		}
		created += strings.Count(b.Logs(), "created a declared topic")
	}
	if created != 1 {
		t.Errorf("%d brokers created the topic", created)
	}
}

func TestDeclaredTopicsThatExistAreOnlyCompared(t *testing.T) {
	r := startSmallRewindRig(t, declare+"=gone:2:json")
	r.expectPartitions("gone", 2)
	job := r.topic("orders", 2, "retention.ms=-1")
	r.delete("gone")

	r.Settings = append(r.Settings, declare+"=gone:3:json", declare+"[0]=orders:4", declare+"[0].config.retention.ms=1s")
	b := r.replaceBroker()
	b.Restart()

	r.expectPartitions("gone", 3)
	r.expectPartitions("orders", 2)
	job.Seeds = r.Seeds()
	job.Verify(t)

	const differences = "partitions=2 (declared: 4), retention.ms=-1 (declared: 1000)"
	awaitLog(t, b, differences)
	if report := r.doctor(); !strings.Contains(report, differences) {
		t.Errorf("doctor reports:\n%s", report)
	}
}

func TestDeclaredTopicsDoNotReplaceForgottenOnes(t *testing.T) {
	r := startSmallRewindRig(t)
	r.topic("known", 1, tierOn)
	r.awaitBackupOf("known")
	r.Redis.Do("SAVE")
	job := r.topic("orders", 1, tierOn, "remote.storage.iceberg.target.lag.ms=1000")
	awaitPage(t, r.Brokers[0], tablesPage+"orders", `"total-records":"50"`, true)

	b := r.replaceBroker(declare + "=orders:1:raw,new:2")
	job.Seeds = r.Seeds()
	r.restartRedisUnnoticed()
	mount := r.unmount()
	b.Restart()
	awaitPage(t, b, "/readyz", stillPending, true)
	r.expectPartitions("orders", 0)

	mount()
	awaitPage(t, b, "/readyz", stillPending, false)
	r.expectPartitions("new", 2)
	job.Verify(t)

	b.Stop()
	r.LoseRedis()
	b.Launch()
	if b.AwaitExit() == 0 {
		t.Error("the broker accepted a lost Redis")
	}
	r.Recover()
	b.Restart()
	job.Verify(t)
}

func TestDeclaredTopicsWaitForMemoryWhileTheBrokerServes(t *testing.T) {
	r := startSmallRewindRig(t)
	job := r.topic("old", 1)
	b := r.replaceBroker(declare + "=old,new:2:json")
	r.Redis.Do("CONFIG", "SET", "maxmemory", "1")
	b.Restart()

	awaitPage(t, b, "/readyz", stillPending, true)
	job.Seeds = r.Seeds()
	job.Verify(t)

	r.Redis.Do("CONFIG", "SET", "maxmemory", "0")
	awaitPage(t, b, "/readyz", stillPending, false)
	r.expectPartitions("new", 2)
}

func TestDeclaredTopicsThatAreRefusedStopTheStart(t *testing.T) {
	r := startSmallRewindRig(t)
	b := r.replaceBroker(declare+"[0]=orders::json", declare+"[0].config.local.retention.ms=30d",
		declare+"[1]=newer::json", declare+"[1].config.remote.storage.iceberg.columns=at:timestamp_ntz_s")
	r.Redis.Do("HSET", "korvet:meta", "format", "8")

	b.Launch()
	code := b.AwaitExit()
	for _, want := range []string{"topic orders", "local.retention.ms", "topic newer", "korvet upgrade"} {
		if code == 0 || !strings.Contains(b.Logs(), want) {
			t.Errorf("the broker ended with %d, want a failure with %q", code, want)
		}
	}
}

func TestDeclaredTopicsWithOneTableNameGetAWarning(t *testing.T) {
	r := startSmallRewindRig(t, declare+"=Orders::json,orders::json")
	if logs := r.Brokers[0].Logs(); !strings.Contains(logs, `topics="Orders, orders" table=orders`) {
		t.Error(logs)
	}
}
