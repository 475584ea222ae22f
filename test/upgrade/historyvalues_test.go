package upgrade

import (
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

func TestAHistoryOfFormat6LosesItsValuesAfterTheUpgrade(t *testing.T) {
	in, old := startRelease(t, harness.Format6)
	awaitDescribed := func(text string) {
		redistest.Eventually(t, text, func() bool {
			redis := "redis://" + in.broker.RedisAddr
			return strings.Contains(harness.Command(t, "tables", "describe", "levels", "--redis-uri", redis, in.tier), text)
		})
	}

	in.create("levels", "remote.storage.iceberg.value.format=json retention.ms=2000 "+topicconfig.TableRetention+"=-1")
	in.produce("levels", "a", []byte(`{"level":1}`))
	in.awaitRows("levels", "level=int(1)")
	awaitDescribed("have left the log")

	in.upgradeFor("levels", topicconfig.HistoryValues, topicconfig.DropValues)
	awaitDescribed("1 dropped")
	in.awaitRows("levels", "level=int(1)")

	in.requireRefusedBy(old, "levels", "needs-format-7-values")
}
