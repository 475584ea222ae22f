package production

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/test/bench/proc"
	"github.com/korvet-io/korvet/test/harness"
)

// BenchmarkSharedLatency spreads 10,000 records/s evenly over 1,000 partitions. Latency runs from the time a record is due to
// its acknowledgement, so it includes the producer's linger and its wait for one of five requests in flight.
func BenchmarkSharedLatency(b *testing.B) {
	const partitions, rate, warmUp, seconds = 1000, 10_000, 3, 10
	for _, producer := range []struct {
		name    string
		options []kgo.Opt
	}{
		{"default", nil},
		{"linger=70ms", []kgo.Opt{kgo.ProducerLinger(70 * time.Millisecond)}},
		{"in-flight=1000", []kgo.Opt{kgo.DisableIdempotentWrite(), kgo.MaxProduceRequestsInflightPerBroker(1000)}},
	} {
		b.Run(producer.name, func(b *testing.B) {
			p := harness.StartProduction(b, harness.Profile{})
			job := sharedJob(b, p.Seeds(), "events", partitions)
			job.Value, job.Records = hexValues(100), (warmUp+seconds)*rate
			client := sharedClient(b, p.Seeds(), append(producer.options, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MaxBufferedRecords(job.Records))...)
			latencies, began := make([]time.Duration, job.Records), time.Now()
			for i := range latencies {
				due := began.Add(time.Duration(i) * time.Second / rate)
				time.Sleep(time.Until(due))
				client.Produce(b.Context(), &kgo.Record{Topic: job.Topic, Partition: int32(i % partitions), Value: job.Value(i)}, func(_ *kgo.Record, err error) {
					if latencies[i] = time.Since(due); err != nil {
						b.Error(err)
					}
				})
			}
			if err := client.Flush(b.Context()); err != nil {
				b.Fatal(err)
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(p.Brokers[0].Metric(l0Uploads)/time.Since(began).Seconds(), "PUTs/s")
			latencies = slices.Sorted(slices.Values(latencies[warmUp*rate:]))
			b.ReportMetric(float64(latencies[len(latencies)/2].Milliseconds()), "p50-ms")
			b.ReportMetric(float64(latencies[len(latencies)*99/100].Milliseconds()), "p99-ms")
			p.Brokers[0].Restart()
			b.ReportMetric(float64(job.Records)/job.Verify(b).Took.Seconds(), "catch-up-records/s")
		})
	}
}

// BenchmarkSharedRedisMemory compares what batches of ten records take in Redis in the record and shared layouts.
func BenchmarkSharedRedisMemory(b *testing.B) {
	const batches = 10_000
	for _, size := range []int{100, 1024} {
		b.Run(fmt.Sprintf("value=%d", size), func(b *testing.B) {
			p, used := harness.StartProduction(b, harness.Profile{}), map[string]float64{}
			for _, layout := range []string{"shared", "record"} {
				job := &harness.Job{Seeds: p.Seeds(), Topic: layout, Partitions: 1, Value: hexValues(size)}
				job.Create(b, "storage.layout="+layout)
				produceBatchesOfTen(b, job, batches)
				reply := p.Redis.Do("KEYS", "*:local:"+layout+":0*")
				keys, _ := reply.AsStrSlice()
				for _, key := range keys {
					reply = p.Redis.Do("MEMORY", "USAGE", key, "SAMPLES", "0")
					bytes, _ := reply.AsInt64()
					used[layout] += float64(bytes)
				}
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(used["shared"]/batches, "B/reference")
			b.ReportMetric(100*used["shared"]/used["record"], "%-of-record-layout")
		})
	}
}

// produceBatchesOfTen sends its own requests, since a producer's batching depends on timing.
func produceBatchesOfTen(b *testing.B, job *harness.Job, n int) {
	var builder batch.Builder
	builder.Reset(nil, batch.BuildOptions{})
	for i := range 10 {
		builder.Put(&record.Record{Offset: int64(i), Timestamp: time.Now().UnixMilli(), Value: job.Value(i)})
	}
	topics := []kmsg.ProduceRequestTopic{{Topic: job.Topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: builder.Finish()}}}}
	broker := sharedClient(b, job.Seeds, kgo.MaxVersions(kversion.V3_0_0())).SeedBrokers()[0]
	var requests errgroup.Group
	requests.SetLimit(500)
	for range n {
		requests.Go(func() error {
			response, err := (&kmsg.ProduceRequest{Acks: -1, Topics: topics}).RequestWith(b.Context(), broker)
			if err != nil {
				return err
			}
			return kerr.ErrorForCode(response.Topics[0].Partitions[0].ErrorCode)
		})
	}
	if err := requests.Wait(); err != nil {
		b.Fatal(err)
	}
}

// BenchmarkSharedThroughput produces more than the caches hold, and reads it back from L0 after a restart.
func BenchmarkSharedThroughput(b *testing.B) {
	const volume = 250e6
	for _, partitions := range []int{4, 1000} {
		b.Run(fmt.Sprintf("partitions=%d", partitions), func(b *testing.B) {
			p := harness.StartProduction(b, harness.Profile{FileTier: *benchFiles, Args: []string{"--korvet.storage.worker.enabled=false"}})
			broker, job := p.Brokers[0], sharedJob(b, p.Seeds(), "events", partitions)
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(job.Produce(b, volume).MBPerSecond(), "produce-MB/s")
			broker.Restart()
			peak := proc.Peak(broker.Pid(), 50*time.Millisecond)
			b.ReportMetric(job.Verify(b).MBPerSecond(), "catch-up-MB/s")
			b.ReportMetric(float64(peak())/1e6, "broker-MB")
			b.ReportMetric(broker.Metric("korvet_storage_remote_request_bytes_total")/volume, "downloaded/stored")
		})
	}
}
