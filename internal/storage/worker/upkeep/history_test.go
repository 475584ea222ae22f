package upkeep_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/objstore/storetest"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/remote"
	"github.com/korvet-io/korvet/internal/storage/worker/tiertest"
	"github.com/korvet-io/korvet/internal/storage/worker/upkeep"
	"github.com/korvet-io/korvet/internal/storage/worker/workertest"
)

const tableRetention = topicconfig.TableRetention

// forever returns the settings of a log of two hours whose table has no limit.
func forever() map[string]string {
	return map[string]string{"retention.ms": workertest.Hours(2), tableRetention: "-1"}
}

// configure changes a setting of the rig's topic. An empty value removes it.
func (r *rig) configure(name, value string) {
	topic := r.part.Topic
	topic.Configs = maps.Clone(topic.Configs)
	topic.Configs[name] = value
	if value == "" {
		delete(topic.Configs, name)
	}
	topic.Config = r.Schema.Effective(topic.Name, topic.Configs)
	topic.Version++
}

// addAged appends a sealed segment of 100 records for each age in hours.
func (r *rig) addAged(hours ...int) {
	for _, age := range hours {
		r.part.AddSealed(100, time.Duration(age)*time.Hour, 10)
	}
}

// trimTo acts as DeleteRecords.
func (r *rig) trimTo(offset int64) {
	r.Helper()
	if _, err := r.LocalStore.Trim(r.Context(), r.part.Keys, fmt.Sprintf("%x", r.part.Topic.ID[:]), offset); err != nil {
		r.Fatal(err)
	}
}

// expectStarts checks where the partition begins for queries and for consumers, and that the table has stored both.
func (r *rig) expectStarts(table, log int64) {
	r.Helper()
	r.expectRows(r.part, table, r.part.Status().TieredEnd)
	s, _ := r.files()
	if got := r.part.Status().LogStart; got != log || s.Starts[0] != log || s.TableStart(0) != table {
		r.Fatalf("the log starts at %d; stored are %d and %d for the table, want %d and %d",
			got, s.Starts[0], s.TableStart(0), log, table)
	}
}

func TestTableRetentionIsSetRaisedLoweredAndEnded(t *testing.T) {
	t.Parallel()
	r := newRig(t, map[string]string{"retention.ms": workertest.Hours(55)})
	r.settings.NoMerge = true
	for _, age := range []int{60, 50, 40, 30, 20, 10, 1} {
		r.addAged(age)
		r.ticks(1)
	}
	r.ticks(2)
	r.expectRows(r.part, 100, 700)
	for _, step := range []struct {
		logHours int
		table    string
		want     [2]int64
	}{
		{35, workertest.Hours(45), [2]int64{200, 300}},
		{2, "-1", [2]int64{200, 600}},
		{2, workertest.Hours(25), [2]int64{400, 600}},
		{100, workertest.Hours(100), [2]int64{400, 600}}, // neither rows nor records return
		{2, "-2", [2]int64{600, 600}},
		{0, "-1", [2]int64{600, 700}},
	} {
		r.configure("retention.ms", workertest.Hours(step.logHours))
		r.configure(tableRetention, step.table)
		r.ticks(3)
		r.expectStarts(step.want[0], step.want[1])
	}
	r.part.Expect(700, -1)
	if r.Count("deleted a table's history") != 1 {
		t.Errorf("logged:\n%s", r.Logged)
	}
}

func TestHistoryGetsNewAndWiderColumns(t *testing.T) {
	r := newNestedRig(t, map[string]string{"retention.ms": "1", tableRetention: "-1"})
	r.addHistory() // raw values
	r.configure(valueFormat, "schema")
	r.maintain()
	r.expectCells()
	r.version = 1
	r.addHistory()
	r.expectCells()
	r.expectStarts(0, 10)
}

func TestRowsStayWhileTheLogHasThem(t *testing.T) {
	t.Parallel()
	r := newRig(t, map[string]string{"retention.ms": workertest.Hours(25), tableRetention: workertest.Hours(2)})
	r.addAged(30, 20, 10)
	r.ticks(3)
	r.expectRows(r.part, 100, 300)
}

func TestExpiredRecordsWaitForTheirCopy(t *testing.T) {
	t.Parallel()
	r := newRig(t, forever())
	r.addAged(9)
	r.part.Add(100, 8*time.Hour, 10) // in the open segment, which no setting would seal
	r.part.Add(50, time.Minute, 10)
	r.Store.Limit(0, storetest.Before, nil)
	for range 3 {
		_ = r.Work(r.Context()) // the copies fail
	}
	r.part.Expect(0, 0, 100, -1)
	r.Store.Limit(tiertest.Never, storetest.Before, nil)
	r.restart()
	r.ticks(3)
	r.expectStarts(0, 200)
	r.Holds(r.part, 0, 250)
}

func TestRecordsThatTheTableWillNotGetExpireWithAWarning(t *testing.T) {
	t.Parallel()
	for reason, setting := range map[string][2]string{
		"older than the table's retention": {tableRetention, workertest.Hours(3)},
		"remote.log.copy.disable is true":  {"remote.log.copy.disable", "true"},
	} {
		r := newRig(t, forever())
		r.configure(setting[0], setting[1])
		r.addAged(9, 1)
		r.ticks(3)
		if start := r.part.Status().LogStart; start != 100 || r.Count(reason) != 1 {
			t.Errorf("the log starts at %d; logged:\n%s", start, r.Logged)
		}
	}
}

// With copying turned off, the log start moves in Redis before the table has learnt of the setting.
func TestAReadOnlyTableBecomesHistory(t *testing.T) {
	t.Parallel()
	r := newRig(t, map[string]string{"retention.ms": "-1"})
	r.addAged(9, 8)
	r.ticks(3)
	r.configure("remote.log.copy.disable", "true")
	r.addAged(7)
	r.Do("HSET", r.part.Keys.Segments, "start", "30") // DeleteRecords of a version that does not record its offset

	r.configure("retention.ms", workertest.Hours(2))
	r.configure(tableRetention, "-1")
	r.ticks(3)

	r.expectRows(r.part, 30, 200)
	if start := r.part.Status().LogStart; start != 300 {
		t.Errorf("the log starts at %d", start)
	}
}

func TestRetentionBySizeCountsOnlyTheLogAndLosesNoRow(t *testing.T) {
	t.Parallel()
	r := newRig(t, map[string]string{"retention.ms": "-1", "retention.bytes": "1", tableRetention: "-1"})
	r.addAged(5, 4, 3) // far above the limit before the first copy
	r.ticks(3)
	r.Holds(r.part, 0, 300)
	if start := r.part.Status().LogStart; start < 200 {
		t.Fatalf("the log starts at %d", start)
	}
	r.configure("retention.bytes", "-1")
	r.copySegments(4, 100)
	r.ticks(1)
	files, _ := r.Files(r.part)
	r.configure("retention.bytes", fmt.Sprint(files[len(files)-1].Bytes+files[len(files)-2].Bytes))
	r.ticks(2)
	r.expectStarts(0, 500)
}

func TestRetentionBySizeDoesNotKeepHistoryInSmallFiles(t *testing.T) {
	t.Parallel()
	r := newRig(t, map[string]string{"retention.ms": "-1", tableRetention: "-1"})
	r.settings.Merge.TargetBytes = 1 << 20
	r.copySegments(7, 100)
	r.ticks(1)
	files, _ := r.Files(r.part)
	r.configure("retention.bytes", fmt.Sprint(files[5].Bytes+files[6].Bytes))
	r.now = r.now.Add(time.Hour)
	r.ticks(2)
	r.expectStarts(0, 500)
	if files, _ = r.Files(r.part); len(files) != 3 || files[0].Rows != 500 {
		t.Errorf("the files are %+v", files)
	}
}

func TestDeleteRecordsRemovesHistoryForGood(t *testing.T) {
	t.Parallel()
	r := newRig(t, forever())
	r.addAged(9, 8, 7, 1)
	r.ticks(3)
	r.expectStarts(0, 300)
	r.trimTo(130)
	r.ticks(1)
	r.expectStarts(130, 300)
	r.trimTo(350)
	r.ticks(1)
	r.expectStarts(350, 350)
	r.Do("HDEL", r.part.Keys.Segments, "start", "trimmed") // as in a failover
	r.restart()
	r.ticks(2)
	r.expectStarts(350, 350)
}

func TestEnginesDeleteHistoryAndMergesKeepTheRest(t *testing.T) {
	t.Parallel()
	r := newRig(t, forever())
	for age := 9; age > 4; age-- {
		r.addAged(age)
		r.ticks(1)
	}
	r.ticks(2)
	files, _ := r.Files(r.part)
	r.deletePosition(files[1], 7)
	r.now = r.now.Add(time.Hour)
	r.ticks(2)
	s, all := r.files()
	want := slices.Delete(span(0, 500), 107, 108)
	if got := r.offsets(all.Data[0]); len(all.Data[0]) != 1 || len(all.Deletes) != 0 || !slices.Equal(got, want) {
		t.Errorf("%d rows in %+v", len(got), all.Data[0])
	}
	if s.LogStart(0, all.Data[0]) != 500 {
		t.Errorf("a recovered log would start at %d", s.LogStart(0, all.Data[0]))
	}
}

func TestSettingsThatRedisHasForgottenDropNoHistory(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		version   int64 // the table has version 1
		unchecked *metadata.Unchecked
		logged    string
	}{
		"unchanged since":                  {0, nil, "and Redis only version 0"},
		"changed while the store was down": {2, &metadata.Unchecked{Base: 0}, "and Redis only version 0"},
		"changed before the next tick":     {1, nil, "which Redis has forgotten: set it again"},
		"changed twice":                    {2, nil, "which Redis has forgotten: set it again"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, map[string]string{"retention.ms": workertest.Hours(2)})
			rewound := *r.part.Topic
			rewound.Version = c.version
			rewound.Unchecked = c.unchecked
			r.configure(tableRetention, "-1")
			r.addAged(9, 1)
			r.ticks(3)

			*r.part.Topic = rewound
			r.Tick()
			r.Tick()

			r.expectStarts(0, 100)
			if r.Count(c.logged) != 1 {
				t.Errorf("logged:\n%s", r.Logged)
			}
		})
	}
}

func TestForgottenSettingsAreRestoredBeforeTheLogs(t *testing.T) {
	t.Parallel()
	r := newRig(t, map[string]string{"retention.ms": workertest.Hours(2)})
	rewound := *r.part.Topic
	r.configure(tableRetention, "-1")
	r.addAged(9)
	r.ticks(3)

	asked := false
	m := r.Storage.Maintainer.(*upkeep.Maintainer)
	m.RestoreSettings = func() { asked = true }
	m.Maintain(t.Context(), []upkeep.Job{{Topic: &rewound}})
	m.Wait()

	if !asked {
		t.Errorf("the settings were not asked for; logged:\n%s", r.Logged)
	}
}

func TestReadsWithAnOutdatedLogStartGetNoHistory(t *testing.T) {
	t.Parallel()
	r := newRig(t, forever())
	r.addAged(9, 1)
	r.ticks(3)
	reader := remote.NewReader(tiertest.Tier(r, r.Root, r.Tables, r.Plain), remote.NewReaderSettings(config.Defaults()), nil)
	ref := partition.Ref{Topic: "t", ID: r.part.Topic.ID}
	all := partition.RemoteRead{End: 200}
	if found, err := reader.SeekTime(t.Context(), ref, 0, all); err != nil || found.Offset != 100 {
		t.Errorf("a search by time finds %+v, %v", found, err)
	}
	if found, err := reader.MaxTimestamp(t.Context(), ref, all); err != nil || found.Offset != 100 {
		t.Errorf("the largest timestamp is at %+v, %v", found, err)
	}
	if next, err := reader.Read(t.Context(), ref, all, nil); err == nil {
		t.Errorf("a read gets to offset %d", next)
	}
}

// Wherever a worker crashes between sealing, copying, storing the starts and dropping, every record is in the log or in
// the table, and the table knows of every expiry.
func TestCrashDuringExpiryLosesNoHistory(t *testing.T) {
	t.Parallel()
	tiertest.OnEachStore(t, func(t *testing.T, c *tiertest.Rig) {
		number := 0
		try := func(commands, operations int, how storetest.How) (died bool) {
			number++
			p := c.Tiered(fmt.Sprintf("h%d", number), forever())
			c.Topics.List = c.Topics.List[len(c.Topics.List)-1:]
			p.AddSealed(40, 5*time.Hour, 50)
			p.Add(40, 4*time.Hour, 50)
			p.Add(40, time.Hour, 50)
			if _, err := c.LocalStore.Trim(t.Context(), p.Keys, fmt.Sprintf("%x", p.Topic.ID[:]), 10); err != nil {
				t.Fatal(err)
			}
			m := c.NewCrashingWorker(commands, operations, how)
			m.Storage.Maintainer = newMaintainer(c, m.Store, m.LocalStore)
			died = m.RunTicks(c, 4)
			if start := p.Status().LogStart; start > 10 {
				c.Holds(p, 10, 120)
				if _, s := c.Files(p); s.Starts[0] != start {
					t.Fatalf("the log starts at %d, and the table has stored %d", start, s.Starts[0])
				}
			}
			c.Storage = c.Worker("1/next")
			c.Storage.Gone = func(string) bool { return true }
			c.Storage.Copier, c.Storage.Maintainer = c.Copier(c.LocalStore), newMaintainer(c, c.Plain, c.LocalStore)
			for range 4 {
				c.Tick()
			}
			c.Holds(p, 10, 120)
			p.ExpectOffsets(80, 80, 120)
			return died
		}
		points := tiertest.CrashPoints{Every: 9, Least: 12}
		tiertest.AtEachCrash(t, points, points, try)
	})
}
