package upgrade

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

// The format number in Redis is set back, so that the old release runs like a worker that was paused during the upgrade.
func TestFormat5RefusesTablesThatItWouldDecodeOtherwise(t *testing.T) {
	settings := map[string]string{
		"unprefixed": "schema.value.subject=words",
		"flattened":  "remote.storage.iceberg.value.unwrap=debezium-flat",
	}
	old, dir := oldRelease(t, harness.Format5), t.TempDir()
	args := []string{"--korvet.storage.remote.path=file://" + dir, secondTicks}
	b := harness.Start(t, harness.Options{Own: true, Args: args})
	registry := must(sr.NewClient(sr.URLs(b.URL(""))))(t)
	must(registry.CreateSchema(t.Context(), "words", sr.Schema{Schema: `"string"`}))(t)
	produce := func(topic string) {
		r := &kgo.Record{Topic: topic, Value: []byte("\x02a")}
		must(connect(t, b.Addr).ProduceSync(t.Context(), r).First())(t)
	}
	dataFiles := func() []string { return must(filepath.Glob(dir + "/*/*/data/*/*.parquet"))(t) }

	var topics []string
	for topic, setting := range settings {
		job := &harness.Job{Seeds: []string{b.Addr}, Topic: topic, Partitions: 1}
		job.Create(t, strings.Fields(coldSettings+" remote.storage.iceberg.value.format=schema "+setting)...)
		produce(topic)
		topics = append(topics, topic)
	}
	awaitCold(t, kadm.NewClient(connect(t, b.Addr)), 1, topics...)

	must(registry.CreateSchema(t.Context(), "empty-value", sr.Schema{Schema: `"string"`}))(t)
	empty := &harness.Job{Seeds: []string{b.Addr}, Topic: "empty", Partitions: 1}
	empty.Create(t, strings.Fields(coldSettings+" remote.storage.iceberg.value.format=schema")...)
	b.Stop()
	requireMark(t, dir, "needs-format-6-columns")
	before := dataFiles()

	b.Redis.Text("HSET", "korvet:meta", "format", "5")
	b = harness.Start(t, harness.Options{Own: true, Binary: old, Redis: b.Redis, Args: args})
	for _, topic := range append(topics, empty.Topic) {
		produce(topic)
		redistest.Eventually(t, "the old release refuses to copy "+topic, func() bool {
			return slices.ContainsFunc(strings.Split(b.Logs(), "\n"), func(line string) bool {
				refuses := strings.Contains(line, "cannot copy") && strings.Contains(line, anyMark)
				return refuses && strings.Contains(line, topic)
			})
		})
	}
	b.Stop()
	if after := dataFiles(); len(before) == 0 || !slices.Equal(after, before) {
		t.Errorf("the data files were %v and are %v", before, after)
	}

	b.Redis.Text("HSET", "korvet:meta", "format", "6")
	b.Upgrade()
	awaitCold(t, kadm.NewClient(connect(t, b.Addr)), 2, topics...)
	awaitCold(t, kadm.NewClient(connect(t, b.Addr)), 1, empty.Topic)
}
