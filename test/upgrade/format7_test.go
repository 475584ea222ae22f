package upgrade

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

func TestFormat7OpensWhole(t *testing.T) { requireOpensWhole(t, harness.Format7, 7) }

// writePrefixed fills a table in which a field has the name of one of Kafka's columns.
func (in *installation) writePrefixed() func() {
	in.create("gauges", "local.retention.ms=1 remote.storage.iceberg.value.format=json "+topicconfig.ColumnPrefixName+"=k_")
	in.produce("gauges", "a", []byte(`{"value":1}`))
	in.cold["gauges"] = 1

	return func() {
		in.produce("gauges", "b", []byte(`{"value":2}`))
		in.awaitRows("gauges", "value=int(1); value=int(2)")
	}
}

// writeDroppedValues leaves a row that has lost its raw value.
func (in *installation) writeDroppedValues() func() {
	in.create("levels", "remote.storage.iceberg.value.format=json retention.ms=2000 "+topicconfig.TableRetention+"=-1")
	in.produce("levels", "a", []byte(`{"level":1}`))
	in.dropValue("levels")

	return func() {
		in.produce("levels", "b", []byte(`{"level":2}`))
		in.awaitRows("levels", "level=int(1); level=int(2)")
	}
}

// dropValue waits until a topic's only record has expired, and has the release drop the raw value of its row.
func (in *installation) dropValue(topic string) {
	awaitDescribed := func(text string) {
		redistest.Eventually(in.T, text, func() bool {
			out, _ := run(in.T, in.release, "tables", "describe", topic, in.tier, "--redis-uri", in.broker.Redis.URI())
			return strings.Contains(out, text)
		})
	}
	awaitDescribed("have left the log")

	// A change of the setting is applied at once, whereas rows that expire later wait for the next merge.
	drop := []kadm.AlterConfig{{Name: topicconfig.HistoryValues, Value: new(topicconfig.DropValues)}}
	check(in.T, must(in.admin.AlterTopicConfigs(in.Context(), drop, topic))(in.T)[0].Err)
	awaitDescribed("1 dropped")
}

// writeStreamsGroup has a member join a streams group.
func (in *installation) writeStreamsGroup() func() {
	in.job("lines").Create(in.T)
	redistest.Eventually(in.T, "a member joins", func() bool {
		return in.broker.StreamsHeartbeat(in.T, "app", "lines", 0).ErrorCode == 0
	})

	return func() {
		if out := harness.Command(in.T, "groups", "describe", "app", "-b", in.broker.Addr); !strings.Contains(out, "thread") {
			in.Errorf("the streams group has lost its member: %s", out)
		}
		if resp := in.broker.StreamsHeartbeat(in.T, "app", "lines", 0); resp.ErrorCode != 0 {
			in.Errorf("join after the upgrade: %+v", resp)
		}
	}
}
