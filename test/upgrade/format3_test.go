package upgrade

import (
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

func TestUpgradeToFormat3WaitsForOldBrokersAndWorkers(t *testing.T) {
	old := oldRelease(t, harness.Format2)
	b := harness.Start(t, harness.Options{Own: true, Binary: old, Args: []string{noWorker}})
	worker := harness.Start(t, harness.Options{
		Own: true, Binary: old, Redis: b.Redis, Args: []string{"--korvet.broker.enabled=false"},
	})
	job := &harness.Job{Seeds: []string{b.Addr}, Topic: "orders", Partitions: 1, Value: order}
	job.Create(t)
	job.Produce(t, 1e5)
	await := func(want, unwanted string, flags ...string) {
		t.Helper()
		redistest.Eventually(t, "upgrade prints "+want, func() bool {
			out, _ := run(t, harness.Binary(t), append([]string{"upgrade", "--redis-uri", b.Redis.URI()}, flags...)...)
			return strings.Contains(out, want) && !strings.Contains(out, unwanted)
		})
	}
	await(b.Addr+" does not support storage format 9", "Upgraded", "--dry-run")
	b.Upgrade()
	await("worker worker/", "broker", "--dry-run")
	worker.Upgrade()
	redistest.Eventually(t, "the new worker has a lease", func() bool {
		return strings.Contains(b.Redis.Text("HGET", "korvet:storage:worker", "owner"), "format-9")
	})
	await("from 2 to 9", "does not support")

	out, err := run(t, old, "worker", "--korvet.http.host=127.0.0.1", "--korvet.http.port=0",
		"--korvet.redis.uri="+b.Redis.URI())
	if err == nil || !strings.Contains(out, "format 9 is newer than 2") {
		t.Errorf("the old release after the upgrade: error %v, output %s", err, out)
	}
	job.Produce(t, 1e5)
	b.Restart()
	job.Verify(t)
}
