package tabletest

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/keyindex"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/clustering"
	"github.com/korvet-io/korvet/internal/iceberg/tables/commit"
	"github.com/korvet-io/korvet/internal/iceberg/tables/compact"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/merge"
	"github.com/korvet-io/korvet/internal/iceberg/tables/snapshot"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/record"
)

// AppendValues appends a file to a partition and leaves any backfill to merge.Run, as the copier does for a large
// table.
func AppendValues(t *testing.T, tb *tables.Table, partition int32, values ...string) {
	t.Helper()
	s := State(t, tb)
	set := s.Columns(Limits)
	Learn(set, values...)

	files := []manifest.Added{PutValues(t, tb, partition, s.Ends[partition], set, values...)}
	if _, err := commit.Append(t.Context(), tb, s, 1, files, set.Columns()...); err != nil {
		t.Fatal(err)
	}
}

// AppendWithoutCounts adds a file as engines and earlier versions do: its manifest entry does not count the value
// column.
func AppendWithoutCounts(t *testing.T, tb *tables.Table, a manifest.Added) {
	t.Helper()
	entry, err := iceberg.NewDataFileBuilder(manifest.Spec(), iceberg.EntryContentData, a.Location, iceberg.ParquetFile,
		map[int]any{manifest.PartitionFieldID: a.Partition}, nil, nil, a.Rows, a.Bytes)
	if err == nil {
		change := &snapshot.Change{}
		change.Add(entry.Build(), manifest.Unsequenced)
		_, err = commit.Files(t.Context(), tb, State(t, tb), change, &commit.Details{Operation: table.OpAppend})
	}
	if err != nil {
		t.Fatal(err)
	}
}

// ExpectColumn compares a column's type and its values in partitions 0 and 1.
func ExpectColumn(t *testing.T, tb *tables.Table, name, want string) {
	t.Helper()
	files := CurrentFiles(t, tb)
	var got []string
	for _, c := range tables.TypedColumns(State(t, tb).Metadata()) {
		if c.Name != name {
			continue
		}
		got = append(got, c.Type().String())
		for _, f := range slices.Concat(files.Data[0], files.Data[1]) {
			for row := range FileRows(t, tb, f, nil, []datafile.Column{c.Column}) {
				switch cell := row.Cells[0]; {
				case !cell.Valid:
					got = append(got, "null")
				case c.Kind == datafile.String:
					got = append(got, string(cell.Bytes))
				default:
					got = append(got, fmt.Sprint(cell.Float+float64(cell.Int)))
				}
			}
		}
	}
	if strings.Join(got, " ") != want {
		t.Fatalf("column %s is %v, want %s", name, got, want)
	}
}

// MergeRules merge any four adjacent small files, into files of a target size with small pages.
func MergeRules(target int64) merge.Rules {
	return merge.Rules{
		TargetBytes: target, MinFiles: 4, MaxBytes: 1 << 30,
		Options: datafile.Options{PageBytes: 2000, RowGroupBytes: 20_000, CreatedBy: "test"},
	}
}

// RepairRules rewrite only the files that give wrong query results, one group at a time.
func RepairRules() merge.Rules {
	r := MergeRules(1 << 20)
	r.RepairOnly = true
	r.Typed = true
	r.Limits = Limits
	r.MaxBytes = 1
	return r
}

// MustMerge calls merge.Run on the newest state, and fails the test after an error.
func MustMerge(t testing.TB, tb *tables.Table, r merge.Rules) merge.Result {
	t.Helper()
	_, m, err := merge.Run(t.Context(), tb, State(t, tb), 1, r)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// During returns rules that call do once, while a merge writes its first file.
func During(r merge.Rules, do func()) merge.Rules {
	once := sync.OnceFunc(do)
	r.Throttle = func(_ context.Context, body io.Reader) io.Reader {
		once()
		return body
	}
	return r
}

// ClusterRules make any two kilobytes a span, because the test's records were appended long ago.
func ClusterRules(column string) merge.Rules {
	r := MergeRules(1 << 20)
	r.Typed, r.Limits = true, Limits
	r.Cluster = merge.ClusterRules{Column: column, RunBytes: 500, NowMs: 100 * clustering.SpanMs}
	return r
}

// Joinable returns a table with four files of two rows, and rules that join them.
func Joinable(t *testing.T) (*tables.Table, merge.Rules) {
	tb := NewTable(t)
	for i, rest := range []string{
		`"s":"m","f":0.5,"b":true,"o":{}`,
		`"s":"a string that bounds cut","f":-2.5`,
		`"s":"","b":false`,
		`"s":"z, which is cut as well"`,
	} {
		values := []string{fmt.Sprintf(`{"n":%d,%s}`, 1-i, rest), `{}`}
		s := State(t, tb)
		set := s.Columns(Limits)
		Learn(set, values...)
		a := PutValues(t, tb, 0, s.Ends[0], set, values...)
		a.Tally = &typedcolumns.Tally{}
		shredder := set.Shredder()
		for _, v := range values {
			shredder.Cells([]byte(v))
			shredder.Count(a.Tally)
		}
		if _, err := commit.Append(t.Context(), tb, s, 1, []manifest.Added{a}, set.Columns()...); err != nil {
			t.Fatal(err)
		}
	}

	r := RepairRules()
	r.RepairOnly = false
	return tb, r
}

// UpdatedTable returns a compacted table of three partitions. Each has 100 keys, of which the first were written again.
func UpdatedTable(t *testing.T, updated int64) *tables.Table {
	tb := NewTable(t)
	rules := &compact.Rules{
		DeletesKey: func(context.Context, *record.Record) (bool, error) { return false, nil },
		Index:      keyindex.New(0).Table(""), KeyBytes: 1 << 20, TargetBytes: 1 << 20, Options: MergeRules(0).Options,
	}
	for _, offsets := range [][2]int64{{0, 100}, {100, 100 + updated}} {
		var files []manifest.Added
		for p := range int32(3) {
			rows := SameRows(offsets[0], offsets[1])
			for i := range rows {
				rows[i].Key = fmt.Append(nil, i)
			}
			files = append(files, PutRows(t, tb, p, rows...))
		}
		if _, _, err := compact.Append(t.Context(), tb, State(t, tb), 1, files, rules); err != nil {
			t.Fatal(err)
		}
	}
	return tb
}

// SparseRules rewrite the sparse files of a compacted table. admit becomes merge.Rules.Admit.
func SparseRules(admit func(context.Context, int64) (func(), error)) merge.Rules {
	r := MergeRules(16 << 10)
	r.Sparse = true
	r.RepairOnly = true
	r.Admit = admit
	return r
}

// CopyKeys copies one record for each key to partition 0 of a compacted table.
func CopyKeys(t *testing.T, tb *tables.Table, keys ...int64) *tables.State {
	t.Helper()
	s := State(t, tb)
	rows := SameRows(s.Ends[0], s.Ends[0]+int64(len(keys)))
	for i, key := range keys {
		rows[i].Key = fmt.Append(nil, key)
	}

	s, _, err := compact.Append(t.Context(), tb, s, 1, []manifest.Added{PutRows(t, tb, 0, rows...)}, &compact.Rules{
		DeletesKey: func(context.Context, *record.Record) (bool, error) { return false, nil },
		Index:      keyindex.New(0).Table(""), KeyBytes: 1 << 20, TargetBytes: 1 << 20, Options: MergeRules(0).Options,
	})
	RequireOK(t, err)
	return s
}
