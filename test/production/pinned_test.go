package production

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/topics"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

// requireSettings compares some of a topic's settings, each as its value and its source.
func requireSettings(t *testing.T, b *harness.Broker, topic string, want map[string]string) {
	t.Helper()
	admin, err := kadm.NewOptClient(kgo.SeedBrokers(b.Addr))
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()

	settings, err := topics.Settings(t.Context(), admin, topic)
	got := map[string]string{}
	for _, s := range settings {
		if want[s.Name] != "" {
			got[s.Name] = s.Value + " " + s.Source
		}
	}
	if !maps.Equal(got, want) {
		t.Errorf("%s has %v, want %v; error %v", topic, got, want, err)
	}
}

// Only the first broker has the pattern from which the values come.
func TestPinnedSettingsOutlastARecoveryAndACopy(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	t.Parallel()
	const codec, tiering = "storage.compression.type", "remote.storage.enable"
	dir := t.TempDir()
	tier := "--korvet.storage.remote.path=file://" + dir
	b := harness.Start(t, harness.Options{Own: true, Args: []string{
		tier, "--korvet.storage.worker.tick-interval=200ms", "--korvet.topics[0].name=orders",
		"--korvet.topics[0].storage-compression-type=zstd", "--korvet.topics[0].remote-storage-enabled=true",
	}})
	job := &harness.Job{Seeds: []string{b.Addr}, Topic: "orders", Partitions: 1, Value: func(int) []byte { return []byte("v") }}
	job.Create(t)
	harness.Command(t, "topics", "alter", job.Topic, "--config", "segment.ms=100", "-b", b.Addr)
	job.Produce(t, 100)
	redistest.Eventually(t, "the table exists", func() bool {
		return strings.Contains(harness.Command(t, "tables", "list", tier, "--redis-uri", b.Redis.URI()), job.Topic)
	})

	recoverAll := func() {
		redis := redistest.Start(t)
		harness.Command(t, "recover", tier, "--redis-uri", redis.URI())
		b = harness.Start(t, harness.Options{Own: true, Redis: redis, Args: []string{tier}})
		requireSettings(t, b, job.Topic, map[string]string{codec: "zstd default", tiering: "true default"})
	}
	b.Stop()
	recoverAll()

	b.Stop()
	backups, _ := filepath.Glob(dir + "/*/_backup") // The pattern is valid.
	if len(backups) != 1 || os.RemoveAll(backups[0]) != nil {
		t.Fatalf("cannot remove the backup in %v", backups)
	}
	recoverAll()

	harness.Command(t, "migrate", "--run", "--stop-when-caught-up", "--topic", job.Topic, "--to", "copy", "-b", b.Addr)
	requireSettings(t, b, "copy", map[string]string{
		codec: "zstd topic", tiering: "true topic", "storage.compression.dictionary.enabled": "true default",
	})
}
