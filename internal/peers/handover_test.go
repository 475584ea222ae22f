package peers

import (
	"testing"
	"time"
)

func TestRepeatedHandoversBecomeRarer(t *testing.T) {
	var h handoverTimer
	for _, step := range []struct {
		second      int64
		wanted, due bool
	}{
		{1, true, false}, {4, false, false},
		{5, true, false}, {9, true, false}, {10, true, true}, {11, true, true}, {12, false, false},
		{20, true, false}, {29, true, false}, {30, true, true},
	} {
		due := h.note(step.wanted, time.Unix(step.second, 0))
		if due != step.due {
			t.Errorf("second %d: due = %v", step.second, due)
		}
	}
}
