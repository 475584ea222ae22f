package tabletest

import (
	"fmt"
	"io"
	"slices"
	"testing"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/commit"
	"github.com/korvet-io/korvet/internal/iceberg/tables/evolve"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/record"
)

// Limits are the limits on the typed columns of test tables.
var Limits = typedcolumns.Limits{Columns: 10, NameBytes: 50}

// PutValues writes a data file of values with the columns that a set has.
func PutValues(
	t testing.TB, table *tables.Table, partition int32, from int64, set *typedcolumns.Set, values ...string,
) manifest.Added {
	t.Helper()
	a := manifest.Added{
		Partition: partition, Location: fmt.Sprintf("%s/data/%020d-%d.parquet", table.Chain.Location, from, partition),
		End: from + int64(len(values)),
	}

	shredder := typedcolumns.NewShredder(set.Columns())
	r, w := io.Pipe()
	go func() {
		f := datafile.NewWriter(w, partition, datafile.Options{
			PageBytes: 2000, RowGroupBytes: 20_000, CreatedBy: "test", Typed: shredder.Typed(),
			Names: shredder.FileOptions(datafile.Options{}).Names,
		})
		var err error
		for i, v := range values {
			if err == nil {
				cells, _ := shredder.Cells([]byte(v))
				err = f.Write(&datafile.Row{
					Record: record.Record{Offset: from + int64(i), Value: []byte(v)}, Cells: cells,
				})
			}
		}
		if err == nil {
			a.Summary, err = f.Close()
		}
		_ = w.CloseWithError(err)
	}()

	if err := table.Chain.Store.Put(t.Context(), a.Location, r); err != nil {
		t.Fatal(err)
	}

	size, err := table.Chain.Store.Size(t.Context(), a.Location)
	RequireOK(t, err)
	a.Bytes = size
	return a
}

// Learn gives a set the columns for some values, one value at a time.
func Learn(set *typedcolumns.Set, values ...string) {
	for _, v := range values {
		set.Learn(slices.Values([][]byte{[]byte(v)}))
	}
}

// TypedRowsOf returns rows of values with their typed cells; change modifies them.
func TypedRowsOf(
	columns []typedcolumns.Column, from int64, values []string,
	change func(offset int64, cells map[string]*datafile.Cell),
) (rows []datafile.Row) {
	for i, v := range values {
		cells, _ := typedcolumns.NewShredder(columns).Cells([]byte(v)) // A shredder reuses the memory of nested cells.
		row := datafile.Row{
			Record: record.Record{Offset: from + int64(i), Value: []byte(v)}, Cells: cells,
		}
		byName := map[string]*datafile.Cell{}
		for c := range columns {
			byName[columns[c].Name] = &row.Cells[c]
		}
		if change != nil {
			change(row.Offset, byName)
		}
		rows = append(rows, row)
	}
	return rows
}

// PutTyped writes a data file of partition 0 from rows that have the cells of the columns.
func PutTyped(t *testing.T, tb *tables.Table, columns []typedcolumns.Column, rows []datafile.Row) manifest.Added {
	t.Helper()
	return PutWith(t, tb, 0, datafile.Options{
		PageBytes: 300, RowGroupBytes: 2000, CreatedBy: "test", Typed: typedcolumns.NewShredder(columns).Typed(),
	}, rows)
}

// Cities returns a table whose values gained fields over time, so that its first file has fewer columns than the table.
func Cities(t *testing.T) (tb *tables.Table, old, all []typedcolumns.Column, values []string, data []manifest.File) {
	t.Helper()
	tb = NewTable(t)
	set := State(t, tb).Columns(Limits)
	Learn(set, `{"city":"Rome","n":1}`)
	old = set.Columns()

	for i := range 40 {
		values = append(values, fmt.Sprintf(`{"city":"city %d","n":%d,"ok":%t,"x":{"a":[%d,null]}}`, i, i, i%2 == 0, i))
	}
	copy(values[7:], []string{`no JSON`, `{"city":null,"n":-0.0}`, `{"n":2.5,"city":""}`})
	Learn(set, values...)
	all = set.Columns()

	first := PutTyped(t, tb, old, TypedRowsOf(old, 0, values[:20], nil))
	second := PutTyped(t, tb, all, TypedRowsOf(all, 20, values[20:], nil))
	s, err := commit.Append(t.Context(), tb, State(t, tb), 1, []manifest.Added{first, second}, all...)
	if err != nil {
		t.Fatal(err)
	}

	files, err := tb.Files(t.Context(), s)
	if err != nil {
		t.Fatal(err)
	}
	return tb, old, tables.TypedColumns(s.Metadata()), values, files.Data[0]
}

// ApplyPrefix applies a version of a topic that has the prefix, or without one lacks the setting.
func ApplyPrefix(t *testing.T, tb *tables.Table, version int64, prefix ...string) *tables.State {
	t.Helper()
	own := map[string]string{}
	for _, p := range prefix {
		own[topicconfig.ColumnPrefixName] = p
	}
	settings, _ := topicconfig.New(topicconfig.Options{})

	s, err := evolve.ApplyPrefix(t.Context(), tb, State(t, tb), evolve.TopicSettings{
		Config: new(settings.Effective("t", own)), Version: version,
	})
	if err != nil {
		t.Fatal(err)
	}
	return s
}
