package upgrade

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

func TestATableOfFormat6GetsAPrefixAfterTheUpgrade(t *testing.T) {
	old := oldRelease(t, harness.Format6)
	in := &typedTables{T: t, tier: "--korvet.storage.remote.path=file://" + t.TempDir()}
	options := harness.Options{Own: true, Binary: old, Redis: redistest.Start(t), Args: []string{in.tier, fastTicks}}
	setPrefix := func() kadm.AlterConfigsResponse {
		change := []kadm.AlterConfig{{Name: topicconfig.ColumnPrefixName, Value: new("k_")}}
		return must(kadm.NewClient(connect(t, in.broker.Addr)).AlterTopicConfigs(t.Context(), change, "levels"))(t)[0]
	}

	in.broker = harness.Start(t, options)
	in.create("levels", "remote.storage.iceberg.value.format=json")
	in.produce("levels", "a", []byte(`{"value":1}`))
	in.awaitRows("levels", "value_value=int(1)")

	in.broker.Upgrade()
	if refusal := setPrefix(); !strings.Contains(refusal.ErrMessage, "korvet upgrade") {
		t.Fatalf("before korvet upgrade: %+v", refusal)
	}
	harness.Command(t, "upgrade", "--redis-uri", "redis://"+in.broker.RedisAddr)
	if err := setPrefix().Err; err != nil {
		t.Fatal(err)
	}
	in.produce("levels", "b", []byte(`{"value":2}`))
	in.awaitRows("levels", "value=int(1); value=int(2)")

	// With the format set back, the old release runs like a worker that was paused during the upgrade.
	in.broker.Stop()
	options.Redis.Text("HSET", "korvet:meta", "format", "6")
	in.broker = harness.Start(t, options)
	redistest.Eventually(t, "the old release refuses the table", func() bool {
		return slices.ContainsFunc(strings.Split(in.broker.Logs(), "\n"), func(line string) bool {
			return strings.Contains(line, "levels") && strings.Contains(line, "needs-format-7-prefix")
		})
	})
}
