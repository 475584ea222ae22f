package expunge_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/cleanup"
	"github.com/korvet-io/korvet/internal/iceberg/tables/commit"
	"github.com/korvet-io/korvet/internal/iceberg/tables/expunge"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/merge"
	"github.com/korvet-io/korvet/internal/iceberg/tables/tabletest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/trim"
	"github.com/korvet-io/korvet/internal/objstore"
)

func TestRequestsJoinAnErasureUntilAnEngineCommits(t *testing.T) {
	t.Parallel()
	tb, _ := tabletest.Appended(t)
	x, now := expunge.Steps{tb}, time.Now()
	request := func(logEnd int64) expunge.Erasure {
		now = now.Add(time.Minute)
		e, err := x.Request(t.Context(), now, time.Second, expunge.Logs{Ends: map[int32]int64{0: logEnd}})
		tabletest.RequireOK(t, err)
		return e
	}
	deleteRow := func(position int64) {
		tabletest.DeletePositions(t, tb, 0, tabletest.CurrentFiles(t, tb).Data[0][0].Location, position)
		_, err := tb.MarkChecked(t.Context(), tabletest.State(t, tb), 1, nil)
		tabletest.RequireOK(t, err)
	}
	deleteRow(1)
	first := request(300)
	tabletest.CopyMore(t, tb)
	if e := request(310); first.Unseen || e.RequestedMs != first.RequestedMs {
		t.Errorf("after %+v, the next request is %+v", first, e)
	}
	first.Stage = expunge.StageDone
	tabletest.RequireOK(t, x.Save(t.Context(), 1, &first, nil))
	again := request(310)
	if !again.Running() || again.SinceMs != first.RequestedMs || again.Unseen {
		t.Errorf("a request for the same deletions is %+v", again)
	}
	deleteRow(2)
	if e := request(315); e.SinceMs != now.UnixMilli() || !e.Unseen {
		t.Errorf("a request after another DELETE is %+v", e)
	}
	if err := x.Save(t.Context(), 1, &again, nil); !errors.Is(err, expunge.ErrReplaced) {
		t.Errorf("saving the earlier erasure: %v", err)
	}
}

func TestATableWithoutCleanupRefusesAnErasure(t *testing.T) {
	t.Parallel()
	tb, _ := tabletest.Appended(t)
	tabletest.RequireOK(t, tabletest.CommitJSON(t, tb, tabletest.SetProperty("gc.enabled", "false")))
	if _, err := (expunge.Steps{tb}).Request(t.Context(), time.Now(), 0, expunge.Logs{}); !errors.Is(err, expunge.ErrNoCleanup) {
		t.Errorf("%v, want errNoCleanup", err)
	}
}

func TestAWideningThatASweepOverlapsIsGivenUp(t *testing.T) {
	t.Parallel()
	tb, _, _, _, _ := tabletest.Cities(t)
	base := tabletest.State(t, tb)
	set := base.Columns(tabletest.Limits)
	tabletest.Learn(set, `{"x":{"a":[0.5]}}`)
	for _, swept := range []bool{true, false} {
		if swept {
			_, err := expunge.Steps{tb}.MarkSweep(t.Context(), 1, -1)
			tabletest.RequireOK(t, err)
		}
		after, _, err := merge.Widen(t.Context(), tb, base, 1, set, nil, tabletest.MergeRules(0).Options)
		if committed := after != nil; committed == swept || err != nil {
			t.Errorf("swept: %t, committed: %t, %v", swept, committed, err)
		}
		base = tabletest.State(t, tb)
	}
}

func TestAnErasureDeletesYoungOrphansButNoFileOfACommit(t *testing.T) {
	t.Parallel()
	for name, open := range map[string]func(*testing.T) *tables.Table{
		"own catalog":      func(t *testing.T) *tables.Table { return tabletest.NewTable(t) },
		"external catalog": func(t *testing.T) *tables.Table { tb, _ := tabletest.ExternalPair(t); return tb },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			tb, ctx := open(t), t.Context()
			s := tabletest.CopyMore(t, tb)
			end := s.Ends[0]
			data := tabletest.CurrentFiles(t, tb).Data[0]
			tabletest.DeletePositions(t, tb, 0, data[0].Location, 0)
			orphan, copied := tabletest.Put(t, tb, 0, 2, 4), tabletest.Put(t, tb, 0, end, end+5)
			moved := tb.Chain.Location + "/data/partition=0/00000000000000099999-copy.parquet"
			raw, err := tb.Chain.Store.Read(ctx, copied.Location)
			tabletest.RequireOK(t, errors.Join(err, tb.Chain.Store.PutIfAbsent(ctx, moved, raw)))
			copied.Location = moved
			stale := tabletest.Stage(t, tb, tabletest.PositionDeletes(t, tb, data[0], 1))

			x := expunge.Steps{tb}
			e, err := x.Request(ctx, time.Now(), 0, expunge.Logs{})
			tabletest.RequireOK(t, err)
			rules := tabletest.MergeRules(1 << 20)
			tabletest.RequireOK(t, x.BeginRewrites(ctx, 1, &e, rules))
			first, err := x.RewriteFiles(ctx, 1, &e, rules)
			tabletest.RequireOK(t, err)
			second, err := x.RewriteFiles(ctx, 1, &e, rules)
			tabletest.RequireOK(t, err)
			if first.Files == 0 || second.Files != 0 {
				t.Fatalf("rewrote %d files, and then %d", first.Files, second.Files)
			}
			tabletest.RequireOK(t, x.CutHistory(ctx, 1, &e))
			_, err = x.MarkSweep(ctx, 1, time.Now().Add(time.Hour).UnixMilli())
			tabletest.RequireOK(t, err)
			if err := tabletest.CommitDeletes(t, tb, tabletest.CurrentFiles(t, tb).Data[0][0].Location,
				0); !errors.Is(err, tables.ErrSwept) {
				t.Errorf("a commit during the sweep: %v", err)
			}
			tabletest.RequireOK(t, x.DeleteFiles(ctx, 1, &e))

			for _, location := range []string{orphan.Location, data[0].Location} {
				if _, err := tb.Chain.Store.Size(ctx, location); !errors.Is(err, objstore.ErrNotFound) {
					t.Errorf("%s is left: %v", location, err)
				}
			}
			if err := stale.Send(); !errors.Is(err, chain.ErrConflict) {
				t.Errorf("a commit from before the erasure: %v", err)
			}
			_, err = commit.Append(ctx, tb, tabletest.State(t, tb), 1, []manifest.Added{copied})
			tabletest.RequireOK(t, err)
			tabletest.DeletePositions(t, tb, 0, tabletest.CurrentFiles(t, tb).Data[0][0].Location, 0)
			tabletest.RequireOffsets(t, tb, tabletest.Sequence(2, end+5))
			_, err = cleanup.Sweep(ctx, tb, 1, time.Hour)
			tabletest.RequireOK(t, err)
		})
	}
}

func TestAnErasureNamesATagThatIsDroppedTooLateForIt(t *testing.T) {
	t.Parallel()
	tb, _ := tabletest.Appended(t)
	x := expunge.Steps{tb}
	tag := tabletest.JSONObject{
		"action": "set-snapshot-ref", "ref-name": "audit", "type": "tag",
		"snapshot-id": tabletest.State(t, tb).Snapshot(),
	}
	tabletest.RequireOK(t, tabletest.CommitJSON(t, tb, tag))
	e, err := x.Request(t.Context(), time.Now(), 0, expunge.Logs{})
	tabletest.RequireOK(t, err)

	tabletest.RequireOK(t, x.CutHistory(t.Context(), 1, &e))
	tabletest.RequireOK(t, tabletest.CommitJSON(t, tb, tabletest.RemoveRef("audit")))
	tabletest.RequireOK(t, x.DeleteFiles(t.Context(), 1, &e))
	if !slices.Equal(e.Refs, []string{"audit"}) {
		t.Errorf("the erasure names %q", e.Refs)
	}

	tabletest.RequireOK(t, x.CutHistory(t.Context(), 1, &e))
	if len(e.Refs) > 0 {
		t.Errorf("after another cut, it names %q", e.Refs)
	}
}

func TestARepeatedErasureKeepsTheFirstCutUntilMoreRowsAreRemoved(t *testing.T) {
	t.Parallel()
	tb, _ := tabletest.Appended(t)
	x, ctx := expunge.Steps{tb}, t.Context()
	erase := func(cutMs, want int64) {
		t.Helper()
		e, err := x.Request(ctx, time.Now(), 0, expunge.Logs{})
		tabletest.RequireOK(t, err)
		e.Stage, e.CutMs = expunge.StageDone, cutMs
		period, err := x.ErasedObjects(ctx, tabletest.State(t, tb), &e)
		tabletest.RequireOK(t, errors.Join(err, x.Save(ctx, 0, &e, nil)))
		if got := period.WrittenBefore.UnixMilli(); got != want {
			t.Errorf("the erasure with the cut at %d counts from %d, want %d", cutMs, got, want)
		}
	}

	erase(1, 1)
	tabletest.CopyMore(t, tb)
	erase(2, 1)

	_, err := trim.SetStarts(ctx, tb, tabletest.State(t, tb), 1, map[int32]int64{0: 3})
	tabletest.RequireOK(t, err)
	erase(3, 3)
	erase(4, 3)

	tabletest.DeletePositions(t, tb, 0, tabletest.CurrentFiles(t, tb).Data[0][0].Location, 5)
	erase(5, 5)
}
