package upgrade

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

// The format number in Redis is set back, so that a release runs like a worker that was paused during the upgrade.
// Without its mark in Redis, as after a failover, the table has to stop it alone.
func TestFormat4DropsNoHistory(t *testing.T) {
	old := oldRelease(t, harness.Format4)
	dir := t.TempDir()
	tier := "--korvet.storage.remote.path=file://" + dir
	args := []string{tier, fastTicks, "--korvet.storage.worker.lease-duration=5s"}
	b := harness.Start(t, harness.Options{Own: true, Args: args})
	job := &harness.Job{Seeds: []string{b.Addr}, Topic: "years", Partitions: 1, Value: order}
	job.Create(t, "remote.storage.enable=true", "storage.layout=record", "retention.ms=500",
		topicconfig.TableRetention+"=-1")
	job.Produce(t, 1000)
	const registry, epochs = "korvet:storage:segments:{korvet:storage:local:years:0}",
		"korvet:storage:epochs:{korvet:storage:local:years:0}"
	redistest.Eventually(t, "the records expire", func() bool {
		time.Sleep(50 * time.Millisecond)
		return b.Redis.Text("EVAL", "return redis.call('HGET', KEYS[1], 'start') or '0'", "1", registry) != "0"
	})
	b.Stop()
	objects := func() []string {
		return slices.Concat(must(filepath.Glob(dir+"/*/*/metadata/*"))(t), must(filepath.Glob(dir+"/*/*/data/*/*"))(t))
	}
	before := objects()

	b.Redis.Do("HSET", "korvet:meta", "format", "4")
	for _, refusal := range []string{"table-history", "needs-format-5"} {
		worker := harness.Start(t, harness.Options{Own: true, Binary: old, Redis: b.Redis, Args: args})
		redistest.Eventually(t, "the release stops at "+refusal, func() bool {
			time.Sleep(50 * time.Millisecond)
			return strings.Contains(worker.Logs(), refusal)
		})
		worker.Stop()
		b.Redis.Do("HDEL", epochs, "table-history")
	}
	b.Redis.Do("FLUSHALL")
	backups := must(filepath.Glob(dir + "/*/_backup"))(t)
	for _, folder := range backups { // a backup has the format too
		check(t, os.RemoveAll(folder))
	}
	out, err := run(t, old, "recover", tier, "--redis-uri", b.Redis.URI())
	if err == nil || !strings.Contains(out, "needs-format-5") {
		t.Errorf("the release's recover: %v\n%s", err, out)
	}
	if after := objects(); len(before) == 0 || !slices.Equal(after, before) {
		t.Errorf("the table had %v and has %v", before, after)
	}

	harness.Command(t, "recover", tier, "--redis-uri", b.Redis.URI())
	described := harness.Command(t, "tables", "describe", job.Topic, tier, "--redis-uri", b.Redis.URI())
	if want := fmt.Sprintf("history: about %d rows", job.Records); !strings.Contains(described, want) {
		t.Errorf("tables describe lacks %q: %s", want, described)
	}
}
