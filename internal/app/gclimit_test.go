package app

import "testing"

func TestRuntimeLimitStaysAboveLiveData(t *testing.T) {
	for live, want := range map[int64]int64{0: 560, 400: 560, 800: 1048, 4000: 5048} {
		if got := runtimeLimit(1<<30, live<<20) >> 20; got != want {
			t.Errorf("%d MiB live: limit of %d MiB, want %d", live, got, want)
		}
	}
}
