package upgrade

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/faults/probe"
	"github.com/korvet-io/korvet/test/harness"
)

const smallFiles = "--korvet.storage.remote.iceberg.target-file-size=64KB"

// clusteredJob creates a topic whose table is clustered by key.
func clusteredJob(t *testing.T, b *harness.Broker) *harness.Job {
	job := &harness.Job{
		Seeds: []string{b.Addr}, Topic: "users", Partitions: 1,
		Key:   func(i int) []byte { return fmt.Append(nil, i*7919%1000) },
		Value: func(i int) []byte { return fmt.Appendf(nil, "%x", uint64(i)*0x9e3779b97f4a7c15) },
	}
	job.Create(t, "remote.storage.enable=true", "segment.ms=1000", "local.retention.ms=1",
		"remote.storage.iceberg.cluster.by=key")
	return job
}

// extendRuns produces more records, and waits until a merge has written a new clustered file.
func extendRuns(t *testing.T, b *harness.Broker, tier string, job *harness.Job) {
	clusteredFiles := func() []string {
		out, _ := run(t, harness.Binary(t), "tables", "describe", job.Topic, tier, "--redis-uri", b.Redis.URI()) // A new topic has no table.
		return regexp.MustCompile(`\S+-by5\.parquet`).FindAllString(out, -1)
	}
	before := clusteredFiles()

	job.Produce(t, 400_000)
	awaitCold(t, kadm.NewClient(connect(t, b.Addr)), int64(job.Records), job.Topic)
	redistest.Eventually(t, "the table has a new run", func() bool {
		return slices.ContainsFunc(clusteredFiles(), func(name string) bool { return !slices.Contains(before, name) })
	})
}

// The format number in Redis is set back, so that the old release runs like a broker that was paused during the upgrade.
func TestFormat4RefusesAClusteredTable(t *testing.T) {
	old, dir := oldRelease(t, harness.Format4), t.TempDir()
	tier := "--korvet.storage.remote.path=file://" + dir
	args := []string{tier, secondTicks, smallFiles, "--korvet.storage.worker.lease-duration=5s"}
	b := harness.Start(t, harness.Options{Own: true, Args: args})
	job := clusteredJob(t, b)
	extendRuns(t, b, tier, job)
	b.Stop()

	files := func() []string { return must(filepath.Glob(dir + "/*/*/metadata/*"))(t) }
	before := files()
	b.Redis.Do("HSET", "korvet:meta", "format", "4")
	released := harness.Start(t, harness.Options{Own: true, Binary: old, Redis: b.Redis, Args: args})
	redistest.Eventually(t, "the release's broker and worker refuse the table", func() bool {
		got, err := probe.Broker(released.Addr).Fetch(job.Topic, 0)
		if err != nil && !kerr.IsRetriable(err) || got.Next > 0 {
			t.Fatalf("a fetch at offset 0 continues at %d, error %v", got.Next, err)
		}
		return strings.Count(released.Logs(), "needs-format-5-runs") >= 2
	})
	released.Stop()
	if after := files(); !slices.Equal(after, before) {
		t.Errorf("the table had %v and has %v", before, after)
	}

	b.Redis.Do("HSET", "korvet:meta", "format", "5")
	b = harness.Start(t, harness.Options{Own: true, Redis: b.Redis, Args: args})
	job.Seeds = []string{b.Addr}
	job.Verify(t)
}
