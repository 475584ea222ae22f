package production

import (
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/leases"
	"github.com/korvet-io/korvet/test/harness"
)

const (
	noWorker = "--korvet.storage.worker.enabled=false"
	shortLag = "remote.storage.iceberg.target.lag.ms=1000"
)

// awaitShares waits until the workers hold so many buckets each, in rising order.
func awaitShares(t testing.TB, redis *redistest.Server, want ...int) {
	t.Helper()
	redistest.Eventually(t, fmt.Sprint("workers with the shares ", want), func() bool {
		reply := redis.Do("HGETALL", "korvet:storage:worker")
		fields, _ := reply.AsStrMap()
		var shares []int
		for _, w := range leases.ParseWorkers(fields) {
			shares = append(shares, w.Buckets)
		}
		slices.Sort(shares)
		return slices.Equal(shares, want)
	})
}

// awaitTiered waits until the tables are known to hold all records of the jobs.
func awaitTiered(t testing.TB, redis *redistest.Server, jobs ...*harness.Job) {
	t.Helper()
	client := redis.Client()
	for _, job := range jobs {
		for p := range job.Partitions {
			key, want := redisstream.NewKeys("korvet", job.Topic, int32(p)).Segments, int64((job.Records+job.Partitions-1-p)/job.Partitions)
			for deadline := time.Now().Add(2 * time.Minute); ; time.Sleep(20 * time.Millisecond) {
				end, err := client.Do(t.Context(), client.B().Hget().Key(key).Field("tiered").Build()).AsInt64()
				if end == want {
					break
				}
				if time.Now().After(deadline) {
					t.Fatalf("%s partition %d is copied up to %d of %d; error %v", job.Topic, p, end, want, err)
				}
			}
		}
	}
}

// tieredJobs creates tiered topics for records of 100 bytes, with a short target lag.
func tieredJobs(t testing.TB, p *harness.Production, topics, partitions int, settings ...string) []*harness.Job {
	jobs, values := make([]*harness.Job, topics), hexValues(100)
	for i := range jobs {
		jobs[i] = &harness.Job{Seeds: p.Seeds(), Topic: fmt.Sprint("events-", i), Partitions: partitions, Value: values}
		jobs[i].Create(t, append([]string{"remote.storage.enable=true", shortLag}, settings...)...)
	}
	return jobs
}

func produceAndCopy(t testing.TB, p *harness.Production, jobs []*harness.Job) {
	t.Helper()
	for _, job := range jobs {
		job.Produce(t, 20_000)
	}
	awaitTiered(t, p.Redis, jobs...)
}

func TestStandaloneWorkersShareTopicsAndReplaceADeadOne(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	t.Parallel()
	p := harness.StartProduction(t, harness.Profile{FileTier: true, Args: []string{noWorker}})
	first := harness.StartWorker(t, p.Redis, p.Settings...)
	harness.StartWorker(t, p.Redis, p.Settings...)
	jobs := tieredJobs(t, p, 6, 2, "storage.layout=shared")
	awaitShares(t, p.Redis, 32, 32)
	produceAndCopy(t, p, jobs)
	first.Kill9()
	killed := time.Now()
	awaitShares(t, p.Redis, 64)
	t.Logf("the buckets moved after %v", time.Since(killed))
	produceAndCopy(t, p, jobs)
	for _, job := range jobs {
		job.Verify(t)
	}
}

func TestReconcilerShowsInMetricsAndDescribe(t *testing.T) {
	t.Parallel()
	p := harness.StartProduction(t, harness.Profile{FileTier: true})
	produceAndCopy(t, p, tieredJobs(t, p, 1, 2, "storage.layout=shared"))
	awaitPage(t, p.Brokers[0], "/metrics", `korvet_storage_last_reconciled_offset{partition="1",topic="events-0"} 99`, true)
	awaitPage(t, p.Brokers[0], "/metrics", `korvet_storage_reconciler_l0_bytes{topic="events-0"} 0`, true)
	for command, want := range map[string]string{"describe": `LAST RECONCILED OFFSET +LAG +OLDEST +L0 BYTES\n0 +99 +0 +0s +0`, "verify": "0 problems"} {
		out, err := exec.Command(harness.Binary(t), append([]string{"tables", command, "events-0"}, p.Settings...)...).CombinedOutput()
		if err != nil || !regexp.MustCompile(want).Match(out) {
			t.Errorf("tables %s: %v\n%s", command, err, out)
		}
	}
}
