package delivery

import (
	"slices"
	"testing"
	"time"
)

// releaseAll fetches and releases records until none is left, and returns the fetches' sizes. The first fetch finds
// them in the given reads, and later ones in a single read.
func releaseAll(t *testing.T, limit int16, reads ...Extent) (sizes []int64) {
	var log Extent
	for _, read := range reads {
		log.To = read.To
		log.Runs = append(log.Runs, read.Runs...)
	}

	rules := Rules{LockDuration: time.Minute, DeliveryLimit: limit, MaxLocks: 2000}
	w := New(0)
	for ; ; reads = []Extent{log} {
		var fetched []Acquired
		for _, read := range reads {
			demand := Demand{Member: "a", MaxRecords: 1000 - Records(fetched), Continued: len(fetched) > 0}
			taken, _ := w.Acquire(time.Time{}, rules, demand, read)
			fetched = append(fetched, taken...)
		}
		if len(fetched) == 0 {
			return sizes
		}

		sizes = append(sizes, Records(fetched))
		for _, a := range fetched {
			if err := w.Acknowledge(time.Time{}, rules, "a", []Ack{{a.First, a.Last, []int8{Release}}}); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// batches returns a read of batches of equal size.
func batches(from, to, size int64) Extent {
	e := Extent{From: from, To: to}
	for first := from; first < to; first += size {
		e.Runs = append(e.Runs, Run{First: first, Last: first + size - 1, Whole: true})
	}
	return e
}

func TestSuspectRecordsComeInHalvesOfTheirFirstFetch(t *testing.T) {
	alone := func(n int) []int64 { return slices.Repeat([]int64{1}, n) }
	hundred := slices.Concat([]int64{100, 100, 100, 50}, alone(50), []int64{50}, alone(50))

	for name, c := range map[string]struct {
		limit int16
		reads []Extent
		want  []int64
	}{
		"one batch":   {5, []Extent{batches(0, 100, 100)}, hundred},
		"ten batches": {5, []Extent{batches(0, 100, 10)}, hundred},
		"two reads":   {5, []Extent{batches(0, 60, 10), batches(60, 100, 10)}, hundred},
		"a low limit": {2, []Extent{batches(0, 100, 10)}, []int64{100, 100}},
		"a high limit": {7, []Extent{batches(0, 16, 4)}, slices.Concat(
			[]int64{16, 16, 16, 16, 8, 4}, alone(4), []int64{4}, alone(4), []int64{8, 4}, alone(4), []int64{4}, alone(4))},
	} {
		got := releaseAll(t, c.limit, c.reads...)
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: the fetches have the sizes %v, want %v", name, got, c.want)
		}
	}
}
