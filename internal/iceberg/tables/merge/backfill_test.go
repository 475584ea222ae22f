package merge_test

import (
	"bytes"
	"errors"
	"fmt"
	"testing"

	"github.com/apache/iceberg-go/table"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/commit"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/merge"
	"github.com/korvet-io/korvet/internal/iceberg/tables/tabletest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/trim"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

func TestASmallTableIsWidenedInOneCommit(t *testing.T) {
	for first, want := range map[string]string{"10": "double 10 0.5", "-3": "double -3 0.5"} {
		tb := tabletest.NewTable(t)
		tabletest.AppendValues(t, tb, 0, `{"price":`+first+`,"city":"Rome"}`)
		base := tabletest.State(t, tb)
		set := base.Columns(tabletest.Limits)
		tabletest.Learn(set, `{"price":0.5}`)
		s, files, err := merge.Widen(t.Context(), tb, base, 1, set,
			[]manifest.Added{tabletest.PutValues(t, tb, 0, 1, set, `{"price":0.5}`)},
			tabletest.RepairRules().Options)
		if s == nil || s.Version() != base.Version()+1 {
			t.Fatalf("state %v, %v", s, err)
		}
		if fields := s.Schema().Fields(); len(fields) != 9 || fields[0].Name != "price" {
			t.Errorf("schema %s", s.Schema())
		}
		if _, err := commit.Append(t.Context(), tb, s, 1, files, set.Columns()...); !errors.Is(err, tables.ErrColumns) {
			t.Errorf("append with the columns from before: %v", err)
		}
		if _, err := commit.Append(t.Context(), tb, s, 1, files, s.Columns(tabletest.Limits).Columns()...); err != nil {
			t.Fatal(err)
		}
		tabletest.ExpectColumn(t, tb, "price", want)
	}
}

func TestBackfillRunsInStepsBesideAppends(t *testing.T) {
	tb := tabletest.NewTable(t)
	tabletest.AppendValues(t, tb, 0, `{"price":10}`)
	tabletest.AppendValues(t, tb, 1, `{"price":20}`)
	tabletest.AppendValues(t, tb, 1, `{"price":19.99}`)
	interrupted := tabletest.During(tabletest.RepairRules(), func() {
		tabletest.AppendValues(t, tb, 1, `{"price":0.5,"late":1}`)
	})
	if m := tabletest.MustMerge(t, tb, interrupted); m.Files != 1 || !m.More {
		t.Fatalf("first step: %+v", m)
	}
	tabletest.ExpectColumn(t, tb, "price", "long 10 20 null null")
	tabletest.MustMerge(t, tb, tabletest.RepairRules())
	tabletest.ExpectColumn(t, tb, "price", "double 10 20 19.99 0.5")
	tabletest.ExpectColumn(t, tb, "late", "long null null null 1")
	settle(t, tb, tabletest.RepairRules())
	if got := tabletest.State(t, tb).Columns(tabletest.Limits).String(); got != "price double, late long" {
		t.Errorf("the columns are %s after the files with the retired one were rewritten", got)
	}

	before := tabletest.State(t, tb)
	if tabletest.MustMerge(t, tb, tabletest.RepairRules()); tabletest.State(t, tb).Version() != before.Version() {
		t.Error("a finished backfill committed again")
	}
}

func TestBackfillDoesNotRestoreRowsThatWereRemovedMeanwhile(t *testing.T) {
	tb := tabletest.NewTable(t)
	tabletest.AppendValues(t, tb, 0, `{"price":10}`)
	tabletest.AppendValues(t, tb, 0, `{"price":0.5}`)
	_, _, err := merge.Run(t.Context(), tb, tabletest.State(t, tb), 1,
		tabletest.During(tabletest.RepairRules(), func() {
			if _, _, err := trim.DropBefore(t.Context(), tb, tabletest.State(t, tb), 1,
				map[int32]int64{0: 1}); err != nil {
				t.Error(err)
			}
		}))
	if !errors.Is(err, chain.ErrConflict) {
		t.Fatalf("got %v, want a conflict", err)
	}
	tabletest.MustMerge(t, tb, tabletest.RepairRules())
	tabletest.ExpectColumn(t, tb, "price", "double 0.5")
}

func TestAnEnginesFileFromBeforeTypedColumnsIsBackfilled(t *testing.T) {
	tb := tabletest.NewTable(t)
	engineWrites := func(partition int32) {
		a := tabletest.PutValues(t, tb, partition, 0, tabletest.State(t, tb).Columns(tabletest.Limits), `{"price":10}`)
		content, err := tb.Chain.Store.Read(t.Context(), a.Location)
		a.Location = fmt.Sprintf("%s/data/00000-%d-engine.parquet", tb.Chain.Location, partition)
		if err := errors.Join(err, tb.Chain.Store.Put(t.Context(), a.Location, bytes.NewReader(content))); err != nil {
			t.Fatal(err)
		}
		tabletest.AppendWithoutCounts(t, tb, a)
	}
	engineWrites(0)
	tabletest.AppendValues(t, tb, 1, `{"price":20}`)
	settle(t, tb, tabletest.RepairRules())
	tabletest.ExpectColumn(t, tb, "price", "long 10 20")
	engineWrites(2)
	if m := tabletest.MustMerge(t, tb, tabletest.RepairRules()); m.Files != 0 {
		t.Errorf("an engine's later file was rewritten: %+v", m)
	}
}

func TestAnEnginesRewriteDuringABackfillIsBackfilled(t *testing.T) {
	tb := tabletest.NewTable(t)
	// engineRewrites replaces a partition's file with one that has the same cells, and an engine's name.
	engineRewrites := func(partition int32, set *typedcolumns.Set, value string) {
		a := tabletest.PutValues(t, tb, partition, 0, set, value)
		content, err := tb.Chain.Store.Read(t.Context(), a.Location)
		a.Location = fmt.Sprintf("%s/data/00000-%d-engine.parquet", tb.Chain.Location, partition)
		if err := errors.Join(err, tb.Chain.Store.Put(t.Context(), a.Location, bytes.NewReader(content))); err != nil {
			t.Fatal(err)
		}
		old := tabletest.CurrentFiles(t, tb).Data[partition][0].Entry
		replace := func(tx *table.Transaction) error {
			return tx.NewRewrite(nil).DeleteFile(old).AddDataFile(tabletest.EntryOf(t, tb, a)).Commit(t.Context())
		}
		if err := tabletest.CommitAsEngine(t, tb, replace); err != nil {
			t.Fatal(err)
		}
	}
	raw := tabletest.PutValues(t, tb, 0, 0, nil, `{"price":10}`)
	if _, err := commit.Append(t.Context(), tb, tabletest.State(t, tb), 1, []manifest.Added{raw}); err != nil {
		t.Fatal(err)
	}
	tabletest.AppendValues(t, tb, 1, `{"price":20}`)
	engineRewrites(0, nil, `{"price":10}`)
	tabletest.MustMerge(t, tb, tabletest.RepairRules())
	tabletest.ExpectColumn(t, tb, "price", "long 10 20")

	engineRewrites(1, tabletest.State(t, tb).Columns(tabletest.Limits), `{"price":20}`)
	if m := tabletest.MustMerge(t, tb, tabletest.RepairRules()); m.Files != 0 {
		t.Errorf("an engine's file from after the backfill was rewritten: %+v", m)
	}
}

func TestOutdatedFilesAreRewrittenWithTheColumnsTheyLacked(t *testing.T) {
	for typed, want := range map[bool]string{true: "string Rome", false: ""} {
		tb := tabletest.NewTable(t)
		a := tabletest.PutValues(t, tb, 0, 0, nil, "\ufeff"+`{"city":"Rome"}`)
		if tabletest.AppendWithoutCounts(t, tb, a); !tabletest.CurrentFiles(t, tb).Data[0][0].Outdated() {
			t.Fatal("no outdated file")
		}
		r := tabletest.RepairRules()
		r.Typed = typed
		if m := tabletest.MustMerge(t, tb, r); m.Files != 1 || tabletest.CurrentFiles(t, tb).Data[0][0].Outdated() {
			t.Errorf("merged %+v", m)
		}
		tabletest.ExpectColumn(t, tb, "city", want)
	}
}

func TestFilesMergedWhileRawAreBackfilledLater(t *testing.T) {
	tb := tabletest.NewTable(t)
	tabletest.AppendValues(t, tb, 0, `{"price":10}`)
	for i := range int64(4) {
		if _, err := commit.Append(t.Context(), tb, tabletest.State(t, tb), 1,
			[]manifest.Added{tabletest.PutValues(t, tb, 0, 1+i, nil, `{"price":0.5}`)}); err != nil {
			t.Fatal(err)
		}
	}
	if m := tabletest.MustMerge(t, tb, tabletest.MergeRules(1<<20)); m.Files != 4 {
		t.Errorf("merged %+v, want the four raw files", m)
	}
	tabletest.ExpectColumn(t, tb, "price", "long 10 null null null null")
	tabletest.MustMerge(t, tb, tabletest.RepairRules())
	tabletest.ExpectColumn(t, tb, "price", "double 10 0.5 0.5 0.5 0.5")
}

func TestAMergeThatYieldsCommitsWhatItHasRead(t *testing.T) {
	tb := tabletest.NewTable(t)
	for i := range int32(8) {
		tabletest.AppendValues(t, tb, i/4, fmt.Sprintf(`{"n":%d}`, i))
	}
	r := tabletest.MergeRules(1 << 20)
	r.MinFiles, r.Yield = 2, func() bool { return true }
	for step := range 6 {
		if m := tabletest.MustMerge(t, tb, r); m.Files != 2 || m.More != (step < 5) {
			t.Fatalf("step %d: %+v", step, m)
		}
		tabletest.ExpectColumn(t, tb, "n", "long 0 1 2 3 4 5 6 7")
	}
}
