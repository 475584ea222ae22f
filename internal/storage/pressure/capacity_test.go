package pressure

import (
	"strings"
	"testing"
)

func TestCapacityIsWhatLargeTopicsCanFill(t *testing.T) {
	for want, limits := range map[string][]int64{
		"fit in 91 MiB of Redis's memory":  {100 << 20},
		"fit in 273 MiB of Redis's memory": {100 << 20, 200 << 20},
		"fit in 7.8 GiB of Redis's memory": {8 << 30},
		"fit in Redis's memory":            {100 << 20, 0},
	} {
		if got := CapacityOf(limits).Notice(); !strings.Contains(got, want) {
			t.Errorf("limits %v: %q lacks %q", limits, got, want)
		}
	}
}
