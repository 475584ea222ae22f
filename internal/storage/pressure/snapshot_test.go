package pressure

import (
	"log/slog"
	"strings"
	"testing"
	"time"
)

func TestSummaryIsOneLineAndTheAnonymousOneNamesNothing(t *testing.T) {
	r := Snapshot{Usage: Usage{Used: 200 << 20}, Topics: []Topic{
		{Name: "orders", Bytes: 100 << 20, Pin: PinTransaction, TransactionalID: "job\nok",
			Age: time.Minute, Timeout: time.Hour},
		{Name: "clicks", Bytes: 30 << 20, Pin: PinStore, Error: "put s3://bucket: denied"},
		{Name: "tiny", Bytes: 1 << 20, Pin: PinNoTier},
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

func TestFullRedisIsLoggedOnceAMinuteAndSoonAfterItsCauseChanges(t *testing.T) {
	var text strings.Builder
	log := &snapshotLog{Logger: slog.New(slog.NewTextHandler(&text, nil))}
	now := time.Unix(1_700_000_000, 0)
	for i, step := range []struct {
		after time.Duration
		used  int64
		pin   Pin
		lines int
	}{
		{0, 800, PinCopy, 0},
		{0, 910, PinCopy, 1},
		{time.Second, 910, PinStore, 1},
		{4 * time.Second, 910, PinStore, 2},
		{59 * time.Second, 910, PinStore, 2},
		{time.Second, 910, PinStore, 3},
	} {
		now = now.Add(step.after)
		log.add(now, &Snapshot{
			Usage:  Usage{Used: step.used, Limit: 1000},
			Topics: []Topic{{Name: "t", Bytes: 790, Pin: step.pin}},
		}, false)
		if got := strings.Count(text.String(), "topic t holds 790 B"); got != step.lines {
			t.Errorf("step %d: %d lines, want %d", i, got, step.lines)
		}
	}
}

func TestAFullShardPublishesItsSnapshotUntilItHasRoom(t *testing.T) {
	simulate(t, 1, map[string]Topic{"t": {Bytes: 235 * mib}}, func(w *world) {
		shards := w.brokers[0]
		time.Sleep(2 * idleMeasureInterval)
		full := shards.FullSnapshots()
		if len(full) != 1 || full[0].Shard != "full" || full[0].ByName()["t"].Bytes != 235*mib {
			w.t.Fatalf("the full shards are %+v", full)
		}
		if s := shards.Snapshot("empty"); s != nil {
			w.t.Errorf("a shard with room was measured: %+v", s)
		}
		w.add("t", -200*mib)
		time.Sleep(2 * idleMeasureInterval)
		if full := shards.FullSnapshots(); len(full) > 0 {
			w.t.Errorf("after memory was freed, the full shards are %+v", full)
		}
		measured, err := shards.Measure(w.t.Context(), "full")
		if err != nil || measured.Used != 35*mib || shards.Snapshot("full") != measured {
			w.t.Errorf("measured %+v and published %+v: %v", measured, shards.Snapshot("full"), err)
		}
	})
}
