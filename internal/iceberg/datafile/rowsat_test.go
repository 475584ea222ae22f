package datafile

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
)

// measuredSource counts the bytes that are read from it.
type measuredSource struct {
	data []byte
	read atomic.Int64
}

func (s *measuredSource) ReadRange(_ context.Context, p []byte, off int64) error {
	s.read.Add(int64(copy(p, s.data[off:])))
	return nil
}

func TestRowsAtReadsOnlyThePagesOfItsRows(t *testing.T) {
	const rows = 20_000
	var out bytes.Buffer
	w := NewWriter(&out, 0, Options{PageBytes: 4 << 10, RowGroupBytes: 64 << 10})
	for n := range int64(rows) {
		var row Row
		row.Offset = 2 * n
		row.Key, row.Value = fmt.Append(nil, "key", n), fmt.Append(nil, n*n)
		if err := w.Write(&row); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := w.Close(); err != nil {
		t.Fatal(err)
	}
	src := &measuredSource{data: out.Bytes()}
	file, err := Open(t.Context(), src, int64(out.Len()))
	if err != nil {
		t.Fatal(err)
	}

	src.read.Store(0)
	want := []int64{0, 1, 7, 9000, rows - 1}
	var got []int64
	err = file.RowsAt(t.Context(), src, want, 0, func(row *Row) {
		n := row.Position
		got = append(got, n)
		if row.Offset != 2*n || string(row.Key) != fmt.Sprint("key", n) || string(row.Value) != fmt.Sprint(n*n) {
			t.Errorf("got %+v", row)
		}
	})
	if err != nil || !slices.Equal(got, want) || src.read.Load() > int64(out.Len())/10 {
		t.Errorf("got %v and %v, from %d of %d bytes", got, err, src.read.Load(), out.Len())
	}

	if err := file.RowsAt(t.Context(), src, []int64{rows}, 0, nil); !errors.Is(err, ErrCorrupt) {
		t.Errorf("a row beyond the file: got %v", err)
	}
}
