package metadata

import (
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func TestAReloadDecodesOnlyTheTopicsThatHaveChanged(t *testing.T) {
	redis := redistest.Start(t)
	writer, reader := open(t, redis, options(t, 1)), open(t, redis, options(t, 2))
	reloaded := func(name string) *Topic {
		t.Helper()
		if err := reader.Heartbeat(t.Context()); err != nil {
			t.Fatal(err)
		}
		return reader.Topics.cache.snapshot().byName[name]
	}

	if _, err := writer.Topics.Create(t.Context(), "plain", 1, nil); err != nil {
		t.Fatal(err)
	}
	growing := create(t, writer, "growing")
	plain := reloaded("plain")

	if _, err := writer.Topics.Alter(t.Context(), growing, 7, growing.Configs); err != nil {
		t.Fatal(err)
	}
	if got := reloaded("growing").Partitions; got != 7 {
		t.Errorf("the altered topic has %d partitions", got)
	}
	if reloaded("plain") != plain {
		t.Error("an unchanged topic was decoded again")
	}

	// Its entry stays the same, but its effective settings do not.
	alterConfig(t, writer, BrokerConfigs, AllBrokers, set("log.retention.ms", "77"))
	reloaded("plain")
	create(t, writer, "later")
	if got := reloaded("plain").Config.RetentionMs; got != 77 {
		t.Errorf("a reload has brought back a retention of %d ms", got)
	}
}
