package production

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/bench/proc"
	"github.com/korvet-io/korvet/test/harness"
)

// workOff starts a worker with default settings, and returns how long it takes to copy the jobs' records.
func workOff(b *testing.B, p *harness.Production, jobs []*harness.Job) time.Duration {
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
	produceAndCopy(b, p, []*harness.Job{tieredJob(b, p, 1, shortLag)})
	values := hexValues(100)
	for i := range 10 {
		job := &harness.Job{Seeds: p.Seeds(), Topic: fmt.Sprint("idle-", i), Partitions: 1000, Value: values}
		job.Create(b)
		job.Produce(b, 100_000)
	}
	time.Sleep(80 * time.Second) // a tick reads each partition once more after its last append
	before := commandCount(b, p.Redis)
	time.Sleep(time.Minute)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric((commandCount(b, p.Redis)-before)/60, "commands/s")
}

func commandCount(b *testing.B, redis *redistest.Server) (n float64) {
	reply := redis.Do("INFO", "stats")
	text, _ := reply.ToString()
	_, rest, _ := strings.Cut(text, "total_commands_processed:")
	if _, err := fmt.Sscan(rest, &n); err != nil {
		b.Fatal(err)
	}
	return n
}
