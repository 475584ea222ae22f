package ecosystem_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/test/harness"
)

// benchMove is Apache Kafka with a topic of 1 KB records, and a korvet whose Redis has no persistence.
type benchMove struct {
	*testing.B
	job    *harness.Job
	target *harness.Broker
}

func newBenchMove(b *testing.B, partitions int, codec kgo.CompressionCodec, settings ...string) benchMove {
	values, rnd := make([][]byte, 4096), rand.New(rand.NewPCG(1, 2))
	for i := range values {
		for len(values[i]) < 1000 {
			values[i] = fmt.Appendf(values[i], `{"order":%d,"customer":"c%d","state":"paid"}`, rnd.Int64(), rnd.IntN(1e6))
		}
		values[i] = values[i][:1000]
	}
	kafka := startKafka(b, []string{"-Xmx1g", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn"})
	m := benchMove{B: b, job: &harness.Job{
		Seeds: []string{kafka.addr}, Topic: "events", Partitions: partitions,
		Value:   func(i int) []byte { return values[i%len(values)] },
		Options: []kgo.Opt{kgo.ProducerBatchCompression(codec), kgo.ProducerBatchMaxBytes(128 << 10)},
	}}
	m.target = harness.Start(b, harness.Options{Own: true, RedisArgs: []string{"--appendonly", "no", "--save", ""}})
	m.job.Create(b, settings...)
	return m
}

func (m benchMove) args(more ...string) []string {
	return append([]string{
		"migrate", "--run", "--keep-offsets", "--topics", m.job.Topic, "-b", m.job.Seeds[0], "--to-bootstrap-server",
		m.target.Addr, "--config", "storage.layout=batch",
	}, more...)
}

func (m benchMove) client(addr string, options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(addr), kgo.MetadataMinAge(100*time.Millisecond))...)
	if err != nil {
		m.Fatal(err)
	}
	m.Cleanup(client.Close)
	return client
}

// consume reads n records and passes each to visit.
func (m benchMove) consume(consumer *kgo.Client, n int, visit func(*kgo.Record)) {
	ctx, cancel := context.WithTimeout(m.Context(), waitTimeout)
	defer cancel()
	for n > 0 {
		consumer.PollFetches(ctx).EachRecord(func(r *kgo.Record) { n--; visit(r) })
		if ctx.Err() != nil {
			m.Fatalf("%d records are missing", n)
		}
	}
}

// BenchmarkMoveHistory compares the copy into the batch layout with a plain consumer of the source. Run it with
// -benchtime 1x.
func BenchmarkMoveHistory(b *testing.B) {
	for name, codec := range map[string]kgo.CompressionCodec{"none": kgo.NoCompression(), "lz4": kgo.Lz4Compression()} {
		b.Run(name, func(b *testing.B) {
			m := newBenchMove(b, 12, codec)
			megabytes := float64(m.job.Produce(b, 1e9).Bytes) / 1e6
			for range 2 { // the first warms Kafka up
				began, consumer := time.Now(), m.client(m.job.Seeds[0], kgo.ConsumeTopics(m.job.Topic))
				m.consume(consumer, m.job.Records, func(*kgo.Record) {})
				b.ReportMetric(megabytes/time.Since(began).Seconds(), "consumer-MB/s")
				consumer.Close()
			}
			began, tool := time.Now(), exec.Command(harness.Binary(b), m.args("--stop-when-caught-up")...)
			if out, err := tool.CombinedOutput(); err != nil {
				b.Fatalf("%v: %s", err, out)
			}
			b.ReportMetric(megabytes/time.Since(began).Seconds(), "move-MB/s")
			b.ReportMetric((tool.ProcessState.UserTime() + tool.ProcessState.SystemTime()).Seconds(), "tool-cpu-s")
			b.ReportMetric(m.target.Metric("process_cpu_seconds_total"), "broker-cpu-s")
			user, _ := strconv.ParseFloat(m.target.Redis.Info("used_cpu_user"), 64)
			system, _ := strconv.ParseFloat(m.target.Redis.Info("used_cpu_sys"), 64)
			b.ReportMetric(user+system, "redis-cpu-s")
		})
	}
}

// BenchmarkMoveFollowing copies a history of 1,000 partitions and then follows 20 MB/s. It reports the tool's peak
// memory, and the time from Kafka's append until a consumer of the target has it. It needs Linux.
func BenchmarkMoveFollowing(b *testing.B) {
	const perTick, tick, ticks = 1000, 50 * time.Millisecond, 400
	m := newBenchMove(b, 1000, kgo.NoCompression(), "message.timestamp.type=LogAppendTime")
	m.job.Produce(b, 300e6)
	tool := exec.Command(harness.Binary(b), m.args()...)
	tool.SysProcAttr = harness.EndWithParent()
	if err := tool.Start(); err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _, _ = tool.Process.Kill(), tool.Wait() })
	consumer := m.client(m.target.Addr, kgo.ConsumeTopics(m.job.Topic))
	m.consume(consumer, m.job.Records, func(*kgo.Record) {})

	producer := m.client(m.job.Seeds[0], kgo.RecordPartitioner(kgo.RoundRobinPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(tick), kgo.MaxBufferedRecords(perTick*ticks))
	began := time.Now()
	go func() {
		for n := range ticks {
			time.Sleep(time.Until(began.Add(time.Duration(n) * tick)))
			for i := range perTick {
				producer.Produce(b.Context(), &kgo.Record{Topic: m.job.Topic, Value: m.job.Value(i)}, nil)
			}
		}
	}()
	var lags []time.Duration
	m.consume(consumer, perTick*ticks, func(r *kgo.Record) { lags = append(lags, time.Since(r.Timestamp)) })
	b.ReportMetric(perTick*ticks/1e3/time.Since(began).Seconds(), "MB/s")
	slices.Sort(lags)
	for name, rank := range map[string]int{"p50": len(lags) / 2, "p99": len(lags) * 99 / 100, "max": len(lags) - 1} {
		b.ReportMetric(float64(lags[rank].Milliseconds()), name+"-lag-ms")
	}
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", tool.Process.Pid))
	if err != nil {
		b.Fatal(err)
	}
	kilobytes, _ := strconv.ParseFloat(string(regexp.MustCompile(`VmHWM:\s*(\d+)`).FindSubmatch(status)[1]), 64)
	b.ReportMetric(kilobytes*1024/1e6, "tool-peak-MB")
}
