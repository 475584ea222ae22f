package upgrade

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

// anyMark begins each mark of a table. An old release names the first that it does not know, in no fixed order.
const anyMark = "korvet.epochs.needs-format-"

// requireMark checks that a table in a folder has had a mark.
func requireMark(t *testing.T, dir, mark string) {
	t.Helper()
	hasMark := func(file string) bool {
		text, _ := os.ReadFile(file) // A cleanup may have removed it.
		return strings.Contains(string(text), "korvet.epochs."+mark)
	}
	if !slices.ContainsFunc(must(filepath.Glob(dir+"/*/*/metadata/*.metadata.json"))(t), hasMark) {
		t.Errorf("no table has the mark %s", mark)
	}
}

// The format number in Redis is set back, so that the old release runs like a worker that was paused during the upgrade.
func TestFormat2RefusesATableWithNestedPaths(t *testing.T) {
	old, dir := oldRelease(t, harness.Format2), t.TempDir()
	args := []string{"--korvet.storage.remote.path=file://" + dir, secondTicks}
	b := harness.Start(t, harness.Options{Own: true, Args: args})
	job := &harness.Job{Seeds: []string{b.Addr}, Topic: "users", Partitions: 1}
	// Without a retention, the table would keep its rows, which needs a later format too.
	job.Create(t, strings.Fields(coldSettings+" retention.ms=3600000 remote.storage.iceberg.columns=user.id:long")...)
	produce := func(b *harness.Broker, id int) {
		r := &kgo.Record{Topic: job.Topic, Value: fmt.Appendf(nil, `{"user":{"id":%d}}`, id)}
		must(connect(t, b.Addr).ProduceSync(t.Context(), r).First())(t)
	}
	dataFiles := func() []string { return must(filepath.Glob(dir + "/*/*/data/*/*.parquet"))(t) }
	produce(b, 1)
	awaitCold(t, kadm.NewClient(connect(t, b.Addr)), 1, job.Topic)
	b.Stop()
	requireMark(t, dir, "needs-format-3")
	before := dataFiles()

	b.Redis.Text("HSET", "korvet:meta", "format", "2")
	b = harness.Start(t, harness.Options{Own: true, Binary: old, Redis: b.Redis, Args: args})
	produce(b, 2)
	redistest.Eventually(t, "the old release refuses to copy", func() bool {
		return slices.ContainsFunc(strings.Split(b.Logs(), "\n"), func(line string) bool {
			return strings.Contains(line, "cannot copy") && strings.Contains(line, anyMark)
		})
	})
	b.Stop()
	if after := dataFiles(); len(before) == 0 || !slices.Equal(after, before) {
		t.Errorf("the data files were %v and are %v", before, after)
	}

	b.Redis.Text("HSET", "korvet:meta", "format", "3")
	b.Upgrade()
	awaitCold(t, kadm.NewClient(connect(t, b.Addr)), 2, job.Topic)
}
