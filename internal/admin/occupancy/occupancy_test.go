package occupancy

import (
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/coordinator/txn"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/pressure"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

func TestPinFollowsFromSettingsTransactionsAndFailures(t *testing.T) {
	id, now := uuid.New(), time.Now()
	open := func(partition int32, age time.Duration) txn.State {
		s := txn.State{StartMs: now.Add(-age).UnixMilli()}
		s.Participants.AddPartition(id, partition)
		return s
	}
	stalled := map[string]txn.State{"old": open(0, time.Minute), "older": open(0, time.Hour)}
	harmless := map[string]txn.State{"young": open(0, time.Second), "on another shard": open(1, time.Hour)}
	tiered := topicconfig.Effective{RemoteStorage: true, RetentionBytes: -1}
	notCopied := topicconfig.Effective{RemoteStorage: true, RemoteCopyDisable: true, RetentionBytes: -1}
	for name, c := range map[string]struct {
		config  topicconfig.Effective
		copied  int64
		open    map[string]txn.State
		failure string
		want    Pin
	}{
		"tiered":                 {config: tiered, open: harmless, want: Copy},
		"tiered and copied":      {config: tiered, copied: 90, want: Retention},
		"tiered, transaction":    {config: tiered, open: stalled, want: Transaction},
		"tiered, failing":        {config: tiered, open: stalled, failure: "denied", want: Store},
		"compacted":              {config: topicconfig.Effective{Compact: true}, want: Compaction},
		"compacted, transaction": {config: topicconfig.Effective{Compact: true}, open: stalled, want: Transaction},
		"untiered":               {config: topicconfig.Effective{RetentionBytes: -1}, open: stalled, want: NoTier},
		"untiered and bounded":   {config: topicconfig.Effective{RetentionBytes: 1 << 30}, want: Retention},
		"copying is off":         {config: notCopied, want: NoTier},
	} {
		topic := &metadata.Topic{ID: id, Config: c.config}
		f := footprint{Footprint: redisstream.Footprint{Bytes: 100, Copied: c.copied}, topic: topic, partitions: []int32{0}}
		got := f.explain(c.open, c.failure, now)
		if got.Pin != c.want || (got.TransactionalID == "older") != (c.want == Transaction) || got.Error != c.failure {
			t.Errorf("%s: %+v, want %s", name, got, c.want)
		}
	}
}

func TestSummaryIsOneLineAndTheAnonymousOneNamesNothing(t *testing.T) {
	r := Report{Usage: pressure.Usage{Used: 200 << 20}, Topics: []Topic{
		{Name: "orders", Bytes: 100 << 20, Pin: Transaction, TransactionalID: "job\nok",
			Age: time.Minute, Timeout: time.Hour},
		{Name: "clicks", Bytes: 30 << 20, Pin: Store, Error: "put s3://bucket: denied"},
		{Name: "tiny", Bytes: 1 << 20, Pin: NoTier},
	}}
	const other = "; 69 MiB is not records: other applications' keys, korvet's state or buffers"
	want := `topic orders holds 100 MiB: an open transaction ` +
		`(transactional id "job\nok", open for 1m0s, timeout 1h0m0s); ` +
		`topic clicks holds 30 MiB: a failing object store ("put s3://bucket: denied")` + other
	if got := r.Summary(); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	want = "a topic holds 100 MiB: an open transaction; a topic holds 30 MiB: a failing object store" + other
	if got := r.AnonymousSummary(); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	if r.Topics[0].TransactionalID = strings.Repeat("x", 30_000); len(r.Summary()) > 1000 {
		t.Errorf("a long id makes a summary of %d bytes", len(r.Summary()))
	}
}
