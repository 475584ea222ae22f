package datafile

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"testing"

	"github.com/parquet-go/parquet-go"
)

func TestTypedPagesHoldWholeVectorsAndRepeatsGetDictionaries(t *testing.T) {
	m := eventFile(t, usual, 70_000)
	file, err := parquet.OpenFile(bytes.NewReader(m.data), int64(len(m.data)))
	if err != nil || len(file.RowGroups()) != 2 {
		t.Fatalf("want two row groups: %v", err)
	}

	columns := file.Metadata().RowGroups[0].Columns
	for i, c := range columns {
		repeats := i >= fixedLeaves+2 // all but the events' ids and times
		if has := c.MetaData.DictionaryPageOffset != 0; has != repeats {
			t.Errorf("column %v has a dictionary: %v", c.MetaData.PathInSchema, has)
		}
	}

	for i, index := range file.OffsetIndexes() {
		column, pages := i%len(columns), index.PageLocations
		for p := 1; p < len(pages); p++ {
			rows := pages[p].FirstRowIndex - pages[p-1].FirstRowIndex
			suitsEngines := rows%vectorRows == 0 && rows >= 4*vectorRows
			suitsConsumers := rows < vectorRows
			if column >= fixedLeaves && !suitsEngines || column < fixedLeaves && !suitsConsumers {
				t.Errorf("column %d has a page of %d rows", column, rows)
			}
		}
	}
}

// These rows have no records, so only the memory of their cells can end a row group.
func TestMemoryOfManyTypedColumnsIsBounded(t *testing.T) {
	o := Options{PageBytes: 32 << 10, RowGroupBytes: 1 << 20}
	for i := range 200 {
		o.Typed = append(o.Typed, Column{ID: 11 + i, Name: fmt.Sprint("c", i), Kind: Long})
	}

	random := rand.New(rand.NewPCG(1, 1))
	before := held()
	w := NewWriter(io.Discard, 0, o)
	row := Row{Cells: make([]Cell, len(o.Typed))}
	for row.Offset = range 20_000 {
		for i := range row.Cells {
			row.Cells[i] = Cell{Valid: true, Int: random.Int64N(1 << (i % 63))}
		}
		if err := w.Write(&row); err != nil {
			t.Fatal(err)
		}
	}

	now := held()
	if s, err := w.Close(); err != nil || len(s.RowGroups) < 5 || now > before+16<<20 {
		t.Errorf("%d row groups and %d bytes held: %v", len(s.RowGroups), int64(now-before), err)
	}
}
