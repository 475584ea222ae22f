package production

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/bench/proc"
	"github.com/korvet-io/korvet/test/harness"
)

// makeDue gives the topics the default target lag, and has the next tick seal their segments.
func makeDue(b *testing.B, p *harness.Production, jobs []*harness.Job) {
	client, err := kgo.NewClient(kgo.SeedBrokers(p.Seeds()...))
	if err != nil {
		b.Fatal(err)
	}
	defer client.Close()
	settings := []kadm.AlterConfig{{Name: "segment.ms", Value: kadm.StringPtr("1000")}, {Name: "remote.storage.iceberg.target.lag.ms", Value: kadm.StringPtr("300000")}}
	for _, job := range jobs {
		if altered, err := kadm.NewClient(client).AlterTopicConfigs(b.Context(), settings, job.Topic); err != nil || altered[0].Err != nil {
			b.Fatalf("alter %s: %v %v", job.Topic, altered, err)
		}
	}
	time.Sleep(time.Second) // segment.ms
}

// workOff starts a worker with default settings, and returns how long it takes to copy the jobs' records.
func workOff(b *testing.B, p *harness.Production, jobs []*harness.Job) time.Duration {
	makeDue(b, p, jobs)
	worker := harness.StartWorker(b, p.Redis, p.Settings...)
	peak := proc.Peak(worker.Pid(), 50*time.Millisecond)
	awaitShares(b, p.Redis, 64)
	began := time.Now()
	awaitTiered(b, p.Redis, jobs...)
	took := time.Since(began)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(took.Seconds(), "s")
	b.ReportMetric(float64(peak())/1e6, "worker-MB")
	if cpu, err := proc.CPU(worker.Pid()); err == nil {
		b.ReportMetric(cpu, "worker-CPU-s")
	}
	return took
}

// BenchmarkReconciler measures a backlog of 100-byte records in L0 objects, and one ten times as large.
func BenchmarkReconciler(b *testing.B) {
	for _, partitions := range []int{12, 1000} {
		for _, millions := range []int64{2, 20} {
			b.Run(fmt.Sprintf("partitions=%d/records=%dM", partitions, millions), func(b *testing.B) {
				p := harness.StartProduction(b, harness.Profile{FileTier: *benchFiles, Args: []string{noWorker}})
				jobs := tieredJobs(b, p, 1, partitions, "storage.layout=shared")
				jobs[0].Produce(b, millions*100e6)
				b.ReportMetric(float64(jobs[0].Records)/workOff(b, p, jobs).Seconds(), "records/s")
			})
		}
	}
}

// BenchmarkManyTopics measures sealing, copying and verifying 500 tiered topics.
func BenchmarkManyTopics(b *testing.B) {
	p := harness.StartProduction(b, harness.Profile{FileTier: *benchFiles, Args: []string{noWorker}})
	jobs := tieredJobs(b, p, 500, 1)
	for _, job := range jobs {
		job.Produce(b, 10_000)
	}
	workOff(b, p, jobs)
}

// BenchmarkIdlePartitions counts all commands of an installation with 10,000 idle partitions, over one default tick.
func BenchmarkIdlePartitions(b *testing.B) {
	p := harness.StartProduction(b, harness.Profile{Brokers: *benchBrokers, FileTier: true})
	copied := tieredJobs(b, p, 1, 1) // its events create __remote_log_metadata
	produceAndCopy(b, p, copied)
	makeDue(b, p, copied)
	values := hexValues(100)
	for i := range 100 {
		job := &harness.Job{Seeds: p.Seeds(), Topic: fmt.Sprint("idle-", i), Partitions: 100, Value: values}
		job.Create(b, "remote.storage.enable=true", "segment.ms=3600000")
		job.Produce(b, 10_000)
	}
	time.Sleep(80 * time.Second) // a tick reads each partition once more after its last append
	before := commandCount(b, p.Redis)
	time.Sleep(time.Minute)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric((commandCount(b, p.Redis)-before)/60, "commands/s")
}

func commandCount(t testing.TB, redis *redistest.Server) float64 {
	n, err := strconv.ParseFloat(redis.Info("total_commands_processed"), 64)
	if err != nil {
		t.Fatal(err)
	}
	return n
}
