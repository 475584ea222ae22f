package measure

import (
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/pressure"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

func TestPinFollowsFromSettingsTransactionsAndFailures(t *testing.T) {
	id, now := uuid.New(), time.Now()
	open := func(name string, partition int32, age time.Duration) Transaction {
		includes := func(topic uuid.UUID, p int32) bool { return topic == id && p == partition }
		return Transaction{ID: name, Began: now.Add(-age), Includes: includes}
	}
	stalled := []Transaction{open("old", 0, time.Minute), open("older", 0, time.Hour)}
	harmless := []Transaction{open("young", 0, time.Second), open("on another shard", 1, time.Hour)}
	tiered := topicconfig.Effective{RemoteStorage: true, RetentionBytes: -1}
	notCopied := topicconfig.Effective{RemoteStorage: true, RemoteCopyDisable: true, RetentionBytes: -1}
	for name, c := range map[string]struct {
		config  topicconfig.Effective
		copied  int64
		open    []Transaction
		failure string
		want    pressure.Pin
	}{
		"tiered":                 {config: tiered, open: harmless, want: pressure.PinCopy},
		"tiered and copied":      {config: tiered, copied: 90, want: pressure.PinRetention},
		"tiered, transaction":    {config: tiered, open: stalled, want: pressure.PinTransaction},
		"tiered, failing":        {config: tiered, open: stalled, failure: "denied", want: pressure.PinStore},
		"compacted":              {config: topicconfig.Effective{Compact: true}, want: pressure.PinCompaction},
		"compacted, transaction": {config: topicconfig.Effective{Compact: true}, open: stalled, want: pressure.PinTransaction},
		"untiered":               {config: topicconfig.Effective{RetentionBytes: -1}, open: stalled, want: pressure.PinNoTier},
		"untiered and bounded":   {config: topicconfig.Effective{RetentionBytes: 1 << 30}, want: pressure.PinRetention},
		"copying is off":         {config: notCopied, want: pressure.PinNoTier},
	} {
		topic := &metadata.Topic{ID: id, Config: c.config}
		f := footprint{Footprint: redisstream.Footprint{Bytes: 100, Copied: c.copied}, topic: topic, partitions: []int32{0}}
		got := f.explain(c.open, c.failure, now)
		if got.Pin != c.want || (got.TransactionalID == "older") != (c.want == pressure.PinTransaction) || got.Error != c.failure {
			t.Errorf("%s: %+v, want %s", name, got, c.want)
		}
	}
}
