package datafile

import (
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestATurnYieldsAfterEachTimeSliceWhoeverWorks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		yields := 0
		turns := NewTurns(1, func() { yields++ })

		var workers sync.WaitGroup
		for range 13 {
			workers.Go(func() { turns.Do(func() { time.Sleep(timeSlice / 4) }) })
		}
		workers.Wait()

		if yields != 3 {
			t.Errorf("%d yields in 13 quarters of a time slice, want 3", yields)
		}
	})
}

func TestAWriterYieldsWhileItsCallerPreparesRows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		yields := 0
		turns := NewTurns(1, func() { yields++ })
		w := NewWriter(io.Discard, 0, Options{PageBytes: DefaultPageBytes, RowGroupBytes: 16 << 20, Turns: turns})

		var row Row
		row.Value = make([]byte, clockBytes)
		for offset := range int64(12) {
			time.Sleep(timeSlice / 4)
			row.Offset = offset
			if err := w.Write(&row); err != nil {
				t.Fatal(err)
			}
		}

		if yields != 3 {
			t.Errorf("%d yields in three time slices within a page, want 3", yields)
		}
	})
}

func TestOnlyLargePagesWaitForATurn(t *testing.T) {
	for size, waits := range map[int]bool{smallPageBytes / 2: false, 2 * smallPageBytes: true} {
		synctest.Test(t, func(t *testing.T) {
			turns := NewTurns(1, func() {})
			w := NewWriter(io.Discard, 0, Options{PageBytes: size, RowGroupBytes: 16 << 20, Turns: turns})
			var row Row
			row.Value = make([]byte, size)

			written := make(chan error, 1)
			turns.Do(func() {
				go func() { written <- w.Write(&row) }()
				synctest.Wait()
				if waiting := len(written) == 0; waiting != waits {
					t.Errorf("a page of %d bytes waits: %v", size, waiting)
				}
			})
			if err := <-written; err != nil {
				t.Fatal(err)
			}
		})
	}
}
