package console

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

// BenchmarkPages loads the overview and the lists with 10,000 topics of three partitions, of which 1,000 have a group and
// 100 a table with records. The target is 300 ms.
func BenchmarkPages(b *testing.B) {
	p := harness.StartProduction(b, harness.Profile{})
	client := kafka(b, p)
	admin := kadm.NewClient(client)
	var names []string
	for i := range 10_000 {
		names = append(names, fmt.Sprintf("topic-%04d", i))
	}
	configs := map[string]*string{"remote.storage.enable": new("true"), "remote.storage.iceberg.target.lag.ms": new("1000")}
	for chunk := range slices.Chunk(names, 100) {
		created, err := admin.CreateTopics(b.Context(), 3, -1, configs, chunk...)
		check(b, err)
		check(b, created.Error())
		configs = nil
	}
	var running errgroup.Group
	running.SetLimit(100)
	for i, name := range names[:1000] {
		if i < 100 {
			running.Go(func() error { return client.ProduceSync(b.Context(), numbered(name, 3, 3, time.Now())...).FirstErr() })
		}
		running.Go(func() error {
			return admin.CommitAllOffsets(b.Context(), "group-"+name, kadm.OffsetsList{{Topic: name, LeaderEpoch: -1}}.Offsets())
		})
	}
	check(b, running.Wait())
	for _, name := range names[:100] {
		api{t: b, broker: p.Brokers[0]}.await("GET /tables/"+name, `"rows":3`)
	}
	for _, page := range []struct{ name, path, text string }{
		{"overview", "/", "Healthy"},
		{"topics", "/topics?page=200", "topic-9999"},
		{"tiered-topics", "/topics", "topic-0049"},
		{"topics-by-size", "/topics?sort=-size", "topic-00"},
		{"groups-by-lag", "/groups?sort=-lag", "group-topic-00"},
		{"tables-by-rows", "/tables?sort=-rows", "topic_00"},
		{"brokers", "/brokers", "Healthy"},
		{"filter", "/topics?q=9999", "topic-9999"},
		{"topics-json", "/api/v1/topics?page=200", "topic-9999"},
		{"groups", "/groups?page=20", "group-topic-0999"},
		{"consumers", "/topics/topic-0999/groups", "group-topic-0999"},
		{"tables", "/tables?page=2", "topic_0099"},
	} {
		b.Run(page.name, func(b *testing.B) {
			var slowest time.Duration
			load := func() (complete bool) {
				began := time.Now()
				status, body := p.Brokers[0].Get(page.path)
				if slowest = max(slowest, time.Since(began)); status != 200 {
					b.Fatalf("%d %s", status, body)
				}
				return strings.Contains(body, page.text) && !strings.Contains(body, "is missing")
			}
			began := time.Now()
			redistest.Eventually(b, "a complete page", load) // sorting by size or lag first measures all items
			untilComplete := time.Since(began)
			for b.Loop() {
				if !load() {
					b.Fatal("the page is incomplete")
				}
			}
			b.ReportMetric(float64(slowest.Milliseconds()), "slowest-ms")
			b.ReportMetric(float64(untilComplete.Milliseconds()), "first-complete-ms")
		})
	}
}
