package recovery

import (
	"log/slog"
	"slices"
	"testing"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/coordinator/groupcoord"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
	"github.com/korvet-io/korvet/internal/share/delivery"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/remote"
)

func (w *fixture) expectCommits(want ...int64) {
	w.Helper()
	committed, _, err := w.target.groups().Committed(w.Context(), "g")
	var got []int64
	for _, o := range recoveryfile.GroupOf("g", committed).Offsets {
		got = append(got, o.Offset)
	}
	if err != nil || !slices.Equal(got, want) {
		w.Errorf("commits %v, %v; want %v", got, err, want)
	}
}

// Partition 0 begins with two offsets that have no row. Partition 1 was trimmed after the recovery file was written.
func TestRecoveryLeavesNoGroupBelowTheLogStart(t *testing.T) {
	w := newFixture(t)
	w.table("t", earlier, 2, iceberg.Properties{tables.StartProperty + "1": "20"}, run{0, 2, 50}, run{1, 0, 50})
	window := delivery.New(0).Encode(delivery.NoLeaderEpoch)
	w.backUp(0, recoveryfile.Content{
		Topics: []recoveryfile.Topic{{
			Name: "t", ID: earlier, Configs: map[string]string{"remote.storage.enable": "true"},
			Logs: []recoveryfile.Bounds{{End: 50}, {End: 50}},
		}},
		Groups: []recoveryfile.Group{
			{Name: "g", Offsets: []recoveryfile.Offset{{TopicID: earlier}, {TopicID: earlier, Partition: 1, Offset: 7}}},
			{Name: "s", Shares: []recoveryfile.Share{{TopicID: earlier, Partition: 1, State: window}}},
		},
	})

	w.recover()
	w.expectCommits(0, 20)
	share := w.target.shares().Read(t.Context(), "s", []partition.Ref{{Topic: "t", ID: earlier, Partition: 1}})
	got := []int64{w.status("t", 0).LogStart, w.status("t", 1).LogStart, share[0].Start()}
	if want := []int64{0, 20, 20}; !slices.Equal(got, want) {
		t.Errorf("the starts of the logs and the share group are %v, want %v", got, want)
	}
}

// The restore of a topic builds on these logs. Partition 0 begins with two offsets that have no row.
func TestATablesLogsDoNotStartAtTheirFirstRows(t *testing.T) {
	w := newFixture(t)
	location := w.table("t", earlier, 2, iceberg.Properties{tables.StartProperty + "1": "20"}, run{0, 2, 50}, run{1, 0, 50})

	logs, err := TableLogs(t.Context(), remote.DiscoverAt(t.Context(), w.source.Settings, w.source.Store, location))
	if err != nil || logs[0].Start != 0 || logs[1].Start != 20 {
		t.Errorf("the logs are %+v, %v; want the starts 0 and 20", logs, err)
	}
}

// Redis has the recovery file's commit of partition 0, and none of partition 1.
func TestARewindLeavesNoGroupBelowTheLogStart(t *testing.T) {
	w := newFixture(t)
	w.redis.Do("HSET", commitsKey, ":writers", "100000", "t:0", "5 -1 150 0 "+earlier.String())
	saved := recoveryfile.Group{Name: "g", Writers: groupcoord.Writers{100_000}, Offsets: []recoveryfile.Offset{
		{TopicID: earlier, Offset: 5, CommitMs: 150}, {TopicID: earlier, Partition: 1, Offset: 7, CommitMs: 900},
	}}
	topics := survivingTopic()
	topics[earlier].Logs = []Log{{Start: 10, End: 50}, {Start: 20, End: 50}}

	a := &attempt{CatchUp: &CatchUp{Target: w.target, Log: slog.New(slog.DiscardHandler)}, saved: &recoveryfile.State{}}
	if err := a.restoreGroup(t.Context(), a.groups(), &saved, topics); err != nil {
		t.Fatal(err)
	}
	w.expectCommits(10, 20)
}
