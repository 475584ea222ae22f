package production

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/test/bench/load"
	"github.com/korvet-io/korvet/test/bench/proc"
	"github.com/korvet-io/korvet/test/harness"
)

const (
	scaledPartitions = 96
	// A step produces about this many bytes of values, and then reads them from the brokers' caches.
	stepBytes = 96 << 20
	// The brokers divide this cache among them, so that the steps that are not counted fill it with any number of brokers.
	scaledCacheBytes = 2 * stepBytes
	warmSteps        = 2
	countedSteps     = 4
)

// BenchmarkShards sends the same JSON records through a Redis Cluster with as many brokers as shards. Each shard has a
// replica. It reports the CPU time per record of each job, and the busiest process's part against the mean.
func BenchmarkShards(b *testing.B) {
	for _, layout := range []string{"batch", "shared"} {
		for _, size := range []int{100, 1024} {
			for _, shards := range []int{1, 2, 4} {
				b.Run(fmt.Sprintf("layout=%s/size=%d/shards=%d", layout, size, shards), func(b *testing.B) {
					s := startScaled(b, layout, size, shards)
					s.measureSteps()
					s.measureBacklog()
					if shards == 4 { // The copy takes as long as the rest, so it runs only once.
						s.measureCopy()
					}
					s.reportPlacement()
					b.ReportMetric(0, "ns/op")
				})
			}
		}
	}
}

// scaled is an installation of BenchmarkShards with its topic.
type scaled struct {
	*harness.Production
	b                   *testing.B
	job                 *harness.Job
	size                int
	admin               *kadm.Client
	primaries, replicas []*redistest.Server
}

func startScaled(b *testing.B, layout string, size, shards int) *scaled {
	p := harness.StartProduction(b, harness.Profile{
		Topology: harness.Cluster, Shards: shards, Brokers: shards, MaxMemory: "2gb", FailureTimeout: time.Minute,
		Args: []string{noWorker, fmt.Sprint("--korvet.broker.tail-cache-bytes=", scaledCacheBytes/shards)},
	})
	servers := p.Deployment.Servers()
	for _, server := range servers {
		server.Do("CONFIG", "SET", "appendfsync", "everysec")
		server.Do("CONFIG", "SET", "auto-aof-rewrite-percentage", "0") // Rewrites depend on a shard's size.
	}

	// The long linger gives all batches the same size, whatever the rate.
	job := &harness.Job{Seeds: p.Seeds(), Topic: "events", Partitions: scaledPartitions, Value: jsonValues(size)}
	job.Options = []kgo.Opt{
		kgo.ProducerBatchMaxBytes(256 << 10), kgo.ProducerLinger(10 * time.Second),
		kgo.MaxBufferedRecords(stepBytes / size), kgo.MaxBufferedBytes(stepBytes),
	}
	job.Create(b, "storage.layout="+layout, "remote.storage.enable=true", "remote.storage.iceberg.value.format=auto")

	return &scaled{
		Production: p, b: b, job: job, size: size, admin: kadm.NewClient(sharedClient(b, p.Seeds())),
		primaries: servers[:shards], replicas: servers[shards:],
	}
}

// jsonValues repeats a prime number of events, so that no partition gets the same one soon again.
func jsonValues(size int) func(int) []byte {
	const events, perSeed = 40_009, 1000
	var values [][]byte
	for seed := uint64(0); len(values) < events; seed++ {
		content := load.NewJSON(size, perSeed, seed)
		for range perSeed {
			values = append(values, content.Next())
		}
	}
	return func(i int) []byte { return values[i%events] }
}

func (s *scaled) measureSteps() {
	records := stepBytes / s.size / scaledPartitions * scaledPartitions
	produce := func() { s.job.Produce(s.b, int64(records*s.size)) }
	consume := func() { s.consumeLast(records) }
	for range warmSteps {
		produce()
		consume()
	}

	producing, consuming := cpuTimes{}, cpuTimes{}
	uploads := s.Metric(l0Uploads)
	commands := s.sumOfPrimaries("total_commands_processed")
	for range countedSteps {
		s.charge(producing, produce)
		s.charge(consuming, consume)
	}

	records *= countedSteps
	s.report("produce", producing, records)
	s.report("cached", consuming, records)
	s.b.ReportMetric(busiest(producing["broker"]), "busiest-broker-cpu")
	s.b.ReportMetric(busiest(producing["primary"]), "busiest-shard-cpu")
	s.b.ReportMetric((s.Metric(l0Uploads)-uploads)/s.gigabytes(records), "PUTs/GB")
	s.b.ReportMetric((s.sumOfPrimaries("total_commands_processed")-commands)/s.gigabytes(records), "commands/GB")
	s.b.ReportMetric(s.sumOfPrimaries("used_memory_dataset")/1e6/s.gigabytes(s.job.Records), "redis-MB/GB")
}

func (s *scaled) sumOfPrimaries(field string) (sum float64) {
	for _, primary := range s.primaries {
		sum += s.info(primary, field)
	}
	return sum
}

// measureBacklog reads all records from brokers whose caches are empty.
func (s *scaled) measureBacklog() {
	for _, broker := range s.Brokers {
		broker.Restart()
	}
	s.awaitAllBrokers()

	times := cpuTimes{}
	s.charge(times, func() { s.consumeLast(s.job.Records) })
	s.report("backlog", times, s.job.Records)
	requests := s.Metric("korvet_storage_remote_request_seconds_count")
	s.b.ReportMetric(requests/s.gigabytes(s.job.Records), "backlog-store-requests/GB")
}

// awaitAllBrokers returns once every broker serves partitions again.
func (s *scaled) awaitAllBrokers() {
	redistest.Eventually(s.b, "all brokers to lead partitions", func() bool { return len(s.partitionsByBroker()) == len(s.Brokers) })
	if err := (load.Access{}).AwaitLeaders(s.b.Context(), s.Seeds()[0], s.job.Topic, scaledPartitions); err != nil {
		s.b.Fatal(err)
	}
}

// measureCopy has one worker copy all records into typed columns.
func (s *scaled) measureCopy() {
	makeDue(s.b, s.Production, []*harness.Job{s.job})

	times := cpuTimes{}
	s.charge(times, func() {
		worker := harness.StartWorker(s.b, s.Redis, s.Settings...)
		for partition := range scaledPartitions {
			s.awaitCopied(partition)
		}
		times["worker"] = []float64{s.must(proc.CPU(worker.Pid()))}
	})
	s.report("copy", times, s.job.Records)
}

func (s *scaled) awaitCopied(partition int) {
	key := s.segmentsKey(partition)
	primary := s.Deployment.Primary(key)
	end := strconv.Itoa(s.job.Records / scaledPartitions)
	for deadline := time.Now().Add(2 * time.Minute); primary.Text("HGET", key, "tiered") != end; time.Sleep(200 * time.Millisecond) {
		if time.Now().After(deadline) {
			s.b.Fatalf("partition %d is not copied", partition)
		}
	}
}

func (s *scaled) segmentsKey(partition int) string {
	return redisstream.NewKeys("korvet", s.job.Topic, int32(partition)).Segments
}

// consumeLast reads the topic's newest records, which are spread equally over its partitions.
func (s *scaled) consumeLast(records int) {
	_, err := load.Run(s.b.Context(), load.Spec{
		Role: "consume", Address: s.Seeds()[0], Topic: s.job.Topic, Partitions: scaledPartitions,
		Records: records, RecordSize: s.size, From: int64((s.job.Records - records) / scaledPartitions),
	})
	if err != nil {
		s.b.Fatal(err)
	}
}

func (s *scaled) reportPlacement() {
	byShard := map[*redistest.Server]float64{}
	for partition := range scaledPartitions {
		byShard[s.Deployment.Primary(s.segmentsKey(partition))]++
	}
	s.b.ReportMetric(busiest(slices.Collect(maps.Values(byShard))), "busiest-shard-partitions")
	s.b.ReportMetric(busiest(slices.Collect(maps.Values(s.partitionsByBroker()))), "busiest-broker-partitions")
}

func (s *scaled) partitionsByBroker() map[int32]float64 {
	metadata, err := s.admin.Metadata(s.b.Context(), s.job.Topic)
	if err != nil {
		s.b.Fatal(err)
	}

	counts := map[int32]float64{}
	for _, partition := range metadata.Topics[s.job.Topic].Partitions {
		counts[partition.Leader]++
	}
	return counts
}

// cpuTimes has the CPU seconds of each process, by role.
type cpuTimes map[string][]float64

func (s *scaled) cpuTimes() cpuTimes {
	times := cpuTimes{}
	for _, broker := range s.Brokers {
		times["broker"] = append(times["broker"], s.must(proc.CPU(broker.Pid())))
	}
	for role, servers := range map[string][]*redistest.Server{"primary": s.primaries, "replica": s.replicas} {
		for _, server := range servers {
			times[role] = append(times[role], s.info(server, "used_cpu_user")+s.info(server, "used_cpu_sys"))
		}
	}
	return times
}

// charge adds the CPU time that some work takes to total. That includes what the replicas apply after its end.
func (s *scaled) charge(total cpuTimes, work func()) {
	before := s.cpuTimes()
	work()
	for i, replica := range s.replicas {
		sent := s.info(s.primaries[i], "master_repl_offset")
		redistest.Eventually(s.b, "a replica to catch up", func() bool { return s.info(replica, "slave_repl_offset") >= sent })
	}

	for role, after := range s.cpuTimes() {
		if total[role] == nil {
			total[role] = make([]float64, len(after))
		}
		for i := range after {
			total[role][i] += after[i] - before[role][i]
		}
	}
}

func (s *scaled) report(job string, times cpuTimes, records int) {
	for role, seconds := range times {
		s.b.ReportMetric(1e9*sumOf(seconds)/float64(records), job+"-"+role+"-ns/record")
	}
}

func (s *scaled) gigabytes(records int) float64 { return float64(records*s.size) / 1e9 }

func (s *scaled) info(server *redistest.Server, field string) float64 {
	return s.must(strconv.ParseFloat(server.Info(field), 64))
}

func (s *scaled) must(value float64, err error) float64 {
	if err != nil {
		s.b.Fatal(err)
	}
	return value
}

// busiest returns the largest part over the mean.
func busiest(parts []float64) float64 { return slices.Max(parts) * float64(len(parts)) / sumOf(parts) }

func sumOf(values []float64) (sum float64) {
	for _, value := range values {
		sum += value
	}
	return sum
}
