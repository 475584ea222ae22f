package upkeep_test

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/commit"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/merge"
	"github.com/korvet-io/korvet/internal/storage/worker/upkeep"
	"github.com/korvet-io/korvet/internal/storage/worker/workertest"
)

func TestDeleteRecordsRemovesRowsAtTheNextTick(t *testing.T) {
	t.Parallel()
	for _, copyDisabled := range []bool{false, true} {
		r := newRig(t, map[string]string{"retention.ms": "-1"})
		other := r.AddPartition(r.part.Topic)
		other.AddSealed(100, time.Minute, 10)
		r.copySegments(2, 100)
		r.part.Topic.Config.RemoteCopyDisable, r.settings.NoMerge = copyDisabled, true
		r.deleteRecords(r.part, 130)
		r.deleteRecords(other, 100) // its end
		r.ticks(1)
		r.expectRows(r.part, 130, 200)
		r.expectRows(other, 100, 100)
		s, files := r.files()
		if s.Starts[0] != 130 || s.Starts[1] != 100 || files.Data[0][0].Rows != 70 || len(files.Deletes) != 0 {
			t.Errorf("stored starts %v, files %+v", s.Starts, files)
		}
		r.ticks(2)
		if idle, _ := r.files(); idle.Version() != s.Version() {
			t.Errorf("an idle table went from version %d to %d", s.Version(), idle.Version())
		}
	}
}

func TestFrequentDeleteRecordsDoesNotRewriteAtEveryTick(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	t.Parallel()
	r := newRig(t, map[string]string{"retention.ms": workertest.Hours(100)})
	r.copySegments(1, 5000)
	for minute := int64(1); minute <= 40; minute++ {
		r.deleteRecords(r.part, 10*minute)
		r.ticks(1)
		r.expectRows(r.part, 10*minute, 5000)
		r.now = r.now.Add(time.Minute)
	}
	if _, files := r.files(); r.done["merge"] != 2 || len(files.Deletes) != 9 || files.Trimmed(0) != 90 {
		t.Errorf("%d rewrites, %d delete files of %d rows; want 2, 9, 90",
			r.done["merge"], len(files.Deletes), files.Trimmed(0))
	}
	r.now = r.now.Add(30 * time.Minute)
	r.ticks(1)
	if _, files := r.files(); len(files.Deletes) != 0 || files.Data[0][0].Rows != 4600 {
		t.Errorf("the last trims were not rewritten: %+v", files)
	}
}

// expiring returns a rig with one file of 10 records a minute, of the last 1,000 minutes. pass expires one more minute.
func expiring(t *testing.T) (r *rig, pass func()) {
	r = newRig(t, map[string]string{"retention.ms": fmt.Sprint((1000*time.Minute + 30*time.Second).Milliseconds())})
	for age := 1000; age > 0; age-- {
		r.part.Add(10, time.Duration(age)*time.Minute, 10)
	}
	r.part.Seal()
	r.ticks(1)
	return r, func() {
		r.part.Topic.Config.RetentionMs -= time.Minute.Milliseconds()
		r.now = r.now.Add(time.Minute)
		r.ticks(1)
	}
}

func TestSteadyExpiryRewritesTwiceAnHourWithoutPositionDeletes(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	t.Parallel()
	r, pass := expiring(t)
	for range 70 {
		pass()
		files, _ := r.Files(r.part)
		if behind := (r.part.Status().LogStart - files[0].First) / 10; behind > 31 {
			t.Fatalf("the table has %d minutes of expired rows", behind)
		}
	}
	if s, _ := r.files(); r.done["merge"] != 3 || r.done["trim"] != 0 || s.Version() > 20 {
		t.Errorf("done %v in %d versions, want 3 rewrites and few commits", r.done, s.Version())
	}
}

func TestOverdueRowsDoNotWaitForARewrite(t *testing.T) {
	t.Parallel()
	r, pass := expiring(t)
	pass()
	r.part.Topic.Config.RetentionMs -= time.Hour.Milliseconds()
	pass()
	r.expectRows(r.part, r.part.Status().LogStart, 10_000)
	if r.done["merge"] != 1 || r.done["trim"] != 1 {
		t.Errorf("done %v, want one rewrite and one position delete file", r.done)
	}
}

func TestDeleteRecordsDoesNotWaitOnAnExpiringTopic(t *testing.T) {
	t.Parallel()
	r, pass := expiring(t)
	pass()
	pass()
	r.deleteRecords(r.part, 505)
	r.ticks(1)
	r.expectRows(r.part, 505, 10_000)
	if files, s := r.Files(r.part); files[0].First >= 505 || s.LogStart(0, files) != 505 {
		t.Errorf("the file begins at %d, and a recovered log at %d", files[0].First, s.LogStart(0, files))
	}
}

func TestMergesLeaveOutTrimmedRows(t *testing.T) {
	t.Parallel()
	r := newRig(t, map[string]string{"retention.ms": "-1"})
	r.copySegments(4, 100)
	for _, start := range []int64{5, 10} {
		r.deleteRecords(r.part, start)
		r.ticks(1)
	}
	r.now = r.now.Add(11 * time.Minute)
	r.ticks(1)
	r.Holds(r.part, 10, 400)
	s, files := r.files()
	if history := s.Snapshots(); len(files.Data[0]) != 1 || history[len(history)-1].Operation != "overwrite" {
		t.Errorf("files %+v after %+v", files, history[len(history)-1])
	}
}

func TestMergedFilesStayWellBelowRetentionBytes(t *testing.T) {
	t.Parallel()
	r := newRig(t, map[string]string{"retention.bytes": "8000000"})
	r.settings.Merge.TargetBytes = 128 << 20
	var target int64
	d := r.Storage.Maintainer.(*upkeep.Maintainer).Dependencies
	d.Merge = observeMerges(func(_ *tables.Table, m merge.Rules) { target = m.TargetBytes })
	r.copySegments(1, 10)
	r.Storage.Maintainer = upkeep.New(d)
	if r.ticks(1); target != 1_000_000 {
		t.Errorf("merges aim at %d bytes", target)
	}
}

func TestRowsAreTrimmedFromFilesThatAnEngineInterleaved(t *testing.T) {
	t.Parallel()
	r := newRig(t, map[string]string{"retention.ms": "-1"})
	r.copySegments(1, 1000)
	r.deleteRecords(r.part, 1)
	r.ticks(1) // uses up the rewrite
	odd := func(offset int64) bool { return offset%2 == 1 }
	even := func(offset int64) bool { return !odd(offset) }
	r.rewrite(slices.DeleteFunc(span(1, 1000), odd), slices.DeleteFunc(span(1, 1000), even))
	for _, start := range []int64{101, 900} {
		r.deleteRecords(r.part, start)
		r.ticks(1)
		r.expectRows(r.part, start, 1000)
	}
	r.Holds(r.part, 900, 1000)
}

func TestRowsTrimmedDuringTheirCopyLeaveAtTheNextTick(t *testing.T) {
	t.Parallel()
	r := newRig(t, map[string]string{"retention.ms": "-1", "remote.log.copy.disable": "true"})
	r.part.AddSealed(100, time.Minute, 10)
	if err := r.Table(r.part).Create(t.Context()); err != nil {
		t.Fatal(err)
	}
	r.deleteRecords(r.part, 40)
	r.ticks(1)
	r.appendRows(span(0, 100))
	r.ticks(1)
	r.expectRows(r.part, 40, 100)
}

// appendRows commits a file as the copier does, without updating the tiered end in Redis.
func (r *rig) appendRows(offsets []int64) {
	r.Helper()
	s, _ := r.files()
	if _, err := commit.Append(r.Context(), r.Opened(r.part), s, s.Fence,
		[]manifest.Added{r.putRows(offsets)}); err != nil {
		r.Fatal(err)
	}
}

func TestALogStartThatRedisLostIsRaisedAgain(t *testing.T) {
	t.Parallel()
	r := newRig(t, map[string]string{"retention.ms": "-1"})
	r.copySegments(1, 100)
	r.deleteRecords(r.part, 40)
	r.ticks(1)
	r.deleteRecords(r.part, 0)
	r.restart()
	r.ticks(1)
	r.part.ExpectOffsets(40, 40, 100)
}

func TestADamagedFileDoesNotStopOtherTrims(t *testing.T) {
	t.Parallel()
	r := newRig(t, map[string]string{"retention.ms": "-1"})
	other := r.AddPartition(r.part.Topic)
	other.AddSealed(100, time.Minute, 10)
	r.copySegments(1, 100)
	files, _ := r.Files(r.part)
	if err := r.Plain.Delete(t.Context(), []string{files[0].Location}); err != nil {
		t.Fatal(err)
	}
	r.deleteRecords(r.part, 10)
	r.deleteRecords(other, 10)
	r.Tick()
	r.expectRows(other, 10, 100)
	if s, _ := r.files(); s.Starts[0] != 10 || r.Count("operation=trim") != 1 {
		t.Errorf("stored starts %v; logged:\n%s", s.Starts, r.Logged)
	}
}

// A merge makes several commits, and returns no state if a later one loses to an engine.
func TestATrimOutlastsAConflictAfterItsRewrite(t *testing.T) {
	t.Parallel()
	r := newRig(t, map[string]string{"retention.ms": "-1"})
	r.copySegments(1, 100)
	r.Storage.Maintainer.(*upkeep.Maintainer).Merge = func(
		ctx context.Context, t *tables.Table, base *tables.State, fence int64, rules merge.Rules,
	) (*tables.State, merge.Result, error) {
		_, merged, err := merge.Run(ctx, t, base, fence, rules)
		return nil, merged, cmp.Or(err, chain.ErrConflict)
	}

	r.deleteRecords(r.part, 70)
	r.ticks(2)
	r.expectRows(r.part, 70, 100)
	if r.done["merge"] != 1 {
		t.Errorf("%d files were rewritten, want 1", r.done["merge"])
	}
}
