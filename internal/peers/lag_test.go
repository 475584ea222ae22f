package peers

import (
	"testing"
	"time"
)

func TestTheRecentOffsetIsAtLeastTwoSecondsOld(t *testing.T) {
	var h offsetHistory
	for _, step := range []struct{ second, offset, want int64 }{{0, 10, 0}, {1, 20, 0}, {2, 30, 10}, {3, 40, 20}, {60, 50, 40}} {
		got := h.add(step.offset, time.Unix(step.second, 0))
		if got != step.want {
			t.Errorf("second %d: %d, want %d", step.second, got, step.want)
		}
	}
	if len(h) != 2 {
		t.Errorf("%d offsets are kept, want 2", len(h))
	}
}
