// Package upgrade tests that data written by the binary of a release opens, whole, in this version.
package upgrade

import (
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

// order is a JSON record. Its price is whole at first and has a fraction later, which format 1 split over two columns.
func order(i int) []byte {
	price := fmt.Sprint(i)
	if i >= 5000 {
		price += ".5"
	}
	return fmt.Appendf(nil, `{"id":%d,"city":"city-%d","price":%s,"note":%q}`, i, i%7, price, strings.Repeat("n", 200))
}

func TestFormat1OpensWhole(t *testing.T) {
	tier := "--korvet.storage.remote.path=file://" + t.TempDir()
	b := harness.Start(t, harness.Options{
		Own: true, Binary: harness.Release(t, harness.Format1), Args: []string{tier, "--korvet.storage.worker.tick-interval=1s"},
	})
	client, err := kgo.NewClient(kgo.SeedBrokers(b.Addr))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	admin := kadm.NewClient(client)

	const cold = "remote.storage.enable=true segment.bytes=1048576 local.retention.ms=1"
	jobs := map[string]*harness.Job{}
	for topic, settings := range map[string]string{
		"stream":   "segment.bytes=-1",
		"segments": "segment.bytes=1048576",
		"zstd":     "storage.compression.type=zstd",
		"tiered":   "remote.storage.enable=true",
		"cold":     cold,
		"typed":    cold + " remote.storage.iceberg.value.format=json",
	} {
		job := &harness.Job{Seeds: []string{b.Addr}, Topic: topic, Partitions: 2, Value: order}
		job.Create(t, strings.Fields(settings)...)
		job.Produce(t, 5e6)
		jobs[topic] = job
	}
	awaitCold(t, admin, 1, "cold", "typed")
	commit := kadm.Offset{Topic: "cold", At: 42, LeaderEpoch: -1, Metadata: "note"}
	if err := admin.CommitAllOffsets(t.Context(), "billing", kadm.Offsets{"cold": {0: commit}}); err != nil {
		t.Fatal(err)
	}
	produceKeyed := func(want int64) { // one idempotent producer lives through the upgrade
		r, err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "compacted", Key: []byte("k"), Value: []byte("v")}).First()
		if err != nil || r.Offset != want {
			t.Fatalf("produce to the compacted topic: offset %d, error %v; want %d", r.Offset, err, want)
		}
	}
	(&harness.Job{Seeds: []string{b.Addr}, Topic: "compacted", Partitions: 1}).Create(t, "cleanup.policy=compact")
	produceKeyed(0)
	describe := func() string { // a leader epoch changes with the broker
		text := harness.Command(t, "topics", "--bootstrap-server", b.Addr, "--describe")
		return strings.Join(regexp.MustCompile(`(?m)^topic .*|^  \S+=.*`).FindAllString(text, -1), "\n")
	}
	// The release reports the settings that it has pinned as the topics' own.
	pinned := strings.NewReplacer("\n  storage.compression.type=none", "", "\n  storage.compression.dictionary.enabled=true", "")
	before := pinned.Replace(describe())

	b.Kill9()
	b.Upgrade()
	requireFormat(t, "8", b.Redis)

	if after := describe(); after != before || !strings.Contains(after, "segment.bytes=-1") {
		t.Errorf("topics after the upgrade:\n%s\nbefore:\n%s", after, before)
	}
	if got, err := admin.FetchOffsets(t.Context(), "billing"); err != nil || got["cold"][0].At != commit.At || got["cold"][0].Metadata != commit.Metadata {
		t.Errorf("committed offset %+v, error %v; want %+v", got["cold"][0], err, commit)
	}
	produceKeyed(1)
	oldEnd := int64(jobs["cold"].Records / 2)
	for _, job := range jobs {
		job.Verify(t)
		job.Produce(t, 5e6)
	}
	awaitCold(t, admin, oldEnd+1, "cold", "typed")

	// Memory pressure moves a topic of the old release, too.
	b.Redis.Do("CONFIG", "SET", "maxmemory", "80mb")
	jobs["tiered"].Produce(t, 80e6)

	// Maintenance rewrites the data files whose page index is wrong.
	for _, topic := range []string{"cold", "typed", "tiered"} {
		redistest.Eventually(t, "tables verify passes for "+topic, func() bool {
			return exec.Command(harness.Binary(t), "tables", "verify", topic, tier, "--korvet.redis.uri="+b.Redis.URI()).Run() == nil
		})
	}
	b.Restart() // empties the tail cache
	for _, job := range jobs {
		job.Verify(t)
	}
}

// awaitCold waits until all records below an offset have left Redis, in every partition of the topics.
func awaitCold(t *testing.T, admin *kadm.Client, offset int64, topics ...string) {
	t.Helper()
	redistest.Eventually(t, "records leave Redis", func() bool {
		starts, err := admin.ListLocalLogStartOffsets(t.Context(), topics...)
		cold := err == nil
		starts.Each(func(o kadm.ListedOffset) { cold = cold && o.Offset >= offset })
		return cold
	})
}
