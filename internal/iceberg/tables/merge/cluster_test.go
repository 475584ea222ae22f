package merge_test

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/keyindex"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/clustering"
	"github.com/korvet-io/korvet/internal/iceberg/tables/commit"
	"github.com/korvet-io/korvet/internal/iceberg/tables/compact"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/merge"
	"github.com/korvet-io/korvet/internal/iceberg/tables/tabletest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/trim"
	"github.com/korvet-io/korvet/internal/iceberg/tables/truncate"
	"github.com/korvet-io/korvet/internal/record"
)

// appendFields appends n records to partition 0, whose field v has the given JSON text.
func appendFields(t *testing.T, tb *tables.Table, n int, v func(i int) string) {
	t.Helper()
	values := make([]string, n)
	for i := range values {
		values[i] = fmt.Sprintf(`{"v":%s,"other":%d}`, v(i), i*7919%1009)
	}
	tabletest.AppendValues(t, tb, 0, values...)
}

func scattered(i int) string { return fmt.Sprint(i * 613 % 1000) }

// settle merges until nothing is left to do, and returns the files of partition 0.
func settle(t *testing.T, tb *tables.Table, r merge.Rules) []manifest.File {
	t.Helper()
	for range 5 {
		if tabletest.MustMerge(t, tb, r).Files == 0 {
			return tabletest.CurrentFiles(t, tb).Data[0]
		}
	}
	t.Fatal("the merges do not end")
	return nil
}

func expectOffsets(t *testing.T, tb *tables.Table, want []int64) {
	t.Helper()
	files := tabletest.CurrentFiles(t, tb)
	var got []int64
	tabletest.RequireOK(t, tb.Rows(t.Context(), files, files.Data[0], func(r *datafile.Row) error {
		got = append(got, r.Offset)
		return nil
	}))
	live, _ := files.Count(0)
	if !slices.Equal(got, want) || live != int64(len(want)) {
		t.Fatalf("read %d of %d rows, want %d", len(got), live, len(want))
	}
}

// expectRuns checks that partition 0 has only runs of a column, and that no value is in two of them.
func expectRuns(t *testing.T, tb *tables.Table, column string, least, most int) {
	t.Helper()
	s, files := tabletest.State(t, tb), tabletest.CurrentFiles(t, tb)
	by, err := clustering.FindColumn(s, tables.TypedColumns(s.Metadata()), column)
	tabletest.RequireOK(t, err)
	type valueRange struct{ least, most datafile.Cell }
	var ranges []valueRange
	for _, f := range files.Data[0] {
		var cells []datafile.Cell
		for row := range tabletest.FileRows(t, tb, f, nil, []datafile.Column{by.Root.Column}) {
			cell := by.Cell(&row.Cells[0])
			cell.Bytes = bytes.Clone(cell.Bytes)
			cells = append(cells, cell)
		}
		slices.SortFunc(cells, func(a, b datafile.Cell) int { return by.Compare(&a, &b) })
		ranges = append(ranges, valueRange{cells[0], cells[len(cells)-1]})
	}
	slices.SortFunc(ranges, func(a, b valueRange) int { return by.Compare(&a.least, &b.least) })
	for i := 1; i < len(ranges); i++ {
		if by.Compare(&ranges[i-1].most, &ranges[i].least) >= 0 {
			t.Errorf("the values of two runs overlap: %v and %v", ranges[i-1], ranges[i])
		}
	}
	c := clustering.ProgressOf(files, s, column)
	if c.Left.Files > 0 || c.Done.Files < least || c.Done.Files > most {
		t.Errorf("%+v, want %d to %d runs", c, least, most)
	}
}

func TestFilesAreSplitByAnyColumnOnce(t *testing.T) {
	t.Parallel()
	mostly := func(frequent string) func(int) string {
		return func(i int) string {
			if i%10 > 0 {
				return frequent
			}
			return scattered(i / 10)
		}
	}
	for name, c := range map[string]struct {
		value       func(i int) string
		declared    string
		least, most int
	}{
		"long": {scattered, "", clustering.MaxRuns, clustering.MaxRuns},
		"double": {
			func(i int) string { return fmt.Sprint(i*613%1000-500, ".5") }, "", clustering.MaxRuns, clustering.MaxRuns,
		},
		"string": {
			func(i int) string { return `"ü` + scattered(i) + `"` }, "", clustering.MaxRuns, clustering.MaxRuns,
		},
		"boolean":   {func(i int) string { return fmt.Sprint(i%3 == 0) }, "", 2, 2},
		"timestamp": {scattered, "timestamp", clustering.MaxRuns, clustering.MaxRuns},
		"decimal": {
			func(i int) string { return fmt.Sprint(i*613%1000-500, ".25") }, "decimal(9,2)", clustering.MaxRuns,
			clustering.MaxRuns,
		},
		"rising":      {func(i int) string { return fmt.Sprint(i) }, "", clustering.MaxRuns, clustering.MaxRuns},
		"constant":    {func(int) string { return "7" }, "", 1, 1},
		"skewed":      {mostly("500"), "", 3, clustering.MaxRuns},
		"mostly null": {mostly("null"), "", 8, clustering.MaxRuns},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			tb, r := tabletest.NewTable(t), tabletest.ClusterRules("v")
			if c.declared != "" {
				r.Declared = []topicconfig.Declaration{{Field: "v", Type: c.declared}}
			}
			appendFields(t, tb, 3000, c.value)
			before := settle(t, tb, r)
			expectRuns(t, tb, "v", c.least, c.most)
			expectOffsets(t, tb, tabletest.Sequence(0, 3000))
			r.Cluster.NowMs *= 2
			if after := settle(t, tables.Open(tb.Chain), r); after[0].Location != before[0].Location {
				t.Error("another worker rewrote the span")
			}
		})
	}
}

func TestAFrequentValueGetsARunOfItsOwn(t *testing.T) {
	var s clustering.Sample
	for i := range int64(100_000) {
		if place := s.Next(); place != nil {
			*place = datafile.Cell{Valid: true, Int: 500}
			if i%2 == 0 {
				place.Int = i / 2 % 1000
			}
		}
	}
	column := &datafile.Column{Kind: datafile.Long}
	list := s.Cut(column, clustering.MaxRuns)
	run := func(v int64) int { return list.RunOf(column, &datafile.Cell{Valid: true, Int: v}) }
	if len(list) != clustering.MaxRuns-1 || run(480) == run(500) || run(500) == run(520) {
		t.Errorf("the cuts are %v", list)
	}
}

func TestRunsOfKeysHaveBoundsInTheManifest(t *testing.T) {
	t.Parallel()
	tb := tabletest.NewTable(t)
	rows := tabletest.SameRows(0, 2000)
	for i := range rows {
		rows[i].Key = append([]byte{byte(i * 31)}, bytes.Repeat([]byte{0xff}, i%100)...)
		if i%50 == 0 {
			rows[i].Key = nil
		}
	}
	_, err := commit.Append(t.Context(), tb, tabletest.State(t, tb), 1,
		[]manifest.Added{tabletest.PutRows(t, tb, 0, rows...)})
	tabletest.RequireOK(t, err)
	r := tabletest.ClusterRules("key")
	r.Typed = false
	files := settle(t, tb, r)
	matching := 0
	for _, f := range files {
		low, high := f.Entry.LowerBoundValues()[datafile.KeyID], f.Entry.UpperBoundValues()[datafile.KeyID]
		inBounds := func(key []byte) bool {
			return bytes.Compare(low, key) <= 0 && (high == nil || bytes.Compare(key, high) <= 0)
		}
		nulls := int64(0)
		for row := range tabletest.FileRows(t, tb, f, nil, nil) {
			if row.Key == nil {
				nulls++
			} else if !inBounds(row.Key) {
				t.Fatalf("key %x is not between %x and %x", row.Key, low, high)
			}
		}
		if got := f.Entry.NullValueCounts()[datafile.KeyID]; got != nulls {
			t.Errorf("the manifest counts %d null keys, not %d", got, nulls)
		}
		if inBounds([]byte{100}) {
			matching++
		}
	}
	if len(files) != clustering.MaxRuns || matching != 1 ||
		!slices.Equal(tabletest.Offsets(t, tb, tabletest.State(t, tb), 0), tabletest.Sequence(0, 2000)) {
		t.Errorf("%d of %d files may hold a key", matching, len(files))
	}
}

func TestFilesFollowTheSettingAndTheColumn(t *testing.T) {
	t.Parallel()
	tb := tabletest.NewTable(t)
	appendFields(t, tb, 3000, scattered)
	first := settle(t, tb, tabletest.ClusterRules("v"))
	if got := settle(t, tb, tabletest.ClusterRules("typo")); got[0].Location != first[0].Location {
		t.Error("an unknown column rewrote the runs")
	}
	settle(t, tb, tabletest.ClusterRules("OTHER"))
	expectRuns(t, tb, "other", clustering.MaxRuns, clustering.MaxRuns)

	settle(t, tb, tabletest.ClusterRules("v"))
	tabletest.AppendValues(t, tb, 0, `{"v":0.5}`) // widens the column
	r := tabletest.ClusterRules("v")
	r.RepairOnly = true
	settle(t, tb, r)
	expectRuns(t, tb, "v", clustering.MaxRuns, clustering.MaxRuns)
	expectOffsets(t, tb, tabletest.Sequence(0, 3001))

	if files := settle(t, tb, tabletest.ClusterRules("")); len(files) != 1 || files[0].ClusteredBy() != 0 {
		t.Errorf("%d files are left without the setting", len(files))
	}
	expectOffsets(t, tb, tabletest.Sequence(0, 3001))
}

func TestColumnsThatCannotBePrunedGetAWarning(t *testing.T) {
	t.Parallel()
	for want, value := range map[string]func(int) string{
		"same 16 characters": func(i int) string { return `"customer-account-` + scattered(i) + `"` },
		"structs, lists":     func(i int) string { return "[" + scattered(i) + "]" },
		"":                   func(i int) string { return `"` + scattered(i) + `-account-of-a-customer"` },
	} {
		tb := tabletest.NewTable(t)
		appendFields(t, tb, 1000, value)
		files := settle(t, tb, tabletest.ClusterRules("v"))
		got := clustering.ProgressOf(tabletest.CurrentFiles(t, tb), tabletest.State(t, tb), "v").Warning
		warned, split := got != "", len(files) > 1
		if !strings.Contains(got, want) || warned != (want != "") || warned == split {
			t.Errorf("%d files and the warning %q, want %q", len(files), got, want)
		}
	}
}

// Each run then has one value, whose bounds look like those of many values with one prefix.
func TestAFewLongValuesGetNoWarning(t *testing.T) {
	t.Parallel()
	tb := tabletest.NewTable(t)
	appendFields(t, tb, 3000, func(i int) string { return fmt.Sprintf(`"%d5f0c2a9-41d7-4b6a-8e1c-7d2b9f30a6c4"`, i%5) })
	settle(t, tb, tabletest.ClusterRules("v"))

	expectRuns(t, tb, "v", 5, 5)
	if got := clustering.ProgressOf(tabletest.CurrentFiles(t, tb), tabletest.State(t, tb), "v").Warning; got != "" {
		t.Errorf("the warning is %q", got)
	}
}

func TestSpansSurviveTrimsDeletesAndTruncation(t *testing.T) {
	t.Parallel()
	tb, r := tabletest.NewTable(t), tabletest.ClusterRules("v")
	appendFields(t, tb, 4000, scattered)
	settle(t, tb, r)

	_, err := trim.SetStarts(t.Context(), tb, tabletest.State(t, tb), 1, map[int32]int64{0: 500})
	tabletest.RequireOK(t, err)
	r.Trim = map[int32]bool{0: true}
	if m := tabletest.MustMerge(t, tb, r); m.Files != clustering.MaxRuns {
		t.Errorf("the trim rewrote %d files", m.Files)
	}
	expectRuns(t, tb, "v", clustering.MaxRuns, clustering.MaxRuns)
	want := tabletest.Sequence(500, 4000)
	expectOffsets(t, tb, want)

	run := tabletest.CurrentFiles(t, tb).Data[0][3]
	tabletest.DeletePositions(t, tb, 0, run.Location, 0)
	r.RepairOnly = true
	if m := tabletest.MustMerge(t, tb, r); m.Files != 0 {
		t.Error("an engine's delete did not wait for a merge")
	}
	r.RepairOnly = false
	settle(t, tb, r)
	want = slices.DeleteFunc(want, func(offset int64) bool { return offset == run.First })
	expectOffsets(t, tb, want)

	_, _, err = truncate.Apply(t.Context(), tb, tabletest.State(t, tb), 1,
		map[int32]truncate.Cut{0: {At: 3998, End: 3998}}, tabletest.Always, r.Options)
	tabletest.RequireOK(t, err)
	if files := tabletest.CurrentFiles(t, tb).Data[0]; len(files) != 1 {
		t.Errorf("%d files after the truncation", len(files))
	}
	settle(t, tb, r)
	expectRuns(t, tb, "v", clustering.MaxRuns, clustering.MaxRuns)
	expectOffsets(t, tb, want[:len(want)-2])
}

// Expiry trims a day's span every half hour. Without a separate head, that would write each row 23.5 times.
func TestExpiryRewritesMostlyTheHeadOfASpan(t *testing.T) {
	t.Parallel()
	const trims, step = 48, 50
	const rows = trims * step
	tb, r := tabletest.NewTable(t), tabletest.ClusterRules("v")
	r.Cluster.RunBytes = 6000
	appendFields(t, tb, rows, scattered)
	settle(t, tb, r)

	r.SplitHeads = true
	r.Trim = map[int32]bool{0: true}
	written := int64(0)
	for start := int64(step); start < rows; start += step {
		before := tabletest.CurrentFiles(t, tb).Locations()
		_, _, err := trim.DropBefore(t.Context(), tb, tabletest.State(t, tb), 1, map[int32]int64{0: start})
		tabletest.RequireOK(t, err)
		_, err = trim.SetStarts(t.Context(), tb, tabletest.State(t, tb), 1, map[int32]int64{0: start})
		tabletest.RequireOK(t, err)

		files := settle(t, tb, r)
		for _, f := range files {
			if !before[f.Location] {
				written += f.Rows
			}
		}
		expectOffsets(t, tb, tabletest.Sequence(start, rows))
		if spans := manifest.Extents(files); len(spans) > 3 || !merge.IsSpan(files, nil) {
			t.Fatalf("from offset %d, there are %d spans of the files %v", start, len(spans), files)
		}
	}

	if times := float64(written) / rows; times > 7 {
		t.Errorf("expiry wrote each row %.1f times", times)
	}
}

func TestTheRowsOfARunThatAnEngineRemovedAreMissing(t *testing.T) {
	t.Parallel()
	tb := tabletest.NewTable(t)
	appendFields(t, tb, 3000, scattered)
	runs := settle(t, tb, tabletest.ClusterRules("v"))
	gone := runs[len(runs)-1]
	tabletest.RequireOK(t, tabletest.CommitAsEngine(t, tb, tabletest.Overwrite(tb, t, []manifest.File{gone})))
	missing, err := tb.Missing(t.Context(), tabletest.State(t, tb), 0, 0, 3000)
	tabletest.RequireOK(t, err)
	if got := int64(missing.Set.GetCardinality()); got != gone.Rows || missing.Next(0) != gone.First {
		t.Errorf("%d rows are missing from offset %d, want %d from %d", got, missing.Next(0), gone.Rows, gone.First)
	}
}

// A topic becomes compacted right after the setting is removed, so keys are searched in runs, which are then merged.
func TestRunsCanBeCompacted(t *testing.T) {
	t.Parallel()
	tb := tabletest.NewTable(t)
	keyed := func(from, to int64) []manifest.Added {
		rows := tabletest.SameRows(from, to)
		for i := range rows {
			rows[i].Key = fmt.Append(nil, rows[i].Offset*613%1000)
		}
		return []manifest.Added{tabletest.PutRows(t, tb, 0, rows...)}
	}
	_, err := commit.Append(t.Context(), tb, tabletest.State(t, tb), 1, keyed(0, 1500))
	tabletest.RequireOK(t, err)
	r := tabletest.ClusterRules("key")
	r.Typed = false
	if runs := settle(t, tb, r); len(runs) != clustering.MaxRuns {
		t.Fatalf("%d runs", len(runs))
	}
	rules := &compact.Rules{
		DeletesKey: func(context.Context, *record.Record) (bool, error) { return false, nil },
		Index:      keyindex.New(1 << 20).Table(""), KeyBytes: 10_000, TargetBytes: 1 << 20, Options: r.Options,
	}
	_, err = compact.Dirty(t.Context(), tb, tabletest.State(t, tb), 1, []int32{0}, 1, rules)
	tabletest.RequireOK(t, err)
	expectOffsets(t, tb, tabletest.Sequence(500, 1500))
	_, _, err = compact.Append(t.Context(), tb, tabletest.State(t, tb), 1, keyed(1500, 1530), rules)
	tabletest.RequireOK(t, err)
	expectOffsets(t, tb, tabletest.Sequence(530, 1530))
	r.Cluster.Column, r.Sparse = "", true
	if files := settle(t, tb, r); manifest.MaxOverlapping(files) > 1 ||
		slices.ContainsFunc(files, manifest.File.IsRun) {
		t.Errorf("%d files are left, with runs or overlaps", len(files))
	}
	expectOffsets(t, tb, tabletest.Sequence(530, 1530))
}

// The file has three days of rows, and so many columns that a pass writes only some of a span's runs.
func TestALongWideFileBecomesOneSpanForEachDay(t *testing.T) {
	t.Parallel()
	tb := tabletest.NewTable(t)
	rows := tabletest.SameRows(0, 601)
	for i := range rows {
		rows[i].AppendMs = int64(i) * clustering.SpanMs / 200
		rows[i].Value = fmt.Appendf(nil, `{"v":%s,"c%d":1}`, scattered(i), i%100)
	}
	_, err := commit.Append(t.Context(), tb, tabletest.State(t, tb), 1,
		[]manifest.Added{tabletest.PutRows(t, tb, 0, rows...)})
	tabletest.RequireOK(t, err)
	r := tabletest.ClusterRules("v")
	r.Limits.Columns = 120
	r.Declared = []topicconfig.Declaration{{Field: "v", Type: "long"}}
	r.Cluster.RunBytes = 50
	r.Options.PageBytes, r.Options.RowGroupBytes = 1<<20, 1<<24
	files := settle(t, tb, r)
	if spans := manifest.Extents(files); len(spans) != 3 || len(files) != 3*clustering.MaxRuns {
		t.Errorf("%d spans of %d files", len(spans), len(files))
	}
	expectOffsets(t, tb, tabletest.Sequence(0, 601))
}
