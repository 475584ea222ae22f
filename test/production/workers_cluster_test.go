package production

import (
	"slices"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/test/harness"
)

func TestWorkerGoesOnWhileTheShardOfItsLeaseIsFrozen(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	t.Parallel()
	p := harness.StartProduction(t, harness.Profile{
		FileTier: true, Topology: harness.Cluster, Replicas: harness.NoReplicas,
		Args: []string{"--korvet.storage.worker.tick-interval=500ms", "--korvet.storage.worker.session-timeout=3s"},
	})
	jobs := tieredJobs(t, p, 6, 1, "local.retention.ms=1")
	shards := map[*harness.Job]*redistest.Server{}
	pass := func(jobs []*harness.Job) {
		for _, job := range jobs {
			job.Produce(t, 1000)
		}
		for _, job := range jobs {
			redistest.Eventually(t, job.Topic+" to be copied and dropped", func() bool {
				reply := shards[job].Do("HGET", redisstream.NewKeys("korvet", job.Topic, 0).Segments, "local")
				local, _ := reply.AsInt64()
				return local == int64(job.Records)
			})
		}
	}
	for _, job := range jobs {
		shards[job] = p.Deployment.Primary(redisstream.NewKeys("korvet", job.Topic, 0).Stream)
	}
	pass(jobs)

	frozen := p.Deployment.Primary("korvet:storage:worker")
	others := slices.DeleteFunc(slices.Clone(jobs), func(j *harness.Job) bool { return shards[j] == frozen })
	if len(others) == 0 || len(others) == len(jobs) {
		t.Fatalf("%d of %d topics are on other shards", len(others), len(jobs))
	}
	frozen.Pause()
	for range 3 { // together they outlast the session
		pass(others)
	}
	t.Logf("ticks took %.1f s in all", p.Brokers[0].Metric("korvet_storage_worker_tick_seconds_sum"))
	frozen.Resume()
	pass(jobs)
}

func TestWorkersRelieveEveryShard(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	t.Parallel()
	p := harness.StartProduction(t, harness.Profile{FileTier: true, Brokers: 2, Topology: harness.Cluster, MaxMemory: "48mb"})
	job := tieredJob(t, p, 12, "min.insync.replicas=2")
	t.Logf("longest pause of the producer: %v", job.Produce(t, 180e6).LongestPause)
	job.Verify(t)
}

func TestBucketsMoveWhileTheShardOfTheLeasesIsDown(t *testing.T) {
	p := startTopology(t, harness.Profile{Topology: harness.Cluster, Replicas: harness.NoReplicas, Args: []string{noWorker}})
	leases := p.Deployment.Primary("korvet:storage:worker")
	first := harness.StartWorker(t, p.Redis, p.Settings...)
	harness.StartWorker(t, p.Redis, p.Settings...)
	jobs := tieredJobs(t, p, 8, 1)
	copyAll := func(jobs []*harness.Job) {
		for _, job := range jobs {
			job.Produce(t, 1000)
		}
		for _, job := range jobs {
			awaitTiered(t, p.Deployment.Primary(streamKey(job.Topic, 0)), job)
		}
	}
	others := slices.DeleteFunc(slices.Clone(jobs), func(j *harness.Job) bool { return p.Deployment.Primary(streamKey(j.Topic, 0)) == leases })
	awaitShares(t, leases, 32, 32)

	leases.Kill()
	first.Kill9()
	const standby = "korvet:storage:worker:{0}"
	redistest.Eventually(t, "the standby leases", func() bool { return p.Deployment.Primary(standby).Text("EXISTS", standby) == "1" })
	copyAll(others)
	leases.Restart()
	p.Deployment.AwaitHealthy()
	awaitShares(t, leases, 64)
	copyAll(jobs)
	for _, job := range jobs {
		job.Verify(t)
	}
}
