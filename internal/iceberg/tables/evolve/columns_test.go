package evolve_test

import (
	"errors"
	"maps"
	"testing"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/extcatalog"
	"github.com/korvet-io/korvet/internal/iceberg/keyindex"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/commit"
	"github.com/korvet-io/korvet/internal/iceberg/tables/evolve"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/merge"
	"github.com/korvet-io/korvet/internal/iceberg/tables/overlay"
	"github.com/korvet-io/korvet/internal/iceberg/tables/snapshot"
	"github.com/korvet-io/korvet/internal/iceberg/tables/tabletest"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

// commitColumnsFor commits the columns that some values need on top of a state.
func commitColumnsFor(t *testing.T, tb *tables.Table, base *tables.State, values ...string) {
	t.Helper()
	set := base.Columns(tabletest.Limits)
	tabletest.Learn(set, values...)
	changed, err := evolve.CommitColumns(t.Context(), tb, base, set)
	if !changed || err != nil {
		t.Errorf("changed %t, %v", changed, err)
	}
}

func TestTheFirstCommitOfColumnsDecides(t *testing.T) {
	tb := tabletest.NewTable(t)
	base := tabletest.State(t, tb)
	commitColumnsFor(t, tb, base, `{"userId":1}`)
	commitColumnsFor(t, tb, base, `{"userID":"x"}`)
	if got := tabletest.State(t, tb).Columns(tabletest.Limits).String(); got != "userId long" {
		t.Errorf("the columns are %s", got)
	}
}

func TestAMergeDoesNotCommitAColumnThatWasReplacedMeanwhile(t *testing.T) {
	tb := tabletest.NewTable(t)
	for range 4 {
		tabletest.AppendValues(t, tb, 0, `{"a":1}`)
	}
	commitColumnsFor(t, tb, tabletest.State(t, tb), `{"n":1}`)

	_, _, err := merge.Run(t.Context(), tb, tabletest.State(t, tb), 1,
		tabletest.During(tabletest.MergeRules(1<<20), func() {
			commitColumnsFor(t, tb, tabletest.State(t, tb), `{"n":0.5}`)
		}))
	if got := tabletest.State(t, tb).Columns(tabletest.Limits).String(); got != "a long, n double" ||
		!errors.Is(err, chain.ErrConflict) {
		t.Errorf("the columns are %s, and the merge gave %v", got, err)
	}
}

func TestATableIsSmallAlthoughItsSummaryHasNoTotals(t *testing.T) {
	tb := tabletest.NewTable(t)
	tabletest.AppendWithoutCounts(t, tb, tabletest.PutValues(t, tb, 0, 0, nil, "{}"))
	s := tabletest.State(t, tb)
	if size, stated := s.Metadata().CurrentSnapshot().Summary.Properties["total-files-size"]; stated {
		t.Fatalf("the summary states %s bytes", size)
	}

	small, err := overlay.New(tb, s, tb.Chain.Store, keyindex.New(0).Table("")).Small(t.Context())
	if !small || err != nil {
		t.Errorf("small: %t, %v", small, err)
	}
}

// Version 0.5.0 wrote no columns once the format was raw.
func TestColumnsThatAChangedFormatLeftIncompleteAreFilled(t *testing.T) {
	format := typedcolumns.Format{RawValues: true}
	tb := tabletest.NewTable(t)
	tabletest.AppendValues(t, tb, 0, `{"price":10}`)
	id := tabletest.State(t, tb).Columns(tabletest.Limits).Columns()[0].ID
	appendWithTally(t, tb, tabletest.PutValues(t, tb, 1, 0, nil, `{"price":0.5}`), nil)

	if _, incomplete := tables.LacksValues(tabletest.CurrentFiles(t, tb), tabletest.State(t, tb), format); !incomplete[id] {
		t.Error("the column looks complete")
	}

	r := tabletest.RepairRules()
	r.Format = format
	r.MaxBytes = 1 << 20
	tabletest.MustMerge(t, tb, r)
	tabletest.ExpectColumn(t, tb, "price", "double 10 0.5")
	if lacks, _ := tables.LacksValues(tabletest.CurrentFiles(t, tb), tabletest.State(t, tb), format); lacks {
		t.Error("the column stays incomplete")
	}
}

func TestCompleteFilesOfAnEarlierRevisionAreNotRewritten(t *testing.T) {
	for format, value := range map[typedcolumns.Format]string{{}: `{}`, {Debezium: true}: `{"ts_ms":2}`} {
		tb := tabletest.NewTable(t)
		commitColumnsFor(t, tb, tabletest.State(t, tb), `{"ts_ms":1}`)
		tally := &typedcolumns.Tally{Format: format}
		appendWithTally(t, tb, tabletest.PutValues(t, tb, 0, 0, tabletest.State(t, tb).Columns(tabletest.Limits),
			value), tally)

		r := tabletest.RepairRules()
		r.Format = format
		_, merged, err := merge.Run(t.Context(), tb, tabletest.State(t, tb), 1, r)
		if merged.Files > 0 || err != nil {
			t.Errorf("%+v: %d files were rewritten, %v", format, merged.Files, err)
		}
	}
}

func TestACopyCannotOverwriteColumnsInAnExternalCatalog(t *testing.T) {
	for _, s := range []extcatalog.Settings{tabletest.SQLSettings(t),
		{Type: "rest", URI: tabletest.RestCatalog(t, tabletest.SQLSettings(t))}} {
		location := "file://" + t.TempDir() + "/events"
		broker, worker := tabletest.OpenExternal(t, s, location), tabletest.OpenExternal(t, s, location)
		tabletest.RequireOK(t, worker.Create(t.Context(), tables.Incarnation{Topic: "events", ID: "1"}, nil))
		planned := tabletest.State(t, worker)
		set := planned.Columns(tabletest.Limits)
		tabletest.Learn(set, `{"userID":"x"}`)
		file := tabletest.PutValues(t, worker, 0, 0, set, `{"userID":"x"}`)

		commitColumnsFor(t, broker, tabletest.State(t, broker), `{"userId":1}`)
		commitColumnsFor(t, broker, tabletest.State(t, broker), `{"userId":0.5}`)
		_, err := commit.Append(t.Context(), worker, planned, 1, []manifest.Added{file}, set.Columns()...)

		refused := errors.Is(err, chain.ErrConflict) || errors.Is(err, tables.ErrColumns)
		if got := tabletest.State(t, worker).Columns(tabletest.Limits).String(); got != "userId double" || !refused {
			t.Errorf("%s: the columns are %s, and the copy gave %v", s.Type, got, err)
		}
	}
}

// appendWithTally appends a file as version 0.5.0 has written it. tally may be nil.
func appendWithTally(t *testing.T, tb *tables.Table, a manifest.Added, tally *typedcolumns.Tally) {
	t.Helper()
	const revisionID = 2_000_000_001
	a.Tally = tally
	entry := tabletest.EntryOf(t, tb, a)
	builder, err := iceberg.NewDataFileBuilder(manifest.Spec(), iceberg.EntryContentData, a.Location,
		iceberg.ParquetFile,
		entry.Partition(), nil, nil, a.Rows, a.Bytes)
	tabletest.RequireOK(t, err)
	builder.LowerBoundValues(entry.LowerBoundValues()).UpperBoundValues(entry.UpperBoundValues())
	builder.ValueCounts(entry.ValueCounts()).NullValueCounts(entry.NullValueCounts()).SplitOffsets(a.RowGroups)
	if tally != nil {
		counts := maps.Clone(entry.NaNValueCounts())
		counts[revisionID] = typedcolumns.SchemaRevision
		builder.NaNValueCounts(counts)
	}

	change := &snapshot.Change{}
	change.Add(builder.Build(), manifest.Unsequenced)
	_, err = commit.Files(t.Context(), tb, tabletest.State(t, tb), change, &commit.Details{Operation: table.OpAppend})
	tabletest.RequireOK(t, err)
}
