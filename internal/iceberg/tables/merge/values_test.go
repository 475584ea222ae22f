package merge_test

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/decode"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/commit"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/merge"
	"github.com/korvet-io/korvet/internal/iceberg/tables/scan"
	"github.com/korvet-io/korvet/internal/iceberg/tables/tabletest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/trim"
	"github.com/korvet-io/korvet/internal/iceberg/tables/truncate"
	"github.com/korvet-io/korvet/internal/iceberg/tables/validate"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

func dropRules() merge.Rules {
	r := tabletest.ClusterRules("")
	r.DropValues = true
	return r
}

func raiseStarts(t *testing.T, tb *tables.Table, starts trim.PartitionStarts) {
	t.Helper()
	_, err := trim.KeepHistory(t.Context(), tb, tabletest.State(t, tb), 1, map[int32]trim.PartitionStarts{0: starts})
	tabletest.RequireOK(t, err)
}

// withoutValues returns a table whose rows are all history, and have lost the values that they can.
func withoutValues(t *testing.T, values ...string) *tables.Table {
	tb := tabletest.NewTable(t)
	tabletest.AppendValues(t, tb, 0, values...)
	raiseStarts(t, tb, trim.PartitionStarts{Log: int64(len(values))})
	settle(t, tb, dropRules())
	return tb
}

// readAsEngine returns the live rows of partition 0, with the cells of primitive columns.
func readAsEngine(t *testing.T, tb *tables.Table, columns []typedcolumns.Column) (rows []datafile.Row) {
	t.Helper()
	files := tabletest.CurrentFiles(t, tb)
	deleted, err := tb.Scanner.DeletedRows(t.Context(), files, files.Data[0])
	tabletest.RequireOK(t, err)

	for _, f := range files.Data[0] {
		for row := range tabletest.FileRows(t, tb, f, deleted, typedcolumns.DataColumns(columns)) {
			kept := *row
			kept.Value = bytes.Clone(row.Value)
			kept.Cells = slices.Clone(row.Cells)
			for i := range kept.Cells {
				kept.Cells[i].Bytes = bytes.Clone(kept.Cells[i].Bytes)
			}
			rows = append(rows, kept)
		}
	}

	slices.SortFunc(rows, func(a, b datafile.Row) int { return int(a.Offset - b.Offset) })
	return rows
}

// rewriteAsEngine replaces the files of partition 0 by one, with the rows that change returns.
func rewriteAsEngine(t *testing.T, tb *tables.Table, change func([]datafile.Row) []datafile.Row) error {
	columns := tabletest.State(t, tb).Columns(tabletest.Limits).Columns()
	options := datafile.Options{
		PageBytes: 300, RowGroupBytes: 20_000, Typed: typedcolumns.DataColumns(columns),
		Names: tabletest.State(t, tb).Names(),
	}
	added := tabletest.PutWith(t, tb, 0, options, change(readAsEngine(t, tb, columns)))
	return tabletest.CommitAsEngine(t, tb, tabletest.Overwrite(tb, t, tabletest.CurrentFiles(t, tb).Data[0], added))
}

func expectValues(t *testing.T, tb *tables.Table, want ...string) {
	t.Helper()
	rows := readAsEngine(t, tb, nil)
	same := func(row datafile.Row, value string) bool { return row.Value != nil && string(row.Value) == value }
	if !slices.EqualFunc(rows, want, same) {
		t.Fatalf("the rows are %+v, want the values %q", rows, want)
	}
}

func TestOnlyFilesBelowTheLogStartLoseTheValuesThatTheirColumnsHold(t *testing.T) {
	tb := tabletest.NewTable(t)
	tabletest.AppendValues(t, tb, 0, `{"n":1}`, `{"n":0,"n":2}`, `text`, ``)
	tabletest.AppendValues(t, tb, 0, `{"n":3}`, `{"n":4}`)
	raiseStarts(t, tb, trim.PartitionStarts{Log: 5})
	files := settle(t, tb, dropRules())

	expectValues(t, tb, ``, `{"n":0,"n":2}`, `text`, ``, `{"n":3}`, `{"n":4}`)
	tabletest.ExpectColumn(t, tb, "n", "long 1 2 null null 3 4")
	if dropped, settled := files[0].DroppedValues(); dropped != 1 || !settled ||
		!tabletest.State(t, tb).HasDroppedValues() {
		t.Errorf("%d values are dropped, and settled is %t", dropped, settled)
	}
}

func TestANarrowerTypeLosesNoCell(t *testing.T) {
	tb := withoutValues(t, `{"v":"7"}`, `{"v":"seven"}`)
	r := dropRules()
	r.Declared = []topicconfig.Declaration{{Field: "v", Type: "long"}}
	settle(t, tb, r)
	tabletest.ExpectColumn(t, tb, "v", "long 7 null")

	for _, position := range []int{0, 1} { // the retired column and its replacement
		err := rewriteAsEngine(t, tb, func(rows []datafile.Row) []datafile.Row {
			rows[0].Cells[position] = datafile.Cell{}
			return rows
		})
		if !errors.Is(err, validate.ErrRefused) {
			t.Errorf("an engine empties cell %d: %v", position, err)
		}
	}

	tabletest.RequireOK(t, rewriteAsEngine(t, tb, slices.Clip))
	settle(t, tb, r)
	settle(t, tb, dropRules())
	tabletest.ExpectColumn(t, tb, "v", "string 7 seven")
	expectValues(t, tb, "", "")
}

func TestAColumnWhoseCommentWasReplacedKeepsItsCells(t *testing.T) {
	tb := withoutValues(t, `{"v":7}`)
	s := tabletest.State(t, tb)
	columns := s.Columns(tabletest.Limits).Columns()
	fields := slices.Clone(s.Schema().Fields())
	fields[len(fields)-1].Doc = "an engine's comment"
	_, updates, err := s.WithSchema(iceberg.NewSchema(s.Schema().ID, fields...))
	tabletest.RequireOK(t, err)
	_, err = tb.Change(t.Context(), s, updates)
	tabletest.RequireOK(t, err)

	tabletest.RequireOK(t, tabletest.CommitAsEngine(t, tb,
		tabletest.Overwrite(tb, t, tabletest.CurrentFiles(t, tb).Data[0],
			tabletest.PutTyped(t, tb, columns, readAsEngine(t, tb, columns)))))
	files := settle(t, tb, dropRules())
	if cell := readAsEngine(t, tb, columns)[0].Cells[0]; cell.Int != 7 || !files[0].Own() {
		t.Errorf("%s has the cell %+v", files[0].Location, cell)
	}
}

func TestADamagedColumnOfRowsWithoutValuesIsReported(t *testing.T) {
	tb := withoutValues(t, `{"v":"a text to find"}`)
	location := tabletest.CurrentFiles(t, tb).Data[0][0].Location
	data, err := tb.Chain.Store.Read(t.Context(), location)
	tabletest.RequireOK(t, err)
	damaged := bytes.ReplaceAll(data, []byte("to find"), []byte("to fund"))
	tabletest.RequireOK(t, tb.Chain.Store.Put(t.Context(), location, bytes.NewReader(damaged)))

	r := dropRules()
	r.Declared = []topicconfig.Declaration{{Field: "v", Type: "json"}}
	_, _, err = merge.Run(t.Context(), tb, tabletest.State(t, tb), 1, r)
	if unreadable, ok := errors.AsType[*scan.UnreadableError](err); !ok || unreadable.Location != location {
		t.Errorf("the backfill gives %v", err)
	}
}

// twin is one of two tables that get the same changes, while only one drops values.
type twin struct {
	*testing.T
	table  *tables.Table
	random *rand.Rand
	rules  merge.Rules
	drops  bool
	step   int64
}

func (w *twin) oneOf(list ...string) string { return list[w.random.IntN(len(list))] }

// produce spells numbers as korvet does, since a text column would show any other spelling only in one twin.
func (w *twin) produce() {
	odd := w.oneOf("1", "1", "2", "0.5", "9007199254740993", `"x"`, "true", `""`)
	values := make([]string, 30)
	for i := range values {
		values[i] = fmt.Sprintf(`{"a":%s,"b":%s,"o":{"k":%d},"%s":%d}`, w.oneOf("3", "-4", "null", odd),
			w.oneOf(`"7"`, `"x"`, `"2026-03-01"`, `"1.5"`), w.random.IntN(1000), w.oneOf("c", "d", "d", "a"), i)
	}

	s := tabletest.State(w, w.table)
	set := s.Columns(tabletest.Limits)
	tabletest.Learn(set, values...)
	tabletest.Learn(set, values...)
	options := typedcolumns.NewShredder(set.Columns()).FileOptions(w.rules.Options)
	live := typedcolumns.Written(set.Columns())
	added := tabletest.PutWith(w.T, w.table, 0, options, tabletest.TypedRowsOf(live, s.Ends[0], values, nil))
	added.End = added.LastOffset + 1
	_, err := commit.Append(w.Context(), w.table, s, 1, []manifest.Added{added}, set.Columns()...)
	tabletest.RequireOK(w, err)
}

func (w *twin) change() {
	s := tabletest.State(w, w.table)
	w.step++
	switch w.random.IntN(11) {
	case 0, 1:
		w.produce()
	case 2:
		raiseStarts(w.T, w.table, trim.PartitionStarts{Log: s.Ends[0] - w.random.Int64N(2), Table: s.TableStart(0) + 1})
	case 3, 4:
		typ := w.oneOf("long", "double", "string", "json", "boolean", "date", "decimal(9,1)", "timestamp")
		w.rules.Declared = []topicconfig.Declaration{{Field: w.oneOf("a", "b", "o", "o.k"), Type: typ}}
	case 5:
		w.rules.Cluster.Column = w.oneOf("", "a", "d")
	case 6:
		w.rules.DropValues = w.drops && !w.rules.DropValues
	case 7:
		tabletest.RequireOK(w, rewriteAsEngine(w.T, w.table, func(rows []datafile.Row) []datafile.Row {
			return rows[1:] // Dropping the newest row would get a conflict.
		}))
	case 8:
		cuts := map[int32]truncate.Cut{0: {At: s.Ends[0] - 2, End: s.Ends[0] - 2}}
		_, _, err := truncate.Apply(w.Context(), w.table, s, 1, cuts, tabletest.Always, w.rules.Options)
		tabletest.RequireOK(w, err)
	case 9:
		tabletest.ApplyPrefix(w.T, w.table, w.step, w.oneOf("", "k_"))
	case 10:
		format := w.oneOf("raw", "json", "json", "schema")
		w.rules.Format = typedcolumns.Format{RawValues: format == "raw", KeySchema: format == "schema"}
	}
}

// settledCells finishes all rewrites, and formats the rows.
func (w *twin) settledCells() (lines []string) {
	settle(w.T, w.table, w.rules)
	settle(w.T, w.table, w.rules)

	s := tabletest.State(w, w.table)
	columns := tables.TypedColumns(s.Metadata())
	slices.SortFunc(columns, func(a, b typedcolumns.Column) int { return strings.Compare(a.Name, b.Name) })
	for _, row := range readAsEngine(w.T, w.table, columns) {
		if row.HasEmptyValue() && row.Offset >= s.Starts[0] {
			w.Fatalf("offset %d is in the log, and has no value", row.Offset)
		}

		line := fmt.Append(nil, row.Offset)
		for i, c := range columns {
			line = fmt.Appendf(line, " %s:%s=", c.Name, c.Type())
			line = decode.Value{Type: decode.ColumnType(&c.Column), Cell: &row.Cells[i]}.AppendJSON(line)
		}
		lines = append(lines, string(line))
	}
	return lines
}

func runTwin(t *testing.T, seed uint64, drops bool) (lines []string) {
	w := &twin{
		T: t, table: tabletest.NewTable(t), random: rand.New(rand.NewPCG(seed, 1)), rules: dropRules(), drops: drops,
	}
	w.rules.DropValues = drops
	w.rules.Trim = map[int32]bool{0: true}
	w.produce()
	raiseStarts(t, w.table, trim.PartitionStarts{Log: 30})

	for range 8 {
		lines = append(lines, w.settledCells()...)
		w.change()
		w.change()
	}
	if tabletest.State(t, w.table).HasDroppedValues() != drops {
		t.Fatalf("values are dropped: %t", !drops)
	}
	return lines
}

var twinSeeds = flag.Uint64("twin-seeds", 4, "how many random histories a table without values is compared in")

func TestCellsEqualThoseOfATableThatKeepsItsValues(t *testing.T) {
	t.Parallel()
	for seed := range *twinSeeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			got, want := runTwin(t, seed, true), runTwin(t, seed, false)
			for i := range min(len(got), len(want)) {
				if got[i] != want[i] {
					t.Fatalf("row %s,\nwant %s", got[i], want[i])
				}
			}
			if len(got) != len(want) {
				t.Fatalf("%d rows, want %d", len(got), len(want))
			}
		})
	}
}
