package production

import (
	"encoding/hex"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

// hexValues returns values of a size that compress to half.
func hexValues(size int) func(int) []byte {
	random := make([]byte, 8<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(random)
	pool := hex.AppendEncode(nil, random)
	return func(i int) []byte { return pool[i*size%(len(pool)-size-1):][:size] }
}

// tieredJob creates a topic with remote.storage.enable=true for records of 1,000 bytes.
func tieredJob(t testing.TB, p *harness.Production, partitions int, settings ...string) *harness.Job {
	job := &harness.Job{Seeds: p.Seeds(), Topic: "events", Partitions: partitions, Value: hexValues(1000)}
	job.Create(t, append(settings, "remote.storage.enable=true")...)
	return job
}

func awaitPage(t *testing.T, b *harness.Broker, path, text string, present bool) {
	t.Helper()
	redistest.Eventually(t, path+" and "+text, func() bool {
		status, body := b.Get(path)
		return status == http.StatusOK && strings.Contains(body, text) == present
	})
}

// Without idempotence, a refused or timed-out write would show as a reordered or duplicated record.
func TestMoreThanRedisHoldsPassesThroughBothTiers(t *testing.T) {
	if testing.Short() {
		t.Skip("needs the machine to itself: a Redis that is short of CPU misses the default produce timeout")
	}
	p := harness.StartProduction(t, harness.Profile{FileTier: true})
	job := tieredJob(t, p, 12)
	job.Options = []kgo.Opt{kgo.DisableIdempotentWrite(), kgo.MaxProduceRequestsInflightPerBroker(5)}
	job.Produce(t, 600e6)
	job.Verify(t)
	if n := p.Brokers[0].Metric("korvet_redis_refused_writes_total"); n != 0 {
		t.Errorf("Redis refused %v writes", n)
	}
}

func TestBrokerRestartedOnAFullRedisRecovers(t *testing.T) {
	t.Parallel()
	p := harness.StartProduction(t, harness.Profile{FileTier: true})
	job := tieredJob(t, p, 3)
	job.Produce(t, 100e6)
	p.Brokers[0].Kill9()
	p.Redis.Do("CONFIG", "SET", "maxmemory", "64mb")
	p.Brokers[0].Restart()
	job.Produce(t, 100e6)
	job.Verify(t)
}

func TestAnotherBrokerRelievesRedisWhenTheWorkerEnds(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	t.Parallel()
	for name, end := range map[string]func(*harness.Broker){"stopped": (*harness.Broker).Stop, "killed": (*harness.Broker).Kill9} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := harness.StartProduction(t, harness.Profile{FileTier: true, MaxMemory: "64mb"})
			job := tieredJob(t, p, 6)
			job.Produce(t, 60e6)
			job.Seeds = []string{p.AddBroker().Addr}
			end(p.Brokers[0])
			job.Produce(t, 80e6)
			job.Verify(t)
		})
	}
}

func TestReadyzReportsAFullRedis(t *testing.T) {
	t.Parallel()
	p := harness.StartProduction(t, harness.Profile{FileTier: true})
	p.Redis.Do("CONFIG", "SET", "maxmemory", "1")
	awaitPage(t, p.Brokers[0], "/readyz", "Redis is full", true)
	p.Redis.Do("CONFIG", "SET", "maxmemory", "256mb")
	awaitPage(t, p.Brokers[0], "/readyz", "Redis is full", false)
}

func TestReadyzReportsAFailingWorker(t *testing.T) {
	t.Parallel()
	p := harness.StartProduction(t, harness.Profile{FileTier: true})
	p.Brokers[0].Stop()
	p.Redis.Do("SET", "korvet:storage:worker", "not a hash")
	p.Brokers[0].Restart()
	awaitPage(t, p.Brokers[0], "/readyz", "the storage worker keeps failing", true)
	p.Redis.Do("DEL", "korvet:storage:worker")
	awaitPage(t, p.Brokers[0], "/readyz", "the storage worker keeps failing", false)
}

func TestTableExistsFromCreationAndFollowsItsTargetLag(t *testing.T) {
	t.Parallel()
	const table = "/iceberg/v1/namespaces/korvet/tables/events"
	p := harness.StartProduction(t, harness.Profile{FileTier: true})
	job := tieredJob(t, p, 2, "remote.storage.iceberg.target.lag.ms=2000")
	if status, body := p.Brokers[0].Get(table); status != http.StatusOK {
		t.Fatalf("load the table of a new topic: %d %s", status, body)
	}
	job.Produce(t, 10_000)
	awaitPage(t, p.Brokers[0], table, `"total-records":"10"`, true)
}

func TestTopicTieredLaterGetsAnEmptyTable(t *testing.T) {
	t.Parallel()
	b := harness.StartProduction(t, harness.Profile{FileTier: true}).Brokers[0]
	harness.Command(t, "topics", "--bootstrap-server", b.Addr, "--create", "--topic", "late")
	harness.Command(t, "topics", "--bootstrap-server", b.Addr, "--alter", "--topic", "late", "--config", "remote.storage.enable=true")
	awaitPage(t, b, "/iceberg/v1/namespaces/korvet/tables/late", "metadata-location", true)
}

// A write that lands after it was answered as timed out would be written again by the producer.
func TestPausedRedisDuplicatesNothingWithoutIdempotence(t *testing.T) {
	t.Parallel()
	p := harness.StartProduction(t, harness.Profile{FileTier: true})
	job := tieredJob(t, p, 1)
	job.Options = []kgo.Opt{kgo.DisableIdempotentWrite(), kgo.MaxBufferedRecords(10), kgo.ProducerLinger(0), kgo.ProduceRequestTimeout(30 * time.Second)}
	pause := sync.OnceFunc(func() {
		p.Redis.Pause()
		time.AfterFunc(7*time.Second, p.Redis.Resume) // longer than korvet.broker.produce-timeout
	})
	value := job.Value
	job.Value = func(i int) []byte {
		if i == 500 { // beyond the producer's buffer, so writes are in flight
			pause()
		}
		return value(i)
	}
	job.Produce(t, 1e6)
	job.Verify(t)
}
