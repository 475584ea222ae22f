package production

import (
	"flag"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/test/bench/proc"
	"github.com/korvet-io/korvet/test/harness"
)

const liveFilesWritten = "korvet_catalog_live_written_files_total"

var dashboardLength = flag.Duration("dashboard", 90*time.Second, "length of the benchmark of a dashboard")

// shop is a broker with its tier in a directory, and a topic of JSON events of about 300 bytes.
type shop struct {
	*testing.B
	broker   *harness.Broker
	folder   string
	client   *kgo.Client
	random   *rand.Rand
	produced int // bytes of keys and values
}

func startShop(b *testing.B, redisArgs ...string) *shop {
	s := &shop{B: b, folder: b.TempDir(), random: rand.New(rand.NewPCG(1, 1))}
	s.broker = harness.Start(b, harness.Options{
		Own: true, RedisArgs: append(redisArgs, "--appendfsync", "everysec"),
		Args: []string{"--korvet.storage.remote.path=file://" + s.folder},
	})
	var err error
	s.client, err = kgo.NewClient(kgo.SeedBrokers(s.broker.Addr), kgo.DefaultProduceTopic("events"))
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(s.client.Close)
	createJSONTopic(b, s.client, "events", 12)
	return s
}

func (s *shop) event() *kgo.Record {
	const event = `{"event_id":"%016x%016x","event_time":"%s","customer_id":"%s","country":"C%d","event_type":"type_%d",` +
		`"session_id":"%012x","page":"/products/%d","user_agent":"Mozilla/5.0 (X11; Linux) Chrome/%d.0",` +
		`"quantity":%d,"amount":%d.5}`
	r := s.random
	key := fmt.Appendf(nil, "cus_%06d", r.IntN(100_000))
	value := fmt.Appendf(nil, event, r.Uint64(), r.Uint64(), time.Now().UTC().Format(time.RFC3339), key, r.IntN(20),
		r.IntN(8), r.Uint64()>>16, r.IntN(2000), 140+r.IntN(6), 1+r.IntN(3), r.IntN(200))
	s.produced += len(key) + len(value)
	return &kgo.Record{Key: key, Value: value}
}

func (s *shop) produce(n int) {
	records := make([]*kgo.Record, n)
	for i := range records {
		records[i] = s.event()
	}
	if err := s.client.ProduceSync(s.Context(), records...).FirstErr(); err != nil {
		s.Fatal(err)
	}
}

func (s *shop) load() {
	if status, body := s.broker.Get(liveTables + "events"); status != http.StatusOK {
		s.Fatalf("load: %d, %s", status, body)
	}
}

func (s *shop) cpuSeconds() float64 {
	seconds, err := proc.CPU(s.broker.Pid())
	if err != nil {
		s.Fatal(err)
	}
	return seconds
}

func (s *shop) stored() (files int, bytes int64) {
	err := filepath.WalkDir(s.folder, func(_ string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		if info, err := entry.Info(); err == nil { // a temporary file may be gone
			files++
			bytes += info.Size()
		}
		return nil
	})
	if err != nil {
		s.Fatal(err)
	}
	return files, bytes
}

// Run it with -benchtime=10x.
func BenchmarkLiveLoadOf10000NewRecords(b *testing.B) {
	s := startShop(b)
	var cpu float64
	for b.Loop() {
		b.StopTimer()
		s.produce(10_000)
		before := s.cpuSeconds()
		b.StartTimer()
		s.load()
		cpu += s.cpuSeconds() - before
	}
	b.ReportMetric(1000*cpu/float64(b.N), "broker-cpu-ms/op")
}

func BenchmarkLiveLoadOfAnUnchangedTable(b *testing.B) {
	s := startShop(b)
	s.produce(10_000)
	s.load()
	files, cpu := s.broker.Metric(liveFilesWritten), s.cpuSeconds()
	for b.Loop() {
		s.load()
	}
	b.ReportMetric(1000*(s.cpuSeconds()-cpu)/float64(b.N), "broker-cpu-ms/op")
	b.ReportMetric(s.broker.Metric(liveFilesWritten)-files, "files-written")
}

// The topic gets 120 records a second. Run it with -benchtime=1x, and with -dashboard=10m to include copies.
func BenchmarkLiveDashboard(b *testing.B) {
	s := startShop(b)
	cpu, began := s.cpuSeconds(), time.Now()
	for b.Loop() {
		ticks := time.Tick(time.Second)
		for range int(dashboardLength.Seconds()) {
			s.produce(120)
			s.load()
			<-ticks
		}
	}
	files, bytes := s.stored()
	b.ReportMetric((s.cpuSeconds()-cpu)/time.Since(began).Seconds(), "broker-cores")
	b.ReportMetric(float64(bytes)/float64(s.produced), "stored/produced")
	b.ReportMetric(float64(files), "files")
}
