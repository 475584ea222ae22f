package merge_test

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/commit"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/tabletest"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/record"
)

// copyValues appends a file with its tally to partition 0, as the copier does for a large table.
func copyValues(t *testing.T, tb *tables.Table, format typedcolumns.Format, values ...string) {
	t.Helper()
	s := tabletest.State(t, tb)
	set := s.ColumnsFor(tabletest.Limits, format, nil)
	var records []*record.Record
	for _, v := range values {
		records = append(records, &record.Record{Value: []byte(v)})
	}
	set.Shredder().Learn(t.Context(), nil, slices.Values(records))

	shredder, tally := set.Shredder(), &typedcolumns.Tally{}
	rows := tabletest.TypedRowsOf(nil, s.Ends[0], values, nil)
	for i := range rows {
		cells, _, err := shredder.Split(t.Context(), nil, &rows[i].Record)
		tabletest.RequireOK(t, err)
		rows[i].Cells = slices.Clone(cells)
		shredder.Count(tally)
	}

	a := tabletest.PutTyped(t, tb, set.Columns(), rows)
	content, err := tb.Chain.Store.Read(t.Context(), a.Location)
	tabletest.RequireOK(t, err)

	a.Location = fmt.Sprintf("%s/data/%020d-0.parquet", tb.Chain.Location, s.Ends[0]) // as korvet names its own files
	a.Tally = tally
	tabletest.RequireOK(t, tb.Chain.Store.Put(t.Context(), a.Location, bytes.NewReader(content)))
	_, err = commit.Append(t.Context(), tb, s, 1, []manifest.Added{a}, set.Columns()...)
	tabletest.RequireOK(t, err)
}

// expectIncomplete compares the names of the columns that queries must wait for.
func expectIncomplete(t *testing.T, tb *tables.Table, format typedcolumns.Format, want string) {
	t.Helper()
	s := tabletest.State(t, tb)
	_, incomplete := tables.LacksValues(tabletest.CurrentFiles(t, tb), s, format)

	var names []string
	for _, id := range slices.Sorted(maps.Keys(incomplete)) {
		name, _ := s.Schema().FindColumnName(id)
		names = append(names, name)
	}
	if got := strings.Join(names, " "); got != want {
		t.Errorf("the incomplete columns are %q, want %q", got, want)
	}
}

// repairAll merges until nothing is left, and returns how many files that has rewritten.
func repairAll(t *testing.T, tb *tables.Table, format typedcolumns.Format) (files int) {
	t.Helper()
	rules := tabletest.RepairRules()
	rules.Format, rules.TargetBytes = format, 1
	for range 20 {
		before := tabletest.State(t, tb).Version()
		files += tabletest.MustMerge(t, tb, rules).Files
		if tabletest.State(t, tb).Version() == before {
			return files
		}
	}
	t.Fatal("the repair does not end")
	return files
}

func envelope(tierField, payload string) string {
	const format = `{"schema":{"type":"struct","name":"user","fields":[{"field":"id","type":"int64"}%s]},"payload":%s}`
	return fmt.Sprintf(format, tierField, payload)
}

const plainTier, defaultTier = `,{"field":"tier","type":"int64"}`, `,{"field":"tier","type":"int64","default":7}`

var (
	withoutDefaults = typedcolumns.Format{}
	withDefaults    = typedcolumns.Format{Defaults: true}
)

func TestANewColumnWithADefaultIsBackfilled(t *testing.T) {
	tb := tabletest.NewTable(t)
	copyValues(t, tb, withDefaults, envelope("", `{"id":1}`))
	copyValues(t, tb, withDefaults, envelope(defaultTier, `{"id":2,"tier":1}`), envelope(defaultTier, `{"id":3}`))
	tabletest.ExpectColumn(t, tb, "tier", "")

	repairAll(t, tb, withDefaults)
	tabletest.ExpectColumn(t, tb, "tier", "long 7 1 null")
}

func TestQueriesWaitForADefaultOnlyIfItsColumnHasNulls(t *testing.T) {
	for first, want := range map[string]string{envelope("", `{"id":1}`): "tier", envelope(plainTier, `{"id":1,"tier":7}`): ""} {
		tb := tabletest.NewTable(t)
		copyValues(t, tb, withDefaults, first, envelope(plainTier, `{"id":2,"tier":1}`))
		copyValues(t, tb, withDefaults, envelope(defaultTier, `{"id":3,"tier":2}`))
		expectIncomplete(t, tb, withDefaults, want)

		repairAll(t, tb, withDefaults)
		expectIncomplete(t, tb, withDefaults, "")
		tabletest.ExpectColumn(t, tb, "tier", "long 7 1 2")
	}
}

func TestFilesFromBeforeDefaultsGetThem(t *testing.T) {
	tb := tabletest.NewTable(t)
	copyValues(t, tb, withoutDefaults, envelope("", `{"id":1}`))
	copyValues(t, tb, withoutDefaults, envelope(defaultTier, `{"id":2,"tier":1}`))
	expectIncomplete(t, tb, withoutDefaults, "")
	if files := repairAll(t, tb, withoutDefaults); files > 0 {
		t.Errorf("%d files were rewritten before the upgrade", files)
	}

	expectIncomplete(t, tb, withDefaults, "tier")
	repairAll(t, tb, withDefaults)
	expectIncomplete(t, tb, withDefaults, "")
	tabletest.ExpectColumn(t, tb, "tier", "long 7 1")
}

func TestALargeTableIsNotRewrittenToLookForDefaults(t *testing.T) {
	tb := tabletest.NewTable(t)
	copyValues(t, tb, withoutDefaults, append(make([]string, 250_000), envelope("", `{"id":1}`))...)
	copyValues(t, tb, withoutDefaults, envelope(plainTier, `{"id":2,"tier":1}`))
	expectIncomplete(t, tb, withDefaults, "id tier")

	if files := repairAll(t, tb, withDefaults); files != 1 {
		t.Errorf("%d files were rewritten", files)
	}
	expectIncomplete(t, tb, withDefaults, "")
}

func TestAPlaceholderIsCountedUnderAColumnThatComesLater(t *testing.T) {
	tb, format := tabletest.NewTable(t), typedcolumns.Format{Debezium: true}
	copyValues(t, tb, format, `{"op":"u","after":{"id":1,"n":"__debezium_unavailable_value"}}`)
	copyValues(t, tb, format, `{"op":"u","after":{"id":2,"n":5}}`)
	expectIncomplete(t, tb, format, "n")

	repairAll(t, tb, format)
	expectIncomplete(t, tb, format, "")
	tabletest.ExpectColumn(t, tb, "n", "long null 5")

	n, _ := tabletest.State(t, tb).Schema().FindFieldByName("n")
	want := map[typedcolumns.Misfit]int64{{Cause: typedcolumns.Placeholder, Column: n.ID}: 1}
	if got := tabletest.CurrentFiles(t, tb).Misfits().Counts; !maps.Equal(got, want) {
		t.Errorf("the misfits are %v, want %v", got, want)
	}
}
