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

func startRelease(t *testing.T, commit string) (*typedTables, harness.Options) {
	old := oldRelease(t, commit)
	in := &typedTables{T: t, tier: "--korvet.storage.remote.path=file://" + t.TempDir()}
	options := harness.Options{Own: true, Binary: old, Redis: redistest.Start(t), Args: []string{in.tier, fastTicks}}
	in.broker = harness.Start(t, options)
	return in, options
}

// upgradeFor replaces the binary, and sets a topic setting that the release lacks.
func (tt *typedTables) upgradeFor(topic, name, value string) {
	tt.broker.Upgrade()

	admin := kadm.NewClient(connect(tt.T, tt.broker.Addr))
	change := []kadm.AlterConfig{{Name: name, Value: &value}}
	check(tt.T, must(admin.AlterTopicConfigs(tt.Context(), change, topic))(tt.T)[0].Err)
}

// requireRefusedBy sets the format back, so that the old release runs like a worker that was paused during the upgrade.
func (tt *typedTables) requireRefusedBy(old harness.Options, topic, mark string) {
	tt.broker.Stop()
	_, dir, _ := strings.Cut(tt.tier, "file://")
	requireMark(tt.T, dir, mark)

	old.Redis.Text("HSET", "korvet:meta", "format", "6")
	tt.broker = harness.Start(tt.T, old)
	redistest.Eventually(tt.T, "the old release refuses the table", func() bool {
		return slices.ContainsFunc(strings.Split(tt.broker.Logs(), "\n"), func(line string) bool {
			return strings.Contains(line, topic) && strings.Contains(line, anyMark)
		})
	})
}

func TestATableOfFormat6GetsAPrefixAfterTheUpgrade(t *testing.T) {
	in, old := startRelease(t, harness.Format6)
	in.create("levels", "remote.storage.iceberg.value.format=json")
	in.produce("levels", "a", []byte(`{"value":1}`))
	in.awaitRows("levels", "value_value=int(1)")

	in.upgradeFor("levels", topicconfig.ColumnPrefixName, "k_")
	in.produce("levels", "b", []byte(`{"value":2}`))
	in.awaitRows("levels", "value=int(1); value=int(2)")

	in.requireRefusedBy(old, "levels", "needs-format-7-prefix")
}
