package recovery

import (
	"maps"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

func (w *fixture) backUp(age time.Duration, content recoveryfile.Content) {
	w.Helper()
	s := &recoveryfile.State{ClusterID: "cluster", Number: 1, Time: time.UnixMilli(appended).Add(-age), Content: content}
	if _, err := w.source.Archive().Write(w.Context(), s); err != nil {
		w.Fatal(err)
	}
}

func TestRecoveryRestoresTheBackupWhereverItIsInterrupted(t *testing.T) {
	w := newFixture(t)
	w.table("tiered", earlier, 2, nil, run{0, 0, 50}, run{1, 0, 5})
	configs := map[string]string{"remote.storage.enable": "true", "retention.ms": "999", "materialized.view": "true"}
	w.backUp(0, recoveryfile.Content{
		Topics: []recoveryfile.Topic{
			{
				Name: "tiered", ID: earlier, Configs: configs,
				Logs: []recoveryfile.Bounds{{Start: 10, End: 70}, {Start: 8, End: 9}},
			},
			{Name: "untiered", ID: later1, Logs: []recoveryfile.Bounds{{End: 7}}},
		},
		Hashes: map[string][]recoveryfile.Field{
			recoveryfile.ACLs: {{"acl", "1"}}, recoveryfile.Views: {{":write", "1"}, {"v", "{}"}}, "widgets": {{"a", "b"}},
		},
		Groups: []recoveryfile.Group{{
			Name: "g", Offsets: []recoveryfile.Offset{{TopicID: earlier, Offset: 60}, {TopicID: later1, Offset: 3}},
		}},
	})
	plan, _ := w.make()
	if notRestored := strings.Join(plan.NotRestored, "\n"); !strings.Contains(notRestored, "widgets") ||
		!strings.Contains(notRestored, "21 or more") {
		t.Errorf("not restored:\n%s", notRestored)
	}
	if views := plan.Hashes[1]; views.Name != recoveryfile.Views || views.Entries != 1 {
		t.Errorf("the plan has %+v, want one view", views)
	}
	for taken := range len(w.steps(plan)) {
		w.redis.Do("FLUSHALL")
		for _, step := range w.steps(plan)[:taken] {
			if err := step(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		w.recover()
		var bounds []int64
		for _, v := range []redisstream.PartitionStatus{
			w.status("tiered", 0), w.status("tiered", 1), w.status("untiered", 0),
		} {
			bounds = append(bounds, v.LogStart, redisstream.EndOffset(v.LastSeq))
		}
		committed, _, _ := w.target.groups().Committed(t.Context(), "g")
		for _, o := range recoveryfile.GroupOf("g", committed).Offsets {
			bounds = append(bounds, o.Offset)
		}
		const above = untieredGap + 7
		if want := []int64{10, 50, 8, 8, above, above, 50, above}; !reflect.DeepEqual(bounds, want) {
			t.Errorf("after %d steps: bounds and commits %v, want %v", taken, bounds, want)
		}
		found, err := w.target.Metadata.ReadState(t.Context())
		if err != nil || found.ClusterID != "cluster" || !maps.Equal(found.Topics["tiered"].Configs, configs) ||
			w.redis.Text("HGET", "korvet:acls", "acl") != "1" || w.redis.Text("HGET", "korvet:views", "v") != "{}" {
			t.Errorf("after %d steps: %+v, %v", taken, found, err)
		}
	}
}

func TestRetentionIsSuspendedUnlessItIsKnown(t *testing.T) {
	const tiered = `{"remote.storage.enable":"true"`
	for name, c := range map[string]struct {
		table     string
		backupAge time.Duration // 0: there is no backup
		want      map[string]string
	}{
		"a default without a backup":    {tiered + `}`, 0, map[string]string{"retention.ms": ""}},
		"an own value without a backup": {tiered + `,"retention.ms":"5"}`, 0, nil},
		"a current backup":              {tiered + `}`, time.Second, nil},
		"an outdated backup":            {tiered + `}`, time.Hour, map[string]string{"retention.ms": ""}},
	} {
		w := newFixture(t)
		w.table("a", later1, 1, iceberg.Properties{tables.ConfigsProperty: c.table}, run{0, 0, 9})
		if c.backupAge > 0 {
			configs := map[string]string{"remote.storage.enable": "true"}
			w.backUp(c.backupAge, recoveryfile.Content{Topics: []recoveryfile.Topic{{
				Name: "a", ID: later1, Configs: configs, Logs: []recoveryfile.Bounds{{}},
			}}})
		}
		plan := w.recover()
		found, err := w.target.Metadata.ReadState(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		got := found.Topics["a"].Configs["retention.ms"]
		if !maps.Equal(plan.Topics[0].Suspended, c.want) || (got == "-1") != (c.want != nil) {
			t.Errorf("%s: suspended %v, retention.ms %q; want %v", name, plan.Topics[0].Suspended, got, c.want)
		}
	}
}

func TestAMaterializedViewsTableKeepsTheMarkerWithoutABackup(t *testing.T) {
	w := newFixture(t)
	const configs = `{"remote.storage.enable":"true","materialized.view":"true"}`
	w.table("totals", later1, 1, iceberg.Properties{tables.ConfigsProperty: configs}, run{0, 0, 9})
	w.recover()

	found, err := w.target.Metadata.ReadState(t.Context())
	if err != nil || found.Topics["totals"].Configs["materialized.view"] != "true" {
		t.Errorf("%+v, %v", found, err)
	}
}

func TestTheHigherVersionOfATopicWinsWhateverTheTimes(t *testing.T) {
	for version, want := range map[int64]string{1: "table", 3: "backup"} {
		for _, skew := range []int64{-1000, 1000} {
			topic := Topic{Configs: map[string]string{"from": "table"}, UpdatedMs: appended + skew, version: 2}
			saved := recoveryfile.Topic{Configs: map[string]string{"from": "backup"}, Version: version}
			topic.merge(saved, &Backup{Time: time.UnixMilli(appended), Outdated: true})
			if got := topic.Configs["from"]; got != want {
				t.Errorf("version %d in the backup, skew %d: the settings are from the %s", version, skew, got)
			}
		}
	}
}
