package production

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
	"github.com/korvet-io/korvet/test/harness/latency"
)

// fetchCounter counts a client's Fetch responses.
type fetchCounter struct{ atomic.Int64 }

func (c *fetchCounter) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, _ kgo.BrokerE2E) {
	if key == kmsg.Fetch.Int16() {
		c.Add(1)
	}
}

func TestAWideConsumerCatchesUpAndThenLeavesRedisAlone(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for idle fetches")
	}
	t.Parallel()
	p := harness.StartProduction(t, harness.Profile{FileTier: true, Args: []string{"--korvet.storage.worker.enabled=false"}})
	job := &harness.Job{Seeds: p.Seeds(), Topic: "wide", Partitions: 3000, Value: hexValues(100)}
	job.Create(t)
	job.Produce(t, 100*int64(job.Partitions))
	p.Brokers[0].Stop()
	p.Brokers[0].Restart()
	job.Verify(t)

	var fetches fetchCounter
	idle, err := kgo.NewClient(kgo.SeedBrokers(p.Seeds()...), kgo.ConsumeTopics(job.Topic), kgo.WithHooks(&fetches),
		kgo.ConsumeStartOffset(kgo.NewOffset().AtEnd()), kgo.FetchMaxWait(500*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	defer idle.Close()
	go idle.PollFetches(t.Context())
	commandsAt := func(fetch int64) int {
		redistest.Eventually(t, "idle fetches", func() bool { return fetches.Load() >= fetch })
		return int(commandCount(t, p.Redis))
	}
	before := commandsAt(2)
	if n := commandsAt(10) - before; n > job.Partitions/5 {
		t.Errorf("eight idle fetches of %d partitions cost %d Redis commands", job.Partitions, n)
	}
}

// coldJob returns a job whose records are only in S3, and the size of their files. Its broker is stopped.
func coldJob(t testing.TB, partitions int, size int64) (p *harness.Production, job *harness.Job, stored float64) {
	p = harness.StartProduction(t, harness.Profile{MaxMemory: "0", Args: []string{"--korvet.storage.worker.tick-interval=1s"}})
	job = tieredJob(t, p, partitions, "segment.ms=10000", "local.retention.ms=1")
	job.Produce(t, size)
	client, err := kgo.NewClient(kgo.SeedBrokers(p.Seeds()...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for deadline, cold := time.Now().Add(2*time.Minute), int64(0); cold < int64(job.Records); time.Sleep(200 * time.Millisecond) {
		starts, err := kadm.NewClient(client).ListLocalLogStartOffsets(t.Context(), job.Topic)
		if cold = 0; err != nil || time.Now().After(deadline) {
			t.Fatalf("records did not leave Redis: %v, error %v", starts, err)
		}
		starts.Each(func(o kadm.ListedOffset) { cold += o.Offset })
	}
	stored = p.Brokers[0].Metric("korvet_storage_archive_bytes_total")
	p.Brokers[0].Stop()
	return p, job, stored
}

// readFresh reads a job through a new broker, and returns the rate and the bytes downloaded. Redis and S3 are behind proxies
// even without a delay, so that their cost is the same.
func readFresh(t testing.TB, p *harness.Production, job *harness.Job, redisDelay, s3Delay time.Duration) (rate, downloaded float64) {
	behind := func(address string, delay time.Duration) string {
		proxy, err := latency.Start(address, delay)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(proxy.Close)
		return proxy.Addr()
	}
	args := append(harness.S3Settings(p.S3, "http://"+behind(strings.TrimPrefix(p.S3.Endpoint, "http://"), s3Delay)),
		"--korvet.redis.uri=redis://"+behind(p.Redis.Addr(), redisDelay), "--korvet.storage.worker.enabled=false")
	broker := harness.Start(t, harness.Options{Own: true, Redis: p.Redis, Args: args})
	defer broker.Stop()
	job.Seeds = []string{broker.Addr}
	return job.Verify(t).MBPerSecond(), broker.Metric("korvet_storage_remote_request_bytes_total")
}

func TestAColdReadDownloadsLittleMoreThanIsStored(t *testing.T) {
	t.Parallel()
	p, job, stored := coldJob(t, 4, 100e6)
	if _, downloaded := readFresh(t, p, job, harness.RedisDelay, harness.S3Delay); downloaded > 1.2*stored || downloaded < 0.9*stored {
		t.Errorf("downloaded %.0f bytes of files that have %.0f", downloaded, stored)
	}
}

// compareDelays reads a job three times each without and with delays, in turn, and reports the medians.
func compareDelays(b *testing.B, p *harness.Production, job *harness.Job, redisDelay, s3Delay time.Duration) (downloaded float64) {
	var near, far [3]float64
	for i := range near {
		near[i], _ = readFresh(b, p, job, 0, 0)
		far[i], downloaded = readFresh(b, p, job, redisDelay, s3Delay)
	}
	slices.Sort(near[:])
	slices.Sort(far[:])
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(far[1], "MB/s")
	b.ReportMetric(far[1]/near[1], "of-undelayed")
	return downloaded
}

func BenchmarkDistantRedis(b *testing.B) {
	for _, layout := range []string{"record", "batch"} {
		for _, partitions := range []int{1, 100} {
			b.Run(fmt.Sprintf("%s/partitions=%d", layout, partitions), func(b *testing.B) {
				p := harness.StartProduction(b, harness.Profile{MaxMemory: "0"})
				job := &harness.Job{Seeds: p.Seeds(), Topic: "events", Partitions: partitions, Value: hexValues(1000)}
				job.Create(b, "storage.layout="+layout)
				job.Produce(b, *benchVolume*1e6)
				p.Brokers[0].Stop()
				compareDelays(b, p, job, 2*time.Millisecond, 0)
			})
		}
	}
}

func BenchmarkDistantStore(b *testing.B) {
	for _, partitions := range []int{1, 12, 100} {
		b.Run(fmt.Sprintf("partitions=%d", partitions), func(b *testing.B) {
			p, job, stored := coldJob(b, partitions, *benchVolume*1e6)
			b.ReportMetric(compareDelays(b, p, job, 0, harness.S3Delay)/stored, "of-stored-bytes")
		})
	}
}
