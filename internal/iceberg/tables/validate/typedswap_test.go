package validate_test

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/apache/iceberg-go"
	"github.com/parquet-go/parquet-go"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/commit"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/tabletest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/validate"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

func TestTypedColumnsOfAddedRowsMustMatchRemovedRows(t *testing.T) {
	tb, old, all, values, data := tabletest.Cities(t)
	text := func(s string) datafile.Cell { return datafile.Cell{Valid: true, Bytes: []byte(s)} }
	set := func(offset int64, column string, to datafile.Cell) func(int64, map[string]*datafile.Cell) {
		return func(o int64, cells map[string]*datafile.Cell) {
			if o == offset {
				*cells[column] = to
			}
		}
	}
	before := tabletest.State(t, tb).Version()
	for _, c := range []struct {
		name, column string
		file         int
		change       func(int64, map[string]*datafile.Cell)
	}{
		{"another text", "city", 1, set(33, "city", text("x"))},
		{"no text", "city", 1, set(33, "city", datafile.Cell{})},
		{"an empty text in the place of null", "city", 0, set(8, "city", text(""))},
		{"null in the place of an empty text", "city", 0, set(9, "city", datafile.Cell{})},
		{"a text of what is no JSON", "city", 0, set(7, "city", text("x"))},
		{"another number", "n", 1, set(20, "n", datafile.Cell{Valid: true, Int: 21})},
		{
			"another fraction", "n_pending_double", 0,
			set(9, "n_pending_double", datafile.Cell{Valid: true, Float: 2.25}),
		},
		{"the number in a column of another type", "n", 0, set(9, "n", datafile.Cell{Valid: true, Int: 2})},
		{"another truth", "ok", 1, set(39, "ok", datafile.Cell{Valid: true, Int: 1})},
		{"another nested value", "x", 1, set(39, "x", datafile.Cell{Valid: true, Items: make([]datafile.Cell, 1)})},
		{"a column of later that is not of the value", "ok", 0, set(3, "ok", datafile.Cell{Valid: true, Int: 1})},
	} {
		from := int64(20 * c.file)
		rows := tabletest.TypedRowsOf(all, from, values[from:from+20], c.change)
		err := tabletest.CommitAsEngine(t, tb, tabletest.Overwrite(tb, t, data[c.file:c.file+1],
			tabletest.PutTyped(t, tb, all, rows)))
		if !errors.Is(err, validate.ErrRefused) || !strings.Contains(err.Error(), "column "+c.column+" of the record") {
			t.Errorf("%s: %v, want ErrRefused with column %s", c.name, err, c.column)
		}
	}
	if err := tabletest.CommitAsEngine(t, tb, tabletest.Overwrite(tb, t, data[1:2],
		tabletest.PutTyped(t, tb, old, tabletest.TypedRowsOf(old, 20, values[20:],
			nil)))); !errors.Is(err, validate.ErrRefused) {
		t.Errorf("columns that are left out: %v, want ErrRefused", err)
	}
	if now := tabletest.State(t, tb).Version(); now != before {
		t.Fatalf("version %d after nothing but refusals at %d", now, before)
	}
	if err := tabletest.CommitAsEngine(t, tb, tabletest.Overwrite(tb, t, data[:1],
		tabletest.PutTyped(t, tb, old, tabletest.TypedRowsOf(old, 0, values[:10], nil)),
		tabletest.PutTyped(t, tb, all, tabletest.TypedRowsOf(all, 10, values[10:20], nil)))); err != nil {
		t.Errorf("what was null stays so, or becomes what the value has: %v", err)
	}
	if err := tabletest.CommitAsEngine(t, tb, tabletest.Overwrite(tb, t, data[1:2],
		tabletest.PutTyped(t, tb, all, tabletest.TypedRowsOf(all, 20, values[20:], nil)))); err != nil {
		t.Errorf("the same rows: %v", err)
	}
}

// Earlier versions accepted an engine's change to a typed column. A rewrite may keep the change, or restore the cell
// from the value.
func TestTypedColumnsThatWereChangedBefore(t *testing.T) {
	tb, _, all, values, data := tabletest.Cities(t)
	wrong := func(city string) func(int64, map[string]*datafile.Cell) {
		return func(_ int64, cells map[string]*datafile.Cell) {
			*cells["city"] = datafile.Cell{Valid: true, Bytes: []byte(city)}
		}
	}
	put := func(change func(int64, map[string]*datafile.Cell)) manifest.Added {
		return tabletest.PutTyped(t, tb, all, tabletest.TypedRowsOf(all, 20, values[20:], change))
	}
	s := tabletest.State(t, tb)
	tx := tabletest.UncheckedTransaction(tb, s)
	err := tabletest.Overwrite(tb, t, data[1:2], put(wrong("wrong")))(tx)
	if err == nil {
		_, err = tx.Commit(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	second := func() []manifest.File {
		files, err := tb.Files(t.Context(), tabletest.State(t, tb))
		if err != nil || len(files.Data[0]) != 2 {
			t.Fatalf("%+v, %v", files, err)
		}
		return files.Data[0][1:]
	}
	if err := tabletest.CommitAsEngine(t, tb, tabletest.Overwrite(tb, t, second(),
		put(wrong("worse")))); !errors.Is(err, validate.ErrRefused) {
		t.Errorf("another change: %v, want ErrRefused", err)
	}
	if err := tabletest.CommitAsEngine(t, tb, tabletest.Overwrite(tb, t, second(), put(wrong("wrong")))); err != nil {
		t.Errorf("as it was: %v", err)
	}
	if err := tabletest.CommitAsEngine(t, tb, tabletest.Overwrite(tb, t, second(), put(nil))); err != nil {
		t.Errorf("as the value says: %v", err)
	}
	if err := tabletest.CommitAsEngine(t, tb, tabletest.Overwrite(tb, t, second(),
		put(wrong("wrong")))); !errors.Is(err, validate.ErrRefused) {
		t.Errorf("wrong again: %v, want ErrRefused", err)
	}
}

// A file may have a column as it was before it was widened (Iceberg spec, "Schema Evolution").
func TestNarrowerTypedColumnsCompareEqual(t *testing.T) {
	tb := tabletest.NewTable(t)
	set := tabletest.State(t, tb).Columns(tabletest.Limits)
	tabletest.Learn(set, `{"n":1,"f":1.5}`)
	columns, values := set.Columns(), []string{`{"n":-5,"f":2.5}`, `{"n":7,"f":0.5}`}
	type narrow struct {
		Partition  int32    `parquet:"partition,id(1)"`
		Offset     int64    `parquet:"offset,id(2)"`
		Timestamp  int64    `parquet:"timestamp,timestamp(microsecond:utc),id(3)"`
		AppendTime int64    `parquet:"append_time,timestamp(microsecond:utc),id(4)"`
		Value      []byte   `parquet:"value,optional,id(6)"`
		N          *int32   `parquet:"n,optional,id(11)"`
		F          *float32 `parquet:"f,optional,id(12)"`
	}
	small := func(second float32) manifest.Added {
		n, f := []int32{-5, 7}, []float32{2.5, second}
		var body bytes.Buffer
		w := parquet.NewGenericWriter[narrow](&body)
		_, err := w.Write([]narrow{
			{Offset: 0, Value: []byte(values[0]), N: &n[0], F: &f[0]},
			{Offset: 1, Value: []byte(values[1]), N: &n[1], F: &f[1]},
		})
		if err = errors.Join(err, w.Close()); err != nil {
			t.Fatal(err)
		}
		a := manifest.Added{
			Partition: 0, Location: tb.Chain.Location + "/data/narrow.parquet", Bytes: int64(body.Len()), End: 2,
			Summary: datafile.Summary{Rows: 2, LastOffset: 1},
		}
		if err := tb.Chain.Store.Put(t.Context(), a.Location, &body); err != nil {
			t.Fatal(err)
		}
		return a
	}
	s, err := commit.Append(t.Context(), tb, tabletest.State(t, tb), 1, []manifest.Added{
		tabletest.PutTyped(t, tb, columns, tabletest.TypedRowsOf(columns, 0, values, nil)),
	}, columns...)
	if err != nil {
		t.Fatal(err)
	}
	replace := func(by manifest.Added) error {
		files, err := tb.Files(t.Context(), tabletest.State(t, tb))
		if err != nil {
			t.Fatal(err)
		}
		return tabletest.CommitAsEngine(t, tb, tabletest.Overwrite(tb, t, files.Data[0], by))
	}
	if err := replace(small(0.75)); !errors.Is(err, validate.ErrRefused) ||
		!strings.Contains(err.Error(), "column f ") {
		t.Errorf("another number of 32 bits: %v, want ErrRefused", err)
	}
	columns = tables.TypedColumns(s.Metadata())
	if err := errors.Join(replace(small(0.5)),
		replace(tabletest.PutTyped(t, tb, columns, tabletest.TypedRowsOf(columns, 0, values, nil)))); err != nil {
		t.Errorf("32 bits and back: %v", err)
	}
}

func TestAllOfManyTypedColumnsAreCompared(t *testing.T) {
	tb := tabletest.NewTable(t)
	set := tabletest.State(t, tb).Columns(typedcolumns.Limits{Columns: 200, NameBytes: 20})
	var value strings.Builder
	for c := range 2*validate.TypedPartSize + 3 {
		fmt.Fprintf(&value, `,"c%d":%d`, c, c)
	}
	values := slices.Repeat([]string{"{" + value.String()[1:] + "}"}, 10)
	tabletest.Learn(set, values[0])
	columns := set.Columns()
	s, err := commit.Append(t.Context(), tb, tabletest.State(t, tb), 1, []manifest.Added{
		tabletest.PutTyped(t, tb, columns, tabletest.TypedRowsOf(columns, 0, values, nil)),
	}, columns...)
	if err != nil {
		t.Fatal(err)
	}
	files, err := tb.Files(t.Context(), s)
	if err != nil {
		t.Fatal(err)
	}
	columns = tables.TypedColumns(s.Metadata())
	for _, c := range []int{0, validate.TypedPartSize - 1, validate.TypedPartSize, 2*validate.TypedPartSize + 2} {
		rows := tabletest.TypedRowsOf(columns, 0, values, func(o int64, cells map[string]*datafile.Cell) {
			if o == 4 {
				cells[fmt.Sprint("c", c)].Int++
			}
		})
		if err := tabletest.CommitAsEngine(t, tb, tabletest.Overwrite(tb, t, files.Data[0],
			tabletest.PutTyped(t, tb, columns, rows))); !errors.Is(err,
			validate.ErrRefused) || !strings.Contains(err.Error(), fmt.Sprintf("column c%d ", c)) {
			t.Errorf("column %d: %v, want ErrRefused", c, err)
		}
	}
	if err := tabletest.CommitAsEngine(t, tb, tabletest.Overwrite(tb, t, files.Data[0],
		tabletest.PutTyped(t, tb, columns, tabletest.TypedRowsOf(columns, 0, values, nil)))); err != nil {
		t.Errorf("the same: %v", err)
	}
}

// A cached comparison does not cover a column that was added later.
func TestCachedComparisonDoesNotCoverNewColumns(t *testing.T) {
	set := typedcolumns.NewSet(iceberg.NewSchema(0), 10, tabletest.Limits)
	none := validate.SwapKey(set.Columns())
	tabletest.Learn(set, `{"a":1}`)
	one := validate.SwapKey(set.Columns())
	tabletest.Learn(set, `{"b":1}`)
	if two := validate.SwapKey(set.Columns()); none == one || one == two {
		t.Error("comparisons of other columns are the same")
	}
}
