package app

import (
	"runtime"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func TestRuntimeLimitStaysAboveLiveData(t *testing.T) {
	for live, want := range map[int64]int64{0: 560, 400: 560, 800: 1048, 4000: 5048} {
		if got := runtimeLimit(1<<30, live<<20) >> 20; got != want {
			t.Errorf("%d MiB live: limit of %d MiB, want %d", live, got, want)
		}
	}
}

func TestLendingNeverRaisesTheRuntimeLimit(t *testing.T) {
	for taken, want := range map[int64]int64{0: 409, 100: 309, 409: 0, 900: 0} {
		lent := idleMemory(512<<20, taken<<20)
		if lent>>20 != want || runtimeLimit(1<<30, taken<<20+lent) != runtimeLimit(1<<30, taken<<20) {
			t.Errorf("%d MiB taken: %d MiB lent, want %d", taken, lent>>20, want)
		}
	}
}

func TestGarbageCollectionsAreNoticed(t *testing.T) {
	for range 3 {
		collected := nextCollection()
		redistest.Eventually(t, "a collection to be noticed", func() bool {
			runtime.GC()
			select {
			case <-collected:
				return true
			default:
				return false
			}
		})
	}
}
