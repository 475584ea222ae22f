package production

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/storage/live/livetest"
	"github.com/korvet-io/korvet/test/harness"
)

const liveTables = "/iceberg/v1/namespaces/korvet_live/tables/"

// loadLive returns a live table's metadata. Like engines, it repeats a request after a 503.
func loadLive(t testing.TB, broker *harness.Broker, table string) []byte {
	t.Helper()
	status, body := broker.Get(liveTables + table)
	for attempt := 1; status == http.StatusServiceUnavailable && attempt < 5; attempt++ {
		status, body = broker.Get(liveTables + table)
	}
	var loaded struct{ Metadata json.RawMessage }
	if err := json.Unmarshal([]byte(body), &loaded); err != nil || status != http.StatusOK {
		t.Fatalf("load %s: %d, %.500s", table, status, body)
	}
	return loaded.Metadata
}

// liveRows reads some columns of a live table.
func liveRows(t testing.TB, broker *harness.Broker, table string, columns ...string) []string {
	t.Helper()
	return livetest.Rows(t, loadLive(t, broker, table), columns...)
}

// createJSONTopic creates a tiered topic with typed columns, and further settings of the form name=value.
func createJSONTopic(t testing.TB, client *kgo.Client, topic string, partitions int32, settings ...string) {
	t.Helper()
	configs := map[string]*string{}
	for _, s := range append(settings, "remote.storage.enable=true", "remote.storage.iceberg.value.format=json") {
		name, value, _ := strings.Cut(s, "=")
		configs[name] = &value
	}
	if _, err := kadm.NewClient(client).CreateTopic(t.Context(), partitions, 1, configs, topic); err != nil {
		t.Fatalf("create %s: %v", topic, err)
	}
}

func TestLiveTablesHaveEveryAcknowledgedRecord(t *testing.T) {
	p := startTopology(t, harness.Profile{Brokers: 2, Topology: harness.Sentinel})
	client := manualClient(t, p.Seeds())
	topics := map[string][]string{
		"records": {"storage.compression.type=zstd"}, "batches": {"storage.layout=batch"},
		"shared": {"storage.layout=shared"}, "latest": {"cleanup.policy=compact"},
	}
	for topic, settings := range topics {
		createJSONTopic(t, client, topic, 2, append(settings, "remote.storage.iceberg.column.prefix=")...)
	}
	var all []string
	for round := range 6 {
		if round == 3 {
			p.Deployment.AwaitHealthy()
			p.Deployment.Failover("")
		}
		var records []*kgo.Record
		var newest []string
		for key := range 4 {
			newest = append(newest, fmt.Sprint(key, " ", round))
			for topic := range topics {
				records = append(records, &kgo.Record{
					Topic: topic, Partition: int32(key % 2), Key: []byte(strconv.Itoa(key)),
					Value: fmt.Appendf(nil, `{"round":%d}`, round),
				})
			}
		}
		if err := client.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
			t.Fatal(err)
		}
		all = slices.Sorted(slices.Values(append(all, newest...)))
		for topic := range topics {
			want := all
			if topic == "latest" {
				want = newest
			}
			if got := liveRows(t, p.Brokers[round%2], topic, "key", "round"); !slices.Equal(got, want) {
				t.Fatalf("round %d: %s has %q, want %q", round, topic, got, want)
			}
		}
	}
}

func TestALargeTailIsCopiedByTheWorkerOfAnotherProcess(t *testing.T) {
	p := startTopology(t, harness.Profile{Brokers: 2, BrokerArgs: func(id int) []string {
		return []string{
			"--korvet.storage.remote.catalog.live-max-bytes=1MB",
			"--korvet.storage.worker.enabled=" + strconv.FormatBool(id == 0),
		}
	}})
	client := manualClient(t, p.Seeds())
	createJSONTopic(t, client, "large", 2, "remote.storage.iceberg.target.lag.ms=3600000")
	value := fmt.Appendf(nil, `{"text":"%s"}`, strings.Repeat("x", 10_000))
	const perRound = 1000 // more than the memory for one file
	for round, broker := range p.Brokers {
		var records []*kgo.Record
		for i := range perRound {
			records = append(records, &kgo.Record{Topic: "large", Partition: int32(i % 2), Value: value})
		}
		if err := client.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
			t.Fatal(err)
		}
		rows := liveRows(t, broker, "large", "_kafka_partition", "_kafka_offset")
		if want := (round + 1) * perRound; len(rows) != want || len(slices.Compact(rows)) != want {
			t.Errorf("broker %d shows %d rows, want %d", round, len(rows), want)
		}
		if broker.Metric("korvet_catalog_live_copy_requests_total") == 0 || readTotals(t, broker, "large").Rows == 0 {
			t.Errorf("broker %d has not waited for a copy", round)
		}
	}
}

// The producer keeps Redis full, so records leave it as soon as they are copied, and never stops while a load runs.
func TestTheLiveTableOfASaturatedTopicLoads(t *testing.T) {
	if testing.Short() {
		t.Skip("keeps both cores busy")
	}
	p := harness.StartProduction(t, harness.Profile{Brokers: 2})
	client := manualClient(t, p.Seeds())
	const partitions = 12
	createJSONTopic(t, client, "busy", partitions, "storage.layout=batch")

	var sent, acknowledged atomic.Int64
	ctx, stop := context.WithCancel(t.Context())
	var producer sync.WaitGroup
	defer producer.Wait()
	defer stop()
	producer.Go(func() {
		value := prices(0)
		for ctx.Err() == nil {
			i := int(sent.Add(1))
			record := &kgo.Record{Topic: "busy", Partition: int32(i % partitions), Value: value(i)}
			client.Produce(ctx, record, func(_ *kgo.Record, err error) {
				if err == nil {
					acknowledged.Add(1)
				}
			})
		}
	})
	redistest.Eventually(t, "the first copy", func() bool { return readTotals(t, p.Brokers[0], "busy").Rows > 0 })

	for round := range 4 {
		least := acknowledged.Load()
		totals := livetest.Open(t, loadLive(t, p.Brokers[round%2], "busy")).CurrentSnapshot().Summary.Properties
		if rows := totals.GetInt64("total-records", 0); rows < least || rows > sent.Load() {
			t.Errorf("load %d has %d rows, want %d to %d", round, rows, least, sent.Load())
		}
	}
}
