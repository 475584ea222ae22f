package redisstream

import "testing"

func TestLargeEntriesShortenAPipelineOfStatuses(t *testing.T) {
	for want, largest := range map[int][]int{
		1:  {40 << 20, 100},
		2:  {20 << 20, 100, 20 << 20},
		3:  {0, 1 << 20, 100},
		32: make([]int, 50),
	} {
		if got := statusBatchLength(largest); got != want {
			t.Errorf("%v: %d partitions, want %d", largest, got, want)
		}
	}
}
