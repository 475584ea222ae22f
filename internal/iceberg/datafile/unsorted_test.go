package datafile

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/parquet-go/parquet-go"

	"github.com/korvet-io/korvet/internal/record"
)

func TestAnUnsortedFileIsReadInBoundedPasses(t *testing.T) {
	const n, budget = 20_000, minSortBytes
	offsets := rand.New(rand.NewPCG(1, 1)).Perm(n)
	list := make([]columns, n)
	for i, offset := range offsets {
		list[i] = columns{Offset: int64(offset), Value: fmt.Append(nil, offset)}
	}
	var b bytes.Buffer
	if err := parquet.Write(&b, list, parquet.MaxRowsPerRowGroup(2000)); err != nil {
		t.Fatal(err)
	}
	m := &memory{data: b.Bytes()}
	f, next := open(t, m), 0
	expect := func(r *record.Record, position int64) {
		if r.Offset != int64(next) || string(r.Value) != fmt.Sprint(next) || offsets[position] != next {
			t.Fatalf("got %+v at position %d, want offset %d", r, position, next)
		}
		next++
	}
	for _, row := range readAll(t, f, m, 0, budget/2) {
		expect(&row.Record, row.Position)
	}
	if next != n || m.reads > n/20 {
		t.Fatalf("%d of %d rows in %d reads", next, n, m.reads)
	}
	stretches, err := f.Stretches(t.Context(), m, 1<<20, 1000)
	if err == nil {
		stretches, err = f.Windows(t.Context(), m, stretches, budget)
	}
	next = 0
	for i := 0; i < len(stretches) && err == nil; i++ {
		err = f.ReadBlocks(t.Context(), m, stretches[i:i+1], 0, nil, func(b *Block) bool {
			if b.Sort(); b.Weight() > 2*budget {
				t.Errorf("a window takes %d bytes", b.Weight())
			}
			for k := range b.Len() {
				var r record.Record
				b.Record(k, &r)
				expect(&r, b.Position(k))
			}
			return true
		})
	}
	if err != nil || next != n {
		t.Fatalf("%d of %d rows in windows: %v", next, n, err)
	}
}

func TestAnEnginesFileMayHaveManyRows(t *testing.T) {
	const n = 17 << 20
	type row struct {
		Partition  int32 `parquet:"partition,delta,id(1)"`
		Offset     int64 `parquet:"offset,delta,id(2)"`
		Timestamp  int64 `parquet:"timestamp,delta,id(3)"`
		AppendTime int64 `parquet:"append_time,delta,id(4)"`
	}
	var b bytes.Buffer
	w, rows := parquet.NewGenericWriter[row](&b), make([]row, 1<<16)
	for from := 0; from < n; from += len(rows) {
		for i := range rows {
			rows[i].Offset = int64(from + i)
		}
		if _, err := w.Write(rows); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	m := &memory{data: b.Bytes()}
	if got := readAll(t, open(t, m), m, n-3, 1000); len(got) != 3 || got[2].Offset != n-1 {
		t.Errorf("the last rows are %+v", got)
	}
}
