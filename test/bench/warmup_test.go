package main

import "testing"

func TestWarmingEndsWhenCPUTimeStopsFalling(t *testing.T) {
	for name, c := range map[string]struct {
		cpu  []float64
		want bool
	}{
		"too few rounds":           {[]float64{2, 2, 2, 2, 2, 2, 2}, false},
		"falling by 1% a round":    {[]float64{100, 99, 98, 97, 96, 95, 94, 93}, false},
		"falling, with an outlier": {[]float64{9, 8, 7, 6, 5, 4, 3, 30}, false},
		"level after a fall":       {[]float64{9, 5, 2.1, 1.9, 2, 2, 1.9, 2.1, 2, 2}, true},
	} {
		if got := levelled(c.cpu, levelWindow); got != c.want {
			t.Errorf("%s: levelled is %v", name, got)
		}
	}
}
