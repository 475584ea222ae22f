package monitoring

import (
	"crypto/rand"
	"fmt"
	"regexp"
	"strconv"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
)

const (
	maxMemory  = 64 << 20
	smallChild = "--korvet.redis.child-maxmemory=64MB"
	redisAlert = `ALERTS{alertname="KorvetRedisNearlyFull"}`
)

// newTopic creates a topic with one partition, for records that cannot be compressed.
func newTopic(t *testing.T, b *harness.Broker, name string, settings ...string) *harness.Job {
	t.Helper()
	job := &harness.Job{Seeds: []string{b.Addr}, Topic: name, Partitions: 1, Value: func(int) []byte {
		value := make([]byte, 10_000)
		rand.Read(value)
		return value
	}}
	job.Create(t, settings...)
	return job
}

func withTablesIn(dir string) harness.Options {
	return harness.Options{Own: true, Args: []string{"--korvet.storage.remote.path=file://" + dir}}
}

// expectWritable checks that the broker still takes records, and has never refused any.
func expectWritable(t *testing.T, b *harness.Broker, topic *harness.Job) {
	t.Helper()
	topic.Produce(t, 256<<10)
	if refused := b.Metric("korvet_redis_refused_writes_total"); refused > 0 {
		t.Errorf("%v writes were refused", refused)
	}
}

func TestRedisAlertComesWhileWritesSucceed(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(*testing.T) []*harness.Broker{
		"child": func(t *testing.T) []*harness.Broker {
			options := harness.Options{Own: true, DataDir: t.TempDir(), Args: []string{smallChild}}
			return []*harness.Broker{harness.Start(t, options)}
		},
		"own": func(t *testing.T) []*harness.Broker {
			return harness.StartProduction(t, harness.Profile{MaxMemory: "64mb", FileTier: true}).Brokers
		},
		"one shard of three": func(t *testing.T) []*harness.Broker {
			return harness.StartProduction(t, harness.Profile{
				MaxMemory: "64mb", FileTier: true, Topology: harness.Cluster, Replicas: harness.NoReplicas,
			}).Brokers
		},
		"replicated": func(t *testing.T) (brokers []*harness.Broker) {
			for _, m := range harness.StartPeers(t, 3, smallChild).Machines {
				brokers = append(brokers, m.Broker)
			}
			return brokers
		},
	} {
		t.Run(name, func(t *testing.T) {
			brokers := start(t)
			topic := newTopic(t, brokers[0], "events", "remote.storage.enable=false")
			p := startPrometheus(t, brokers...)
			p.await(fmt.Sprint("korvet_redis_memory_limit_bytes == ", maxMemory))
			p.expectNone(redisAlert)

			for fullestShard(brokers[0]) < 0.83*maxMemory {
				topic.Produce(t, 256<<10)
			}
			p.await("count(" + redisAlert + ") == 1")
			expectWritable(t, brokers[0], topic)
			p.expectNone("korvet_redis_refused_writes_total > 0")
		})
	}
}

// fullestShard returns the most bytes that any primary uses, without waiting for Prometheus.
func fullestShard(b *harness.Broker) (most float64) {
	_, page := b.Get("/metrics")
	for _, match := range regexp.MustCompile(`korvet_redis_memory_used_bytes\{.*\} (.+)`).FindAllStringSubmatch(page, -1) {
		used, _ := strconv.ParseFloat(match[1], 64)
		most = max(most, used)
	}
	return most
}

func TestOverflowLeavesNoAlert(t *testing.T) {
	t.Parallel()
	disk := harness.NewDisk(t, 4<<30)
	b := harness.Start(t, harness.Options{Own: true, DataDir: disk.DataDir(), Args: []string{smallChild}})
	p := startPrometheus(t, b)

	newTopic(t, b, "events").Produce(t, 4*maxMemory)
	p.await(fmt.Sprint("korvet_broker_produce_bytes_total >= ", 4*maxMemory))
	p.await("korvet_redis_memory_used_bytes / korvet_redis_memory_limit_bytes < 0.8 unless on () " + alertsOfTheBroker)
	p.expectNone("korvet_storage_overflows_total == 0")
}

func TestRedisWithoutMaxmemoryIsComparedWithItsMachine(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{Own: true})
	p := startPrometheus(t, b)

	p.await("korvet_redis_memory_limit_bytes == 0")
	p.await("korvet_redis_memory_machine_bytes == " + b.Redis.Info("total_system_memory"))
	p.await("count_over_time(korvet_redis_memory_used_bytes[1h]) > 2")
	p.expectNone(alertsOfTheBroker)
}

func TestDiskAlertComesBeforeProducersAreSlowedDown(t *testing.T) {
	t.Parallel()
	for directory, c := range map[string]struct {
		options func(dir string) harness.Options
		free    int64
	}{
		"data":   {func(dir string) harness.Options { return harness.Options{Own: true, DataDir: dir} }, 320 << 20},
		"tables": {withTablesIn, 80 << 20},
	} {
		t.Run(directory, func(t *testing.T) {
			disk := harness.NewDisk(t, 1<<30)
			b := harness.Start(t, c.options(disk.DataDir()))
			topic := newTopic(t, b, "events", tiered, shortLag)
			p := startPrometheus(t, b)
			p.await("count(korvet_disk_free_bytes) == 1 unless on () " + alertsOfTheBroker)

			free := disk.Fill(c.free)
			p.await(fmt.Sprintf(`ALERTS{alertname="KorvetDiskNearlyFull", directory=%q}`, directory))
			expectWritable(t, b, topic)
			p.await("korvet_storage_archive_segments_total > 0")
			p.expectNone("korvet_broker_produce_throttled_seconds_total > 0")

			free()
			p.await("absent(" + alertsOfTheBroker + ")")
		})
	}
}
