package production

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/test/bench/proc"
	"github.com/korvet-io/korvet/test/bench/stats"
)

const (
	greedyClients = 32
	greedyPhase   = 10 * time.Second
)

// greedyLoads counts the loads that have succeeded.
type greedyLoads struct{ count, nanoseconds atomic.Int64 }

// loadGreedily makes clients load some live tables without a pause. stop cancels their loads, so that the next phase
// does not find Redis drained.
func (s *shop) loadGreedily(tables []string, loads *greedyLoads) (stop func()) {
	ctx, cancel := context.WithCancel(s.Context())
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: greedyClients}}
	var clients sync.WaitGroup
	var begun atomic.Int64

	for range greedyClients {
		clients.Go(func() {
			for {
				table := tables[begun.Add(1)%int64(len(tables))]
				began := time.Now()
				err := getAndDiscard(ctx, client, s.broker.URL(liveTables+table))
				if ctx.Err() != nil {
					return
				}
				if err != nil {
					s.Error(err)
					return
				}
				loads.count.Add(1)
				loads.nanoseconds.Add(int64(time.Since(began)))
			}
		})
	}

	return func() {
		cancel()
		clients.Wait()
		client.CloseIdleConnections()
	}
}

func getAndDiscard(ctx context.Context, client *http.Client, url string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()

	body, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("get %s: %d, %s", url, response.StatusCode, body)
	}
	return err
}

// timeAcknowledgements sends 200 records a second to some topics in turn, and returns the latency of each in ns.
func (s *shop) timeAcknowledgements(producer *kgo.Client, topics []string) (latencies []int64) {
	ticks := time.Tick(5 * time.Millisecond)
	for end := time.Now().Add(greedyPhase); time.Now().Before(end); <-ticks {
		record := s.event()
		record.Topic = topics[len(latencies)%len(topics)]

		sent := time.Now()
		if err := producer.ProduceSync(s.Context(), record).FirstErr(); err != nil {
			s.Fatal(err)
		}
		latencies = append(latencies, int64(time.Since(sent)))
	}
	return latencies
}

// Phases with and without greedy clients alternate. Run it with -benchtime=3x.
func BenchmarkLiveGreedyClients(b *testing.B) {
	for _, c := range []struct{ tables, busy int }{{1, 1}, {100, 1}, {100, 100}} {
		b.Run(fmt.Sprintf("tables=%d/busy=%d", c.tables, c.busy), func(b *testing.B) {
			s := startShop(b)
			producer, err := kgo.NewClient(kgo.SeedBrokers(s.broker.Addr), kgo.ProducerLinger(0))
			if err != nil {
				b.Fatal(err)
			}
			defer producer.Close()

			var topics []string
			for i := range c.tables {
				topics = append(topics, fmt.Sprint("events_", i))
				createJSONTopic(b, s.client, topics[i], 12)
			}
			s.timeAcknowledgements(producer, topics) // gives each table a tail

			var alone, beside []int64
			var loads greedyLoads
			var cpu, seconds float64
			peak := proc.Peak(s.broker.Pid(), 100*time.Millisecond)
			for b.Loop() {
				alone = append(alone, s.timeAcknowledgements(producer, topics[:c.busy])...)

				cpuBefore := s.cpuSeconds()
				began := time.Now()
				stop := s.loadGreedily(topics, &loads)
				beside = append(beside, s.timeAcknowledgements(producer, topics[:c.busy])...)
				stop()
				cpu += s.cpuSeconds() - cpuBefore
				seconds += time.Since(began).Seconds()
			}

			was, is := stats.QuantilesOf(alone), stats.QuantilesOf(beside)
			b.ReportMetric(was.P50, "p50-ms-alone")
			b.ReportMetric(is.P50, "p50-ms")
			b.ReportMetric(was.P99, "p99-ms-alone")
			b.ReportMetric(is.P99, "p99-ms")
			b.ReportMetric(float64(loads.count.Load())/seconds, "loads/s")
			b.ReportMetric(cpu/seconds, "broker-cores")
			b.ReportMetric(s.broker.Metric(liveFilesWritten)/seconds, "files/s")
			b.ReportMetric(float64(peak())/1e6, "peak-MB")
		})
	}
}

// produceAtFullSpeed returns the rate at which a topic takes keys and values, in MB/s.
func (s *shop) produceAtFullSpeed(topic string) float64 {
	events := make([]*kgo.Record, 20_000)
	for i := range events {
		events[i] = s.event()
	}

	var bytes int
	began := time.Now()
	for time.Since(began) < 2*greedyPhase {
		for _, e := range events {
			bytes += len(e.Key) + len(e.Value)
			record := &kgo.Record{Topic: topic, Key: e.Key, Value: e.Value}
			s.client.Produce(s.Context(), record, func(_ *kgo.Record, err error) {
				if err != nil {
					s.Error(err)
				}
			})
		}
	}
	if err := s.client.Flush(s.Context()); err != nil {
		s.Fatal(err)
	}
	return float64(bytes) / 1e6 / time.Since(began).Seconds()
}

// The producer fills a Redis of 256 MB, so copies set its rate, and the tail competes with them. Run it with
// -benchtime=3x.
func BenchmarkLiveGreedyClientsOfASaturatedTopic(b *testing.B) {
	s := startShop(b, "--maxmemory", "256mb")
	createJSONTopic(b, s.client, "busy", 12, "storage.layout=batch")
	peakAlone := proc.Peak(s.broker.Pid(), 100*time.Millisecond)
	s.produceAtFullSpeed("busy")
	bytesAlone := peakAlone()

	var alone, beside float64
	var loads greedyLoads
	peak := proc.Peak(s.broker.Pid(), 100*time.Millisecond)
	for b.Loop() {
		alone += s.produceAtFullSpeed("busy")

		stop := s.loadGreedily([]string{"busy"}, &loads)
		beside += s.produceAtFullSpeed("busy")
		stop()
	}

	b.ReportMetric(alone/float64(b.N), "MB/s-alone")
	b.ReportMetric(beside/float64(b.N), "MB/s")
	b.ReportMetric(float64(loads.nanoseconds.Load())/1e9/float64(loads.count.Load()), "s/load")
	b.ReportMetric(s.broker.Metric("korvet_catalog_live_written_bytes_total")/1e6/float64(b.N), "tail-MB")
	b.ReportMetric(float64(bytesAlone)/1e6, "peak-MB-alone")
	b.ReportMetric(float64(peak())/1e6, "peak-MB")
}
